import { X509Certificate } from "node:crypto";
import { readFileSync } from "node:fs";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { withPeerTls, peerRequest } from "#/operator/etcd/peer-request.ts";
import { TestCA, type CertificateFiles } from "#/test/support/tls/certificates.ts";
import { createCompanyCA } from "#/test/support/operator/provided-secrets.ts";
import { issueCertificate } from "#/server/security/x509/issue-certificate.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";

function readKeyPair({ certFile, keyFile }: CertificateFiles) {
  return { cert: readFileSync(certFile), key: readFileSync(keyFile) };
}

test("a request to a mutual TLS port succeeds only with a client certificate and the right server name", async () => {
  const testCA = await TestCA.make(tempFolder(), "authority");
  const ca = readFileSync(testCA.caFile);
  const member = readKeyPair(await testCA.issue("member", ["x-client"]));
  const server = createServer({ ...member, ca, requestCert: true, rejectUnauthorized: true }, (_, response) => {
    response.end("welcome");
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  onTestFinished(() => void server.close());
  const url = `https://127.0.0.1:${String((server.address() as AddressInfo).port)}`;
  const tls = { ca, ...readKeyPair(await testCA.issue("operator", [])), serverName: "x-client" };
  const tryRequest = (sendRequest: typeof peerRequest): Promise<string> =>
    sendRequest(url, { timeoutMs: 5000 }).then(
      ({ text }) => text,
      () => "fails",
    );
  expect(await tryRequest(withPeerTls(peerRequest, tls))).toBe("welcome");
  expect(await tryRequest(withPeerTls(peerRequest, tls))).toBe("welcome");
  expect(await tryRequest(withPeerTls(peerRequest, { ...tls, serverName: "y-client" }))).toBe("fails");
  expect(await tryRequest(withPeerTls(peerRequest, { ca, serverName: "x-client" }))).toBe("fails");
  expect(await tryRequest(peerRequest)).toBe("fails");
});

test.each([1, 2, 3])("reports a server's chain of %i certificates, leaf first", async (length) => {
  const { root, signer } = await createCompanyCA("company");
  const validity = { notBefore: new Date(0), notAfter: new Date(Date.now() + 3_600_000) };
  const leaf = await issueCertificate({ subject: "CN=a", hosts: ["a"], isCA: false, issuer: signer, ...validity });
  const sent = [leaf.certificate, signer.certificate, root].slice(0, length);
  const server = createServer({ cert: sent.join(""), key: leaf.key }, (_, response) => response.end());
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  onTestFinished(() => void server.close());
  const chains: (readonly Uint8Array[])[] = [];
  const url = `https://127.0.0.1:${String((server.address() as AddressInfo).port)}`;
  await peerRequest(url, { timeoutMs: 60_000, inspectServer: (chain) => chains.push(chain) });
  expect(chains).toEqual([sent.map((pem) => new X509Certificate(pem).raw)]);
});
