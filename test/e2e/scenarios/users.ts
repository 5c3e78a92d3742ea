import { Client } from "../../../server/client/client.ts";
import type { ClientTls } from "../../../server/client/client-tls.ts";
import { waitUntil } from "../../support/time/wait-until.ts";
import { findCondition, type ClusterUnderTest } from "../harness/cluster-under-test.ts";
import type { Scenario } from "../harness/scenario.ts";
import type { TestCase } from "../harness/test-case.ts";

const WRITES_PER_SECOND = 200;
const MAX_WRITE_GAP_MS = 2000;
const CALL_TIMEOUT_MS = 5000;

/**
 * Enables and disables authentication under writes, using only the spec. An application whose EtcdUser already exists
 * keeps working. It has exactly the permissions of that EtcdUser until the EtcdUser is deleted.
 */
export const scenario: Scenario = {
  title: "turn authentication on with users, and off again",
  run: async (test) => {
    const options = { writesPerSecond: WRITES_PER_SECOND };
    const cluster = await test.createCluster("x", { replicas: 3, tls: { mode: "Optional" } }, options);
    await cluster.waitUntilSettled(3);
    await cluster.waitFor("all members accept TLS", ({ status }) => status?.tls?.mode === "Optional");
    cluster.observer.useTls(await test.certificate("x-kvorum-operator", "x-client"));

    const permissions = [{ access: "ReadWrite", prefix: "/shop/" }];
    await test.applyKvorum("EtcdUser", "shop", { clusterRef: { name: "x" }, permissions });
    await test.kubectl("wait", "--for=condition=Ready", "etcduser/shop", "--timeout=60s");
    const shopTls = await test.certificate("shop", "x-client");
    test.check((await put(cluster, shopTls, "/other")) === "done", "with authentication off, a user may write any key");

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
  },
};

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
async function put(cluster: ClusterUnderTest, tls: ClientTls, key: string): Promise<string> {
  const address = (await cluster.pod(0)).status?.podIP ?? "";
  const client = new Client({ endpoints: [`https://${address}:2379`], tls });
  try {
    await client.kv.put({ key: Buffer.from(key) }, { timeoutMs: CALL_TIMEOUT_MS });
    return "done";
  } catch (error) {
    return (error as Error).message;
  } finally {
    client.close();
  }
}
