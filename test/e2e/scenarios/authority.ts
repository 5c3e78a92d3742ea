import { X509Certificate } from "node:crypto";
import { connect } from "node:tls";
import { issueSecret } from "#/operator/certificates/issue-secret.ts";
import { ACTIVE_SINCE_KEY, secretData, type SecretData } from "#/operator/certificates/secret-data.ts";
import { peerRequest } from "#/operator/etcd/peer-request.ts";
import { CERTIFICATE_LIFETIME_MS, DAY_MS } from "#/operator/plan/tls/certificate-lifetime.ts";
import { clusterCertificates } from "#/operator/resources/tls/cluster-certificates.ts";
import { memberSecretName } from "#/operator/types/names.ts";
import type { ClientTls } from "#/server/client/client-tls.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import type { ClusterUnderTest } from "../harness/cluster-under-test.ts";
import type { Scenario } from "../harness/scenario.ts";
import type { TestCase } from "../harness/test-case.ts";

const WRITES_PER_SECOND = 200;
const MAX_WRITE_GAP_MS = 2000;
const WAIT_OPTIONS = { timeoutMs: 180_000, everyMs: 1000 } as const;

/**
 * Rotates a cluster's CA in three phases, each while one member is down:
 *
 * 1. The CA is re-created.
 * 2. The member and client certificates are re-created.
 * 3. The certificates are renewed because of their age, and the old CA is removed.
 *
 * No member or client loses access, and no other pod restarts. A rotation normally happens automatically over years, so
 * the test backdates the Secrets.
 */
export const scenario: Scenario = {
  title: "rotate the CA and reissue the certificates",
  run: async (test) => {
    const spec = { replicas: 3, tls: { mode: "Required" }, auth: { enabled: true } } as const;
    const cluster = await test.createCluster("x", spec, { writesPerSecond: WRITES_PER_SECOND });
    const waitForCertificate = (secret: string, caCount: number): Promise<ClientTls> =>
      waitUntil(
        `${secret} trusts ${String(caCount)} CAs`,
        async () => {
          const tls = await test.certificate(secret, "x-client").catch(() => undefined);
          return tls && countCAs(tls) === caCount ? tls : undefined;
        },
        WAIT_OPTIONS,
      );
    const originalTls = await waitForCertificate("x-kvorum-operator", 1);
    cluster.observer.useTls(originalTls);
    await cluster.waitUntilSettled(3);
    const [fromMs, originalUids] = [performance.now(), await firstTwoPodUids(cluster)];
    const oldIssuer = await fetchIssuer((await cluster.pod(0)).status?.podIP ?? "", originalTls);

    await cluster.withMemberDown(2, async () => {
      await test.kubectl("delete", "secret", "x-kvorum-authority");
      cluster.observer.useTls(await waitForCertificate("x-kvorum-operator", 2));
      await test.kubectl("delete", "secret", "x-connection");
      const tls = await waitForCertificate("x-connection", 2);
      await waitForMembers(test, cluster, "trust the new CA", (host) => canConnect(host, tls));
    });
    await cluster.waitUntilSettled(3);

    await cluster.withMemberDown(2, async () => {
      await test.kubectl(
        "delete",
        "secret",
        ...[0, 1, 2].map((ordinal) => memberSecretName("x", ordinal)),
        "x-kvorum-operator",
      );
      const tls = await waitForCertificate("x-kvorum-operator", 2);
      cluster.observer.useTls(tls);
      await waitForMembers(test, cluster, "present a certificate from the new CA", async (host) => {
        return ![oldIssuer, undefined].includes(await fetchIssuer(host, tls));
      });
    });
    await cluster.waitUntilSettled(3);

    await cluster.withMemberDown(2, async () => {
      await simulateOneYear(test, cluster);
      await cluster.waitFor("the CA rotation is complete", ({ status }) => status?.tls?.authorityChange === undefined);
      const tls = await waitForCertificate("x-kvorum-operator", 1);
      cluster.observer.useTls(tls);
      await waitForMembers(test, cluster, "have renewed their certificates and reject the old CA", async (host) => {
        const isRenewed =
          Number((await fetchCertificate(host, tls))?.validToDate) > Date.now() + CERTIFICATE_LIFETIME_MS - DAY_MS;
        return (
          isRenewed &&
          (await canConnect(host, tls)) &&
          !(await canConnect(host, { ...originalTls, ca: tls.ca } as ClientTls))
        );
      });
    });
    await cluster.waitUntilSettled(3);
    test.report("aging certificates are renewed, and the old CA is removed");
    cluster.checkWriteRate(WRITES_PER_SECOND);
    await checkPerMemberCertificates(test, cluster, await waitForCertificate("x-kvorum-operator", 1));
    const gapMs = cluster.observer.writer.longestGapMs(fromMs);
    test.check(gapMs <= MAX_WRITE_GAP_MS, `the longest write gap was ${gapMs.toFixed(0)} ms`);
    test.check((await firstTwoPodUids(cluster)) === originalUids, "the two other pods are the same");
  },
};

/**
 * Backdates the Secrets so that the CA has been active for a year and each certificate has reached three quarters of
 * its lifetime.
 */
async function simulateOneYear(test: TestCase, cluster: ClusterUnderTest): Promise<void> {
  const activeSince = new Date(Date.now() - CERTIFICATE_LIFETIME_MS - DAY_MS).toISOString();
  await writeSecret(test, "x-kvorum-authority", secretData({ [ACTIVE_SINCE_KEY]: activeSince }));
  const caSecret = (await test.objects.secret("x-kvorum-authority"))?.data;
  const nowMs = Date.now() - 0.75 * CERTIFICATE_LIFETIME_MS;
  const [, ...leaves] = clusterCertificates(await cluster.fetchResource(), [], {
    hasShared: false,
    ordinals: [0, 1, 2],
  });
  // Start with the backup Jobs' certificate, because it is the last remaining certificate that the old CA signed.
  for (const desired of leaves.toSorted((a, b) => Number(b.purpose === "Backup") - Number(a.purpose === "Backup"))) {
    const agedSecret = await issueSecret(desired, { caSecret, former: undefined, nowMs });
    await writeSecret(test, desired.secret, { "tls.crt": agedSecret["tls.crt"], "tls.key": agedSecret["tls.key"] });
  }
}

async function writeSecret(test: TestCase, name: string, data: SecretData): Promise<void> {
  await test.kubectl("patch", "secret", name, "--type=merge", `--patch=${JSON.stringify({ data })}`);
}

function canConnect(host: string, tls: ClientTls): Promise<boolean> {
  return peerRequest(`https://${host}:2379/version`, { tls, timeoutMs: 5000 }).then(
    ({ status }) => status === 200,
    () => false,
  );
}

/** Checks on both ports that only the member x-1 passes verification for the host name of x-1. */
async function checkPerMemberCertificates(test: TestCase, cluster: ClusterUnderTest, tls: ClientTls): Promise<void> {
  const serverName = `x-1.x-peers.${test.namespace}.svc`;
  const pods = await cluster.pods();
  for (const port of [2379, 2380]) {
    const issuers = await Promise.all(
      pods.map(({ status }) => fetchIssuer(status?.podIP ?? "", { ...tls, serverName }, port)),
    );
    const verifiedPods = pods
      .flatMap(({ metadata }, index) => (issuers[index] === undefined ? [] : [metadata.name]))
      .join();
    test.check(
      verifiedPods === "x-1",
      `at port ${String(port)} a certificate for x-1 is presented by: ${verifiedPods}`,
    );
  }
}

async function firstTwoPodUids(cluster: ClusterUnderTest): Promise<string> {
  return [await cluster.pod(0), await cluster.pod(1)].map(({ metadata }) => metadata.uid).join();
}

/**
 * Waits until each of the two running members satisfies the predicate. It annotates each pod, because the kubelet
 * refreshes a pod's Secrets when the pod changes. The members are handled one at a time, so that their certificates
 * differ for a while.
 */
async function waitForMembers(
  test: TestCase,
  cluster: ClusterUnderTest,
  description: string,
  predicate: (host: string) => Promise<boolean>,
): Promise<void> {
  for (const { metadata, status } of [await cluster.pod(0), await cluster.pod(1)]) {
    await test.kubectl("annotate", "--overwrite", "pod", metadata.name, `nudge=${description}`);
    await waitUntil(
      `members ${description}`,
      async () => (await predicate(status?.podIP ?? "").catch(() => false)) || undefined,
      WAIT_OPTIONS,
    );
  }
}

function countCAs({ ca }: ClientTls): number {
  return (
    Buffer.from(ca ?? [])
      .toString()
      .split("-----BEGIN").length - 1
  );
}

/** Returns the issuer of the certificate that a member presents. */
async function fetchIssuer(host: string, tls: ClientTls, port?: number): Promise<string | undefined> {
  return (await fetchCertificate(host, tls, port))?.issuer;
}

function fetchCertificate(
  host: string,
  { ca, cert, key, serverName = "" }: ClientTls,
  port = 2379,
): Promise<X509Certificate | undefined> {
  return new Promise((resolve) => {
    const socket = connect({
      host,
      port,
      servername: serverName,
      ca: Buffer.from(ca ?? []),
      cert: Buffer.from(cert ?? []),
      key: Buffer.from(key ?? []),
    });
    socket.once("secureConnect", () => {
      resolve(new X509Certificate(socket.getPeerCertificate().raw));
      socket.destroy();
    });
    socket.once("error", () => resolve(undefined));
  });
}
