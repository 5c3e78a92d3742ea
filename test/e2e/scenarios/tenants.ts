import { findCondition, type ClusterUnderTest } from "../harness/cluster-under-test.ts";
import { runPlugin } from "../harness/run-plugin.ts";
import type { Scenario } from "../harness/scenario.ts";
import type { TestCase } from "../harness/test-case.ts";

const limits = (keys: number): readonly object[] => [{ eachUnder: "/tenants/", keys, bytes: "1Mi" }];

/** A running cluster gets limits and audit rules, which are then edited and broken. */
export const scenario: Scenario = {
  title: "add a policy, fill one tenant, edit the policy, and make a mistake in it",
  run: async (test) => {
    const cluster = await test.createCluster("x", { replicas: 3, server: { autoCompaction: { retention: "1h" } } });
    await cluster.waitUntilSettled(3);
    const originalUids = await podUids(cluster);
    await cluster.patch({ limits: limits(2), audit: { rules: [{ prefix: "/tenants/", operations: ["Write"] }] } });
    await cluster.waitUntilRecovered(3, originalUids);
    await waitForPolicy(cluster, "PolicyLoaded");
    const uids = await podUids(cluster);
    const allUids = new Set(cluster.observer.observations.flatMap(({ pods }) => pods.map(({ uid }) => uid)));
    test.check(allUids.size === 6, `the first policy restarts each member once: ${String(allUids.size)} pods in all`);

    await checkFullTenant(test, cluster);

    const startMs = performance.now();
    await cluster.patch({ limits: limits(3) });
    await waitForPolicy(cluster, "PolicyLoaded");
    const seconds = ((performance.now() - startMs) / 1000).toFixed(0);
    test.check((await put(cluster, "/tenants/a/3")) === "OK", `a higher quota applies after ${seconds} s`);

    await checkMistakes(test, cluster);
    test.check(String(await podUids(cluster)) === String(uids), "no edit has restarted a member");

    await test.kubectl("delete", "configmap", "x-kvorum-policy");
    await cluster.deletePods(2);
    await cluster.waitUntilRecovered(3, uids.slice(2));
    await waitForPolicy(cluster, "PolicyLoaded");
    test.report("a pod starts after the ConfigMap has been deleted");
  },
};

async function checkFullTenant(test: TestCase, cluster: ClusterUnderTest): Promise<void> {
  for (const key of ["/tenants/a/1", "/tenants/a/2"]) {
    const result = await put(cluster, key);
    test.check(result === "OK", `${key} is written at the first attempt: ${result}`);
  }
  const refusal = await put(cluster, "/tenants/a/3");
  test.check(refusal.includes('prefix "/tenants/a/"'), `a full tenant is refused: ${refusal}`);
  test.check((await put(cluster, "/tenants/b/1")) === "OK", "another tenant still writes");
  const top = await runPlugin(test, ["top", "x", "--duration=1s"]);
  const rows = /^\/tenants\/a\/ +keys +2 +2 +100% +[1-9]\d*\n\/tenants\/b\/ +keys +1 +2 +50% +0$/m;
  test.check(rows.test(top.stdout), `top shows each limit beside its usage${top.text}`);
  const audit = await runPlugin(test, ["audit", "x", "--prefix=/tenants/a/"]);
  const calls = /OK +\d+ +put \/tenants\/a\/2\n[^]*Failed \(quota-exceeded\) .* put \/tenants\/a\/3\n[^]*^LOG/m;
  test.check(calls.test(audit.stdout) && audit.stderr === "", `audit shows the tenant's writes${audit.text}`);
}

async function checkMistakes(test: TestCase, cluster: ClusterUnderTest): Promise<void> {
  const patch = JSON.stringify({ spec: { limits: [{ eachUnder: "/tenants" }] } });
  const refusal = await test.refusal("patch", "etcdcluster", "x", "--type=merge", `--patch=${patch}`);
  test.check(refusal?.includes("spec.limits[0].eachUnder") === true, `the API server finds a mistake: ${refusal}`);
  await cluster.patch({ limits: [...limits(8), ...limits(9)] });
  await waitForPolicy(cluster, "PolicyInvalid");
  const status = await runPlugin(test, ["status", "x"]);
  test.check(status.stdout.includes("PolicyInvalid: spec.limits[1] repeats"), `status shows another${status.text}`);
  const file = await test.kubectl("get", "configmap", "x-kvorum-policy", "--output=jsonpath={.data.*}");
  const isRefused = (await put(cluster, "/tenants/a/4")) !== "OK";
  test.check(isRefused && file.includes('"keys":3'), `the previous policy stays in force: ${file}`);
  await cluster.patch({ limits: limits(3) });
  await waitForPolicy(cluster, "PolicyLoaded");
}

async function podUids(cluster: ClusterUnderTest): Promise<readonly string[]> {
  return (await cluster.pods()).map(({ metadata }) => metadata.uid);
}

/** Writes a key, and returns "OK" or the error. */
async function put(cluster: ClusterUnderTest, key: string): Promise<string> {
  const [{ client }] = await cluster.servingMembers();
  return client.kv.put({ key: Buffer.from(key), value: Buffer.from("v") }).then(() => "OK", String);
}

function waitForPolicy(cluster: ClusterUnderTest, reason: string): Promise<unknown> {
  return cluster.waitFor(`PolicyApplied has the reason ${reason}`, ({ metadata, status }) => {
    const condition = findCondition(status?.conditions, "PolicyApplied");
    return condition?.reason === reason && condition.observedGeneration === metadata.generation;
  });
}
