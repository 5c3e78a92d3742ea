import { secretCertificate, secretTrustedCAs } from "#/operator/certificates/secret-data.ts";
import { peerRequest } from "#/operator/etcd/peer-request.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { withCertManager } from "../harness/cert-manager.ts";
import type { Scenario } from "../harness/scenario.ts";
import type { TestCase } from "../harness/test-case.ts";

const WAIT_OPTIONS = { timeoutMs: 90_000, everyMs: 500 } as const;

/** A cluster is created under a company root CA that cert-manager manages, and then switches to another issuer. */
export const scenario: Scenario = {
  title: "a cert-manager issuer signs the cluster's CA",
  run: (test) => withCertManager(() => run(test)),
};

async function run(test: TestCase): Promise<void> {
  const apply = (kind: string, name: string, spec: object) =>
    test.apply({ apiVersion: "cert-manager.io/v1", kind, metadata: { name }, spec });
  await apply("Issuer", "self", { selfSigned: {} });
  const root = { isCA: true, commonName: "company", duration: "87600h" };
  await apply("Certificate", "company", { ...root, secretName: "company", issuerRef: { name: "self" } });
  await apply("Issuer", "company", { ca: { secretName: "company" } });
  await apply("Certificate", "unrelated", {
    commonName: "root",
    secretName: "unrelated",
    issuerRef: { name: "company" },
  });
  const cluster = await test.createCluster("x", { replicas: 3, tls: { issuerRef: { name: "company" } } });
  await cluster.waitUntilSettled(3);

  const host = (await cluster.pod(0)).status?.podIP ?? "";
  const ca = Buffer.from(String(secretCertificate((await test.objects.secret("company"))?.data)));
  const canConnect = async (secret: string, port: number): Promise<boolean> => {
    const tls = { ...(await test.certificate(secret, "x-client")), ca };
    const response = await peerRequest(`https://${host}:${String(port)}/version`, { tls, timeoutMs: 5000 }).catch(
      () => undefined,
    );
    return response?.status === 200;
  };
  test.check(
    await canConnect("x-connection", 2379),
    "an application that trusts only the company's root accepts the members",
  );
  const isAccepted = (await canConnect("unrelated", 2379)) || (await canConnect("unrelated", 2380));
  test.check(!isAccepted, "a certificate named root from the same issuer is rejected on both ports");

  await cluster.patch({ tls: { issuerRef: { name: "self" } } });
  const trustsBothCAs = async () =>
    secretTrustedCAs((await test.objects.secret("x-connection"))?.data).length === 2 || undefined;
  test.check(
    await waitUntil("two CAs are trusted", trustsBothCAs, WAIT_OPTIONS),
    "changing the issuer creates a new CA",
  );
  await cluster.waitUntilSettled(3);
  await test.checkInvariants(cluster);
  await test.kubectl("delete", "etcdcluster", "x");
  const isGone = async () => (await test.objects.secret("x-kvorum-issued")) === undefined || undefined;
  test.check(
    await waitUntil("the issued Secret is gone", isGone, WAIT_OPTIONS),
    "the CA's key is deleted with the cluster",
  );
}
