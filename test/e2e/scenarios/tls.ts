import { setTimeout as sleep } from "node:timers/promises";
import { peerRequest } from "#/operator/etcd/peer-request.ts";
import type { TlsMode } from "#/operator/types/cluster-spec/tls-schema.ts";
import { Client } from "#/server/client/client.ts";
import type { ClientTls } from "#/server/client/client-tls.ts";
import { waitForVerifiedBackup } from "../harness/wait-for-phase.ts";
import { findCondition, type ClusterUnderTest } from "../harness/cluster-under-test.ts";
import type { Scenario } from "../harness/scenario.ts";
import type { TestCase } from "../harness/test-case.ts";

const WRITES_PER_SECOND = 200;
const MAX_WRITE_GAP_MS = 2000;
const CALL_TIMEOUT_MS = 5000;
/** Long enough to cause a write gap if the operator wrongly restarts a second member. */
const MEMBER_DOWN_MS = 5000;
const ROOT = { name: "root", password: "secret" } as const;

/**
 * Moves a cluster from Disabled through Optional to Required TLS and back, under continuous writes and a watch. The
 * operator authenticates with its certificate, so it needs no password. Each change starts while one member is down.
 */
export const scenario: Scenario = {
  title: "switch to TLS and back",
  needsS3: true,
  run: async (test) => {
    const options = { writesPerSecond: WRITES_PER_SECOND };
    const cluster = await test.createCluster("x", { replicas: 3, tls: { mode: "Disabled" } }, options);
    // The observer acts as an application without TLS support, which must keep working.
    cluster.observer.useTls(undefined);
    await cluster.waitUntilSettled(3);
    await changeTlsMode(test, cluster, "Optional");
    await cluster.waitFor(
      "the status counts plaintext connections",
      ({ status }) => (status?.tls?.plainConnections ?? 0) > 0,
    );
    // With authentication enabled, this certificate also identifies the user root.
    const root = await test.certificate("x-kvorum-operator", "x-client");
    cluster.observer.useTls(root);
    await cluster.waitFor("no plaintext connection remains", ({ status }) => status?.tls?.plainConnections === 0);

    await changeTlsMode(test, cluster, "Required");
    const { ca, ...application } = await test.certificate("x-connection", "x-client");
    test.check(
      await canRead(cluster, "https", { ca, ...application } as ClientTls),
      "an application can connect with its Secret",
    );
    const anonymous = { ca, serverName: application.serverName } as ClientTls;
    test.check(!(await canRead(cluster, "https", anonymous)), "a client without a certificate is rejected");
    test.check(!(await canRead(cluster, "http")), "a client without TLS is rejected");
    await checkPeerPortAccess(test, cluster, {
      member: root,
      application: { ca, ...application } as ClientTls,
      anonymous,
    });
    await checkWithAuthentication(test, cluster, root);

    await changeTlsMode(test, cluster, "Optional");
    cluster.observer.useTls(undefined);
    await changeTlsMode(test, cluster, "Disabled");
    cluster.checkWriteRate(WRITES_PER_SECOND);

    await cluster.patch({ tls: null });
    await cluster.waitUntilSettled(3);
    const { tls } = await cluster.status();
    test.check(tls?.mode === "Disabled", `removing spec.tls keeps the current mode: ${String(tls?.mode)}`);
  },
};

async function changeTlsMode(test: TestCase, cluster: ClusterUnderTest, mode: TlsMode): Promise<void> {
  const [fromMs, pods] = [performance.now(), await cluster.pods()];
  const uids = pods.map(({ metadata }) => metadata.uid);
  await cluster.withMemberDown(1, async () => {
    await cluster.patch({ tls: { mode } });
    await sleep(MEMBER_DOWN_MS);
  });
  const time = await cluster.waitUntilRecovered(3, uids);
  await cluster.waitFor(`TLS is ${mode}`, ({ status }) => status?.tls?.mode === mode);
  const gapMs = cluster.observer.writer.longestGapMs(fromMs);
  test.check(
    gapMs <= MAX_WRITE_GAP_MS,
    `TLS is ${mode} after ${time}, the longest write gap was ${gapMs.toFixed(0)} ms`,
  );
}

async function canRead(cluster: ClusterUnderTest, scheme: "http" | "https", tls?: ClientTls): Promise<boolean> {
  const key = Buffer.from("a");
  return withMember(cluster, scheme, tls, (client) =>
    client.kv.range({ key }, { timeoutMs: CALL_TIMEOUT_MS }).then(
      () => true,
      () => false,
    ),
  );
}

/**
 * Checks that the peer port requires a certificate that was issued for peer access, because a caller can change the
 * cluster through that port. Application certificates must be rejected even though the same CA signs them.
 */
async function checkPeerPortAccess(
  test: TestCase,
  cluster: ClusterUnderTest,
  callers: Readonly<Record<"member" | "application" | "anonymous", ClientTls>>,
): Promise<void> {
  const address = (await cluster.pod(0)).status?.podIP ?? "";
  const requestMembers = async (scheme: "http" | "https", tls?: ClientTls): Promise<number | string> => {
    const requestOptions = { timeoutMs: CALL_TIMEOUT_MS, tls };
    return peerRequest(`${scheme}://${address}:2380/members`, requestOptions).then(
      ({ status }) => status,
      () => "refused",
    );
  };
  const { member, application, anonymous } = callers;
  const results = [
    await requestMembers("https", member),
    await requestMembers("https", application),
    await requestMembers("https", anonymous),
    await requestMembers("http"),
  ];
  const isRestricted = results.join() === "200,refused,refused,refused";
  test.check(isRestricted, `the peer port accepts the operator and rejects applications: ${results.join(", ")}`);
}

async function withMember<T>(
  cluster: ClusterUnderTest,
  scheme: "http" | "https",
  tls: ClientTls | undefined,
  action: (client: Client) => Promise<T>,
): Promise<T> {
  const address = (await cluster.pod(0)).status?.podIP ?? "";
  const client = new Client({ endpoints: [`${scheme}://${address}:2379`], ...(tls && { tls }) });
  try {
    return await action(client);
  } finally {
    client.close();
  }
}

/**
 * Checks that the operator keeps full access with authentication enabled, because its certificate identifies it as
 * root.
 */
async function checkWithAuthentication(test: TestCase, cluster: ClusterUnderTest, tls: ClientTls): Promise<void> {
  await withMember(cluster, "https", tls, async (root) => {
    await root.auth.userAdd(ROOT);
    await root.auth.userGrantRole({ user: ROOT.name, role: "root" });
    await root.auth.authEnable({});
    const uids = (await cluster.pods()).map(({ metadata }) => metadata.uid);
    await cluster.deletePods(2);
    await cluster.waitUntilRecovered(3, uids.slice(2));
    const { conditions, members = [] } = await cluster.status();
    const degraded = findCondition(conditions, "Degraded");
    const isHealthy = degraded?.status === "False" && members.every(({ healthy }) => healthy);
    test.check(isHealthy, `with authentication on the operator still manages the cluster (${degraded?.reason ?? ""})`);
    await test.applyKvorum("EtcdBackup", "secure", { clusterRef: { name: "x" }, storeRef: { name: "s3" } });
    const { revision } = await waitForVerifiedBackup(test, "secure");
    test.report(`a backup also succeeds, at revision ${String(revision)}`);
    await root.auth.authDisable({});
    await root.auth.userDelete({ name: ROOT.name });
  });
}
