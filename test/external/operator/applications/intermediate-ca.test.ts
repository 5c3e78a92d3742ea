import { execFileSync } from "node:child_process";
import { expect, test } from "vitest";
import { CA_LIFETIME_MS, DAY_MS } from "#/operator/plan/tls/certificate-lifetime.ts";
import { copyProvidedCA, isCopyOfProvidedCA } from "#/operator/certificates/provided-ca.ts";
import { secretData, type SecretData } from "#/operator/certificates/secret-data.ts";
import { issueCertificate, type IssuedCertificate } from "#/server/security/x509/issue-certificate.ts";
import { etcdBinary } from "#/test/support/members/etcd-binaries.ts";
import { mountedSecret } from "#/test/support/kubernetes/mounted-secret.ts";
import { clientWith, securedMember } from "#/test/support/members/secured-member.ts";

function issueTestCertificate(name: string, issuer?: IssuedCertificate, isCA = true): Promise<IssuedCertificate> {
  const dates = { notBefore: new Date(Date.now() - DAY_MS), notAfter: new Date(Date.now() + CA_LIFETIME_MS) };
  return issueCertificate({ subject: `CN=${name}`, hosts: [], isCA, issuer, ...dates });
}

function secretWithChain(leaf: IssuedCertificate, issuer: IssuedCertificate): SecretData {
  return secretData({ "tls.crt": leaf.certificate + issuer.certificate, "tls.key": leaf.key });
}

test("with an intermediate CA, Go and OpenSSL clients trust a member, and the member rejects other certificates under the same root", async () => {
  const root = await issueTestCertificate("company");
  const department = await issueTestCertificate("department", root);
  const providedCA = secretWithChain(await issueTestCertificate("cluster", department), department);
  const ca = await copyProvidedCA(providedCA, Date.now());
  expect(isCopyOfProvidedCA(ca, providedCA)).toBe(true);
  const { endpoint, secrets } = await securedMember(ca);
  const read = (secret: SecretData) =>
    clientWith(endpoint, secret).kv.range({ key: Buffer.from("a") }, { timeoutMs: 3000 });

  const rootOnly = { ...secrets.Connection, ...secretData({ "ca.crt": root.certificate }) };
  for (const secret of [secrets.Connection, rootOnly]) {
    const flags = [`--endpoints=${endpoint}`, "--cacert=ca.crt", "--cert=tls.crt", "--key=tls.key"];
    execFileSync(etcdBinary("etcdctl"), [...flags, "put", "a", "b"], { cwd: mountedSecret(secret) });
    expect((await read(secret)).count).toBe(1n);
  }

  for (const issuer of [root, department]) {
    const foreignClient = secretWithChain(await issueTestCertificate("root", issuer, false), issuer);
    await expect(read({ ...secrets.Connection, ...foreignClient })).rejects.toBeInstanceOf(Error);
  }
});
