import { waitUntil } from "#/test/support/time/wait-until.ts";
import { CheckingClients, WATCHERS } from "../harness/checking-clients.ts";
import { findCondition, type ClusterUnderTest } from "../harness/cluster-under-test.ts";
import { damageValues } from "../harness/damaged-value.ts";
import { runPlugin } from "../harness/run-plugin.ts";
import type { Scenario } from "../harness/scenario.ts";
import type { TestCase } from "../harness/test-case.ts";
import { waitForVerifiedBackup } from "../harness/wait-for-phase.ts";
import { createLoadedCluster, secondsSince } from "../harness/workers.ts";

const REPAIR_LIMIT_MS = 480_000;

/** The observer's invariant I6 compares the members' hashes at the end. */
export const scenario: Scenario = {
  title: "two of three members are damaged in different keys, and the cluster repairs itself under load",
  run: async (test) => {
    const { cluster, clients: writers } = await createLoadedCluster(test, { autoReplace: { damagedData: true } });
    const readers = await CheckingClients.create(test, cluster);
    await createStore(test);
    await emptyCaches(cluster, [0, 1]);
    await cluster.moveLeaderTo(0);
    await readers.watch();
    const ids = await cluster.memberIds();

    const fromMs = Date.now();
    await damageTwoMembers(test, ["listed", "watched"]);
    await readers.start();
    await cluster.waitFor("the status has the damage of both", ({ status }) => {
      return status.members.filter(({ damage }) => damage).length === 2;
    });
    const [exited] = await Promise.all([
      waitForRepair(test, cluster, ids),
      checkTable(test),
      checkBackup(test, cluster),
    ]);
    test.check(exited.length === 0, `no member exits; ${secondsSince(fromMs)} after the damage, both are replaced`);
    const { failures, longestGapMs } = await writers.since(fromMs);
    const summary = `${failures.length} puts of the writers failed, and one waited at most ${longestGapMs} ms`;
    test.check(failures.length === 0, [summary, ...failures.slice(0, 3)].join("; "));
    await checkReaders(test, readers);

    await compareDamagedValue(test, cluster, readers);
    await writers.checkNoWriteLost(cluster);
  },
};

async function createStore(test: TestCase): Promise<void> {
  const spec = { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } };
  await test.apply({ apiVersion: "v1", kind: "PersistentVolumeClaim", metadata: { name: "backups" }, spec });
  await test.applyKvorum("EtcdBackupStore", "volume", { persistentVolumeClaim: { claimName: "backups" } });
}

/** Restarts members one at a time, so that they have to read the values from their disks. */
async function emptyCaches(cluster: ClusterUnderTest, ordinals: readonly number[]): Promise<void> {
  for (const ordinal of ordinals) {
    const { uid } = (await cluster.pod(ordinal)).metadata;
    await cluster.deletePods(ordinal);
    await cluster.waitUntilRecovered(3, [uid]);
  }
}

/** Damages the keys `NAME-0` on x-0, and the keys `NAME-1` on x-1. */
function damageTwoMembers(test: TestCase, names: readonly string[]): Promise<void> {
  const textsOf = (ordinal: number) => names.map((name) => CheckingClients.firstValue(`${name}-${ordinal}`));
  return damageValues(test, { "x-0": textsOf(0), "x-1": textsOf(1) });
}

async function checkTable(test: TestCase): Promise<void> {
  const table = await test.kubectl("get", "etcdcluster", "x", "--output=wide", "--no-headers");
  test.check(/x-1 (has|have) damaged data/.test(table), `kubectl get -o wide names the damage: ${table.trim()}`);
}

async function checkBackup(test: TestCase, cluster: ClusterUnderTest): Promise<void> {
  const { code, text } = await runPlugin(test, ["backup", "x", "--name=b"]);
  test.check(code === 0 && /warning: .*damaged data[^]*verified revision/.test(text), `the backup succeeds${text}`);
  const { member, revision, hashKV } = await waitForVerifiedBackup(test, "b");
  const { client } = await waitUntil("x-2 serves", () =>
    cluster.observer.servingMembers().find(({ name }) => name === "x-2"),
  );
  const { hash } = await client.maintenance.hashKV({ revision: BigInt(revision) });
  test.check(member === "x-2" && hash === hashKV, `it is from the intact member ${member}, and has that member's hash`);
}

/** Waits until only x-2 has its former ID. Returns the pods whose container has exited in that time. */
async function waitForRepair(
  test: TestCase,
  cluster: ClusterUnderTest,
  formerIds: ReadonlyMap<string, string>,
): Promise<readonly string[]> {
  const exited = new Set<string>();
  const keptMembers = async () => [...(await cluster.memberIds())].filter(([pod, id]) => formerIds.get(pod) === id);
  const isRepaired = async () => {
    for (const { metadata, status } of await cluster.pods())
      if (status?.containerStatuses?.some(({ restartCount }) => restartCount > 0)) exited.add(metadata.name);
    const { members, conditions } = await cluster.status();
    const isReplaced = members.every(({ name, id }) => name === "x-2" || (id && id !== formerIds.get(name)));
    return (isReplaced && !findCondition(conditions, "DataDamaged")) || undefined;
  };
  await waitUntil("both damaged members are replaced", isRepaired, { timeoutMs: REPAIR_LIMIT_MS, everyMs: 500 });
  await cluster.waitUntilSettled(3);
  const [kept, { leader }] = [(await keptMembers()).map(([pod]) => pod).join(), await cluster.status()];
  test.check(kept === "x-2" && leader === "x-2", `the member that stays is ${kept}, and ${leader} leads`);
  return [...exited];
}

async function checkReaders(test: TestCase, readers: CheckingClients): Promise<void> {
  const puts = await readers.outcomes("put");
  // The first six puts precede the watches.
  const overwrites = puts.length - 6;
  const hasEveryEvent = async () => {
    const counts = Map.groupBy(await readers.outcomes("event"), ({ client }) => client);
    return (counts.size === WATCHERS && [...counts.values()].every(({ length }) => length >= overwrites)) || undefined;
  };
  await waitUntil(`every watch has the ${overwrites} overwrites`, hasEveryEvent, { timeoutMs: 60_000, everyMs: 1000 });
  for (const kind of ["put", "list", "event"] as const) {
    const all = await readers.outcomes(kind);
    const failed = all.filter(({ result }) => result !== "ok").map(({ result }) => result);
    const summary = `${failed.length} of ${all.length} checked ${kind}s failed or had a wrong value`;
    test.check(all.length > 0 && failed.length === 0, [summary, ...failed.slice(0, 3)].join("; "));
  }
  const refusals = (await readers.outcomes("attempt")).filter(({ result }) => result.includes("damage"));
  test.check(refusals.length === 0, `${refusals.length} attempts to list were refused ${refusals[0]?.result ?? ""}`);
  test.report(`the ${WATCHERS} watches opened ${(await readers.outcomes("stream")).length} streams`);
}

/** Every member has to evaluate a comparison, so the member that cannot read the value requests it from a peer. */
async function compareDamagedValue(test: TestCase, cluster: ClusterUnderTest, readers: CheckingClients): Promise<void> {
  await emptyCaches(cluster, [0]);
  const [ids, fromMs] = [await cluster.memberIds(), Date.now()];
  await damageTwoMembers(test, ["compared"]);
  test.report(
    `a transaction that compares the value that is damaged on x-0 returns: ${await readers.compare("compared-0")}`,
  );
  const exited = await waitForRepair(test, cluster, ids);
  test.check(exited.length === 0, `no member exits, and both are replaced ${secondsSince(fromMs)} later`);
  const [{ client }] = await cluster.servingMembers();
  const { kvs } = await client.kv.range({ key: Buffer.from("compared") });
  test.check(kvs[0]?.version === 1n, "the comparison was true, and the transaction wrote its key once");
}
