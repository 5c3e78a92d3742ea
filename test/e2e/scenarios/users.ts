import { setTimeout as sleep } from "node:timers/promises";
import { Client } from "#/server/client/client.ts";
import type { ClientTls } from "#/server/client/client-tls.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { findCondition, type ClusterUnderTest } from "../harness/cluster-under-test.ts";
import type { Scenario } from "../harness/scenario.ts";
import type { TestCase } from "../harness/test-case.ts";
import { waitForCompletedRestore, waitForVerifiedBackup } from "../harness/wait-for-phase.ts";
import { createReadmeCluster } from "../harness/readme-cluster.ts";

const WRITES_PER_SECOND = 200;
const MAX_WRITE_GAP_MS = 2000;
const CALL_TIMEOUT_MS = 5000;
const ATTEMPT_INTERVAL_MS = 100;
const HELD = "still applying the users";

/**
 * Enables and disables authentication under writes, using only the spec. An application whose EtcdUser already exists
 * keeps working. It has exactly the permissions of that EtcdUser until the EtcdUser is deleted.
 */
export const scenario: Scenario = {
  title: "turn authentication on with users, off again, and restore a backup from before",
  needsS3: true,
  run: async (test) => {
    await checkReadmeCluster(test);
    const options = { writesPerSecond: WRITES_PER_SECOND };
    const auth = { enabled: false };
    const cluster = await test.createCluster("x", { replicas: 3, tls: { mode: "Optional" }, auth }, options);
    await cluster.waitUntilSettled(3);
    await cluster.waitFor("all members accept TLS", ({ status }) => status?.tls?.mode === "Optional");
    cluster.observer.useTls(await test.certificate("x-kvorum-operator", "x-client"));

    const permissions = [{ access: "ReadWrite", prefix: "/shop/" }];
    await test.applyKvorum("EtcdUser", "shop", { clusterRef: { name: "x" }, permissions });
    await test.kubectl("wait", "--for=condition=Ready", "etcduser/shop", "--timeout=60s");
    const shopTls = await test.certificate("shop", "x-client");
    test.check((await put(cluster, shopTls, "/other")) === "done", "with auth.enabled false, a user may write any key");

    await enableAuthentication(test, cluster);
    const results = [await put(cluster, shopTls, "/shop/a"), await put(cluster, shopTls, "/other")];
    test.check(
      results.join() === "done,etcdserver: permission denied",
      `with authentication on, it has the permissions of its EtcdUser: ${results.join()}`,
    );
    permissions.push({ access: "Write", prefix: "/other" });
    await test.applyKvorum("EtcdUser", "shop", { clusterRef: { name: "x" }, permissions });
    const hasNewPermission = async () => (await put(cluster, shopTls, "/other")) === "done" || undefined;
    test.check(
      await waitUntil("the new permission applies", hasNewPermission),
      "a permission added to the EtcdUser takes effect",
    );
    await checkPodRecovery(test, cluster);

    await test.kubectl("delete", "etcduser", "shop", "--timeout=60s");
    const refusal = await put(cluster, shopTls, "/shop/a");
    test.check(refusal !== "done", `a deleted user cannot write: ${refusal}`);

    await cluster.patch({ auth: { enabled: false } });
    await cluster.waitFor("authentication is off", ({ status }) => status?.auth?.enabled === false);
    test.check(
      (await put(cluster, shopTls, "/shop/a")) === "done",
      "with authentication off, the deleted user can write again",
    );
    await test.checkInvariants(cluster);
    await checkRestores(test, cluster);
  },
};

/**
 * With the README's manifest alone, a limited user holds no credential that works outside its prefix. An application
 * that uses the connection Secret keeps its access while authentication is turned on.
 */
async function checkReadmeCluster(test: TestCase): Promise<void> {
  const clusterRef = { name: "example" };
  const permissions = [{ access: "ReadWrite", prefix: "/shop/" }];
  await test.applyKvorum("EtcdUser", "limited", { clusterRef, permissions });
  const cluster = await createReadmeCluster(test, 0);
  const isWithheld = '--for=jsonpath={.status.conditions[?(@.type=="Ready")].reason}=AuthDisabled';
  await test.kubectl("wait", isWithheld, "etcduser/limited", "--timeout=60s");
  test.check(!(await test.objects.secret("limited")), "without spec.auth, a user gets no Secret");

  cluster.observer.useTls(await test.certificate("example-kvorum-operator", "example-client"));
  const connection = await test.certificate("example-connection", "example-client");
  const everything = { permissions: [{ access: "ReadWrite", everything: true }] };
  await test.applyKvorum("EtcdUser", "everyone", { clusterRef, name: "client of example", ...everything });
  await cluster.patch({ auth: { enabled: true }, connectionUser: everything });
  const results = new Set<string>();
  await waitUntil("the user has its Secret", async () => {
    results.add(await put(cluster, connection, "/other"));
    return test.objects.secret("limited");
  });
  const limited = await test.certificate("limited", "example-client");
  const first = [await put(cluster, limited, "/other"), await put(cluster, limited, "/shop/a")].join();
  test.check(first === "etcdserver: permission denied,done", `its Secret is limited from the start: ${first}`);
  results.add(await put(cluster, connection, "/other"));
  test.check([...results].join() === "done", `the connection Secret has kept its access: ${[...results].join()}`);
  await test.checkInvariants(cluster);
  await test.kubectl("delete", "etcdcluster/example", "etcduser/limited", "etcduser/everyone", "--timeout=60s");
}

/** The backup has authentication off, a user that is deleted later, and a permission that is revoked later. */
async function checkRestores(test: TestCase, cluster: ClusterUnderTest): Promise<void> {
  const allow = (name: string, prefix: string) =>
    test.applyKvorum("EtcdUser", name, { clusterRef: { name: "x" }, permissions: [{ access: "Write", prefix }] });
  for (const name of ["shop", "gone"]) await allow(name, "/");
  await test.kubectl("wait", "--for=condition=Ready", "etcduser/shop", "etcduser/gone", "--timeout=60s");
  const [shop, gone] = [await test.certificate("shop", "x-client"), await test.certificate("gone", "x-client")];
  const unnamed = await test.certificate("x-connection", "x-client");
  await test.applyKvorum("EtcdBackup", "open", { clusterRef: { name: "x" }, storeRef: { name: "s3" } });
  await waitForVerifiedBackup(test, "open");
  await allow("shop", "/shop/");
  await test.kubectl("delete", "etcduser", "gone", "--timeout=60s");
  await cluster.patch({ auth: { enabled: true } });
  await cluster.waitFor("authentication is on", ({ status }) => status?.auth?.enabled === true);

  const outcomes: { readonly atMs: number; readonly result: string }[] = [];
  const restore = async (name: string, meanwhile: () => Promise<void>): Promise<void> => {
    const ended = new AbortController();
    const intruders = [shop, gone, unnamed].map(async (tls) => {
      for (; !ended.signal.aborted; await sleep(ATTEMPT_INTERVAL_MS))
        outcomes.push({ result: await put(cluster, tls, "/other", 500).catch(String), atMs: performance.now() });
    });
    try {
      await test.applyKvorum("EtcdRestore", name, {
        clusterName: "x",
        inPlace: true,
        source: { backupRef: { name: "open" } },
      });
      await meanwhile();
      await waitForCompletedRestore(test, name);
    } finally {
      ended.abort();
      await Promise.all(intruders);
    }
    const writes = outcomes.filter(({ result }) => result === "done").length;
    test.check(writes === 0, `${String(writes)} of ${String(outcomes.length)} forbidden writes to the pod succeeded`);
    test.check((await put(cluster, shop, "/shop/a")) === "done", "the remaining user writes its own keys");
  };

  await restore("plain", async () => {});
  const held = outcomes.filter(({ result }) => result.includes(HELD)).map(({ atMs }) => atMs);
  test.report(`the restored member refused its clients for ${(Math.max(...held) - Math.min(...held)).toFixed(0)} ms`);

  await test.operator.setFailpoint("after-correct-users");
  await restore("interrupted", async () => {
    try {
      await cluster.waitFor("the permit is granted", ({ status }) => status?.pendingAccess !== undefined);
      await test.operator.waitUntilKilled();
      await cluster.deletePods(0);
      const isHeld = async () => (await put(cluster, shop, "/shop/a", 500)).includes(HELD);
      await waitUntil("the new pod refuses even a permitted write", isHeld);
    } finally {
      await test.operator.setFailpoint(undefined);
    }
  });
}

/** Requires TLS and enables authentication in one edit. The operator must apply them in the right order. */
async function enableAuthentication(test: TestCase, cluster: ClusterUnderTest): Promise<void> {
  const [fromMs, pods] = [performance.now(), await cluster.pods()];
  await cluster.patch({ tls: { mode: "Required" }, auth: { enabled: true } });
  await cluster.waitFor("authentication is on", ({ status }) => status?.auth?.enabled === true);
  await cluster.waitUntilRecovered(
    3,
    pods.map(({ metadata }) => metadata.uid),
  );
  const gapMs = cluster.observer.writer.longestGapMs(fromMs);
  test.check(gapMs <= MAX_WRITE_GAP_MS, `authentication is on, the longest write gap was ${gapMs.toFixed(0)} ms`);
}

/** Checks that the operator still manages the members with authentication enabled. */
async function checkPodRecovery(test: TestCase, cluster: ClusterUnderTest): Promise<void> {
  const uids = (await cluster.pods()).map(({ metadata }) => metadata.uid);
  await cluster.deletePods(2);
  await cluster.waitUntilRecovered(3, uids.slice(2));
  const degraded = findCondition((await cluster.status()).conditions, "Degraded");
  test.check(degraded?.status === "False", `a deleted pod is re-created and healthy (${degraded?.reason ?? ""})`);
}

/** Writes a key with this certificate, and returns "done" or the error message. */
async function put(
  cluster: ClusterUnderTest,
  tls: ClientTls,
  key: string,
  timeoutMs = CALL_TIMEOUT_MS,
): Promise<string> {
  const address = (await cluster.pod(0)).status?.podIP;
  if (!address) return "the pod has no address";
  const client = new Client({ endpoints: [`https://${address}:2379`], tls });
  try {
    await client.kv.put({ key: Buffer.from(key) }, { timeoutMs });
    return "done";
  } catch (error) {
    return (error as Error).message;
  } finally {
    client.close();
  }
}
