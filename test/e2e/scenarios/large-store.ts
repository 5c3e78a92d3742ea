import { setTimeout as sleep } from "node:timers/promises";
import type { EtcdClusterSpecInput } from "#/operator/types/cluster/etcd-cluster-spec.ts";
import type { MemberProgress } from "#/operator/types/cluster/member-progress.ts";
import { drain, kubectl } from "#/tools/kubernetes/cluster.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import type { ClusterUnderTest } from "../harness/cluster-under-test.ts";
import type { Pod } from "../harness/kube-objects.ts";
import { fillStore, overwriteDuring, VALUE_BYTES, type Put } from "../harness/large-store-clients.ts";
import type { Scenario } from "../harness/scenario.ts";
import type { TestCase } from "../harness/test-case.ts";
import { waitForCompletedRestore, waitForVerifiedBackup } from "../harness/wait-for-phase.ts";
import { expectLossOf, FIRST_WORKERS, secondsSince, waitForBudget } from "../harness/workers.ts";
import type { NamedClient } from "../observer/hash-members.ts";

const STORE_MB = Number(process.env["KVORUM_STORE_MB"] ?? 5000);
/** In a smaller store, a snapshot can be cheaper than the log that a drained member misses. */
const MIN_STORE_MB = 500;
/** A Job with a smaller store can end before the operator has seen its progress. */
const MIN_MB_FOR_JOB_PROGRESS = 3000;
const KEYS = Math.ceil((STORE_MB * 1e6) / VALUE_BYTES);
const PUTS_PER_SECOND = 200;
const RATE_WINDOW_MS = 10_000;
const DRAINED_MS = 45_000;
const STEP_LIMIT_MS = 300_000 + 400 * STORE_MB;
const SPEC = {
  storage: { size: `${3 * STORE_MB + 4000}M` },
  server: { quotaBackendBytes: `${STORE_MB + 2000}M` },
  image: { pullPolicy: "Never" },
  deletionPolicy: "Delete",
} as const satisfies EtcdClusterSpecInput;

export const scenario: Scenario = {
  title: `three members with ${STORE_MB} MB each take 2 MB/s through a rolling update and a drain, and are then restored`,
  needsS3: true,
  needsWorkers: true,
  hasOwnStep: true,
  run: async (test) => {
    if (!Number.isInteger(STORE_MB) || STORE_MB < MIN_STORE_MB)
      throw new Error(`KVORUM_STORE_MB must be a whole number of at least ${MIN_STORE_MB}`);
    const cluster = await createFilledCluster(test);
    const puts = await overwriteDuring(test, { keys: KEYS, putsPerSecond: PUTS_PER_SECOND }, async () => {
      await checkNoSnapshot(test, cluster, "the rolling update", () => rollOut(cluster));
      await checkNoSnapshot(test, cluster, "the drain", () => drainLeader(test, cluster));
    });
    checkPuts(test, puts);
    test.check(cluster.observer.allMemberIds().size === 3, "no member was replaced");
    await backUpAndRestore(test, cluster);
  },
};

/** Fills one member, and then adds two. Their snapshots cost less than replicating every write. */
async function createFilledCluster(test: TestCase): Promise<ClusterUnderTest> {
  const cluster = await test.createCluster("x", { ...SPEC, replicas: 1 }, { writesPerSecond: 2 });
  await cluster.waitUntilSettled(1);
  const startMs = Date.now();
  await fillStore(test, KEYS, STEP_LIMIT_MS);
  test.report(`${KEYS} keys were written in ${secondsSince(startMs)}`);
  await cluster.scale(3);
  const statuses = await sampleDuring(
    () => cluster.status(),
    async () => test.report(`two members joined in ${await cluster.waitUntilSettled(3, STEP_LIMIT_MS)}`),
  );
  const progress = statuses.flatMap(({ members = [] }) => members.flatMap((member) => member.progress ?? []));
  checkProgress(test, "the new members", progress);
  const received = [...new Map(await receivedSnapshots(cluster)).values()];
  test.check(received.join() === "0,1,1", `each new member needed one snapshot (${received.join(", ")})`);
  for (const { name, client } of await allMembers(cluster)) {
    const megabytes = Number((await client.maintenance.status({})).dbSizeInUse) / 1e6;
    test.check(megabytes >= STORE_MB, `${name} has ${megabytes.toFixed(0)} MB`);
  }
  return cluster;
}

async function rollOut(cluster: ClusterUnderTest): Promise<void> {
  const uids = (await cluster.pods()).map(({ metadata }) => metadata.uid);
  await cluster.patch({ server: { quotaBackendBytes: `${STORE_MB + 2100}M` } });
  await cluster.waitUntilRecovered(3, uids, STEP_LIMIT_MS);
}

/** The member's volume stays on its node, so the member is away until the node is uncordoned. */
async function drainLeader(test: TestCase, cluster: ClusterUnderTest): Promise<void> {
  const { leader } = await cluster.status();
  const pod = (await cluster.pods()).find(({ metadata }) => metadata.name === leader);
  const worker = FIRST_WORKERS.find(({ name }) => name === pod?.spec.nodeName);
  if (!pod || !worker) throw new Error(`the leader ${leader} runs on no worker`);
  await waitForBudget(test);
  await expectLossOf(cluster, worker);
  await drain(worker);
  await sleep(DRAINED_MS);
  const running = (await cluster.pods()).filter(({ status }) => status?.phase === "Running");
  test.check(running.length === 2, `${leader} has been away for ${DRAINED_MS / 1000} s`);
  await kubectl("uncordon", worker.name);
  test.report(`it was ready after ${await cluster.waitUntilRecovered(3, [pod.metadata.uid], STEP_LIMIT_MS)}`);
}

async function checkNoSnapshot(
  test: TestCase,
  cluster: ClusterUnderTest,
  name: string,
  action: () => Promise<void>,
): Promise<void> {
  const startMs = Date.now();
  const before = new Map(await receivedSnapshots(cluster));
  const during = await sampleDuring(() => receivedSnapshots(cluster), action);
  const after = await receivedSnapshots(cluster);
  const counts = new Map([...during.flat(), ...after]);
  const snapshots = [...counts].reduce((sum, [uid, count]) => sum + Math.abs(count - (before.get(uid) ?? 0)), 0);
  test.check(after.length === 3 && snapshots === 0, `${name} took ${secondsSince(startMs)} and ${snapshots} snapshots`);
  // A restart would have reset the counters.
  const containers = (await cluster.pods()).flatMap(({ status }) => status?.containerStatuses ?? []);
  const restarted = containers.filter(({ restartCount }) => restartCount !== 0);
  test.check(restarted.length === 0, `${restarted.length} containers have crashed`);
}

/** Returns the number of snapshots that each responding pod has begun to receive. */
async function receivedSnapshots(cluster: ClusterUnderTest): Promise<readonly (readonly [uid: string, number])[]> {
  const results = await Promise.allSettled((await cluster.pods()).filter(({ status }) => status?.podIP).map(scrape));
  return results.flatMap((result) => (result.status === "fulfilled" ? [result.value] : []));
}

async function scrape({ metadata, status }: Pod): Promise<readonly [string, number]> {
  const response = await fetch(`http://${status?.podIP}:2381/metrics`, { signal: AbortSignal.timeout(5000) });
  const counter = /^etcd_network_snapshot_receive_(?:success|failures|inflights_total)\S* (\d+)$/gm;
  return [metadata.uid, (await response.text()).matchAll(counter).reduce((sum, [, count]) => sum + Number(count), 0)];
}

function checkPuts(test: TestCase, puts: readonly Put[]): void {
  const { ok = [], failed = [] } = Object.groupBy(puts, ({ result }) => (result === "ok" ? "ok" : "failed"));
  const examples = failed.slice(0, 10).map(({ atMs, result }) => `${new Date(atMs).toISOString()} ${result}`);
  test.check(failed.length === 0, [`${failed.length} of ${puts.length} calls failed`, ...examples].join("\n         "));
  const durationMs = puts.at(-1).atMs - puts[0].atMs;
  const windows = Map.groupBy(ok, ({ atMs }) => Math.floor((atMs - puts[0].atMs) / RATE_WINDOW_MS));
  const counts = Array.from({ length: durationMs / RATE_WINDOW_MS }, (_, index) => windows.get(index)?.length ?? 0);
  const mean = (ok.length * VALUE_BYTES) / durationMs / 1000;
  const lowest = (Math.min(...counts) * VALUE_BYTES) / RATE_WINDOW_MS / 1000;
  test.check(mean >= 2, `${mean.toFixed(2)} MB/s were acknowledged for ${(durationMs / 1000).toFixed(0)} s`);
  test.check(lowest >= 1.6, `the slowest ${RATE_WINDOW_MS / 1000} s had ${lowest.toFixed(2)} MB/s`);
  test.report(`the slowest put took ${ok.reduce((slowest, { tookMs }) => Math.max(slowest, tookMs), 0)} ms`);
}

async function backUpAndRestore(test: TestCase, cluster: ClusterUnderTest): Promise<void> {
  const jobs = { scratch: { storageClassName: "standard" }, resources: { limits: { "ephemeral-storage": "1Gi" } } };
  const patch = JSON.stringify({ spec: { compression: "Zstd", jobs } });
  await test.kubectl("patch", "etcdbackupstore", "s3", "--type=merge", `--patch=${patch}`);
  await test.applyKvorum("EtcdBackup", "large", { clusterRef: { name: "x" }, storeRef: { name: "s3" } });
  await checkJobs(test, "backup", () => waitForVerifiedBackup(test, "large", STEP_LIMIT_MS));
  const { revision = 0, sizeBytes = Infinity, uncompressedBytes = 0 } = await waitForVerifiedBackup(test, "large");
  test.check(sizeBytes < uncompressedBytes / 3, `a snapshot of ${uncompressedBytes} bytes is stored in ${sizeBytes}`);
  const original = await contents((await allMembers(cluster))[0], revision);
  await test.checkInvariants(cluster);

  await test.kubectl("delete", "etcdcluster", "x", "--wait=false");
  const isGone = async (): Promise<true | undefined> =>
    (!(await test.objects.cluster("x")) && (await cluster.claims()).size === 0) || undefined;
  await waitUntil("the cluster and its volumes are deleted", isGone, { timeoutMs: STEP_LIMIT_MS, everyMs: 1000 });

  const template = await test.withSecurityDefaults("x", { ...SPEC, replicas: 3 });
  const source = { backupRef: { name: "large" } };
  await test.applyKvorum("EtcdRestore", "large", { source, clusterName: "x", template, bumpRevision: false });
  const restored = test.observe("x", 0);
  await checkJobs(test, "restore", async () => {
    await waitForCompletedRestore(test, "large", STEP_LIMIT_MS);
    await restored.waitUntilSettled(3, STEP_LIMIT_MS);
  });
  // The observer compares the other two members with this one at the end.
  const { keys, hash } = await contents((await allMembers(restored))[0], revision);
  test.check(keys === KEYS && hash === original.hash, `${keys} keys are restored, and HashKV is the same (${hash})`);
}

/** Checks the Jobs and the status of the EtcdBackup or EtcdRestore `large`, until `finish` returns. */
async function checkJobs(test: TestCase, kind: "backup" | "restore", finish: () => Promise<unknown>): Promise<void> {
  const startMs = Date.now();
  const samples = await sampleDuring(async () => {
    const object = await test.objects.custom<{ status?: { progress?: Progress } }>(`etcd${kind}s`, "large");
    return { progress: object?.status?.progress, pods: await test.objects.jobPods() };
  }, finish);
  const seen = samples.flatMap(({ pods }) => pods).filter(({ status }) => status?.phase !== "Succeeded");
  const pods = [...new Map(seen.map((pod) => [pod.metadata.name, pod])).values()];
  const containers = pods.flatMap(({ spec }) => [...(spec.initContainers ?? []), ...spec.containers]);
  const limits = [...new Set(containers.map(({ resources }) => resources?.limits?.["ephemeral-storage"] ?? "none"))];
  const names = pods.map(({ metadata }) => metadata.name).join(", ");
  test.check(limits.join() === "1Gi", `the limit of ephemeral storage was ${limits.join(", ")} in ${names}`);
  const failed = pods.filter(({ status }) => status?.phase === "Failed");
  test.check(failed.length === 0, `the ${kind} took ${secondsSince(startMs)}, and ${failed.length} pods failed`);
  const progress = samples.flatMap((sample) => sample.progress ?? []);
  if (STORE_MB >= MIN_MB_FOR_JOB_PROGRESS) checkProgress(test, `the ${kind}`, progress);
  else test.report(`the status showed the progress of the ${kind} for ${progress.length} s`);
}

type Progress = { readonly step: string } & Pick<MemberProgress, "doneBytes" | "totalBytes">;

function checkProgress(test: TestCase, subject: string, samples: readonly Progress[]): void {
  const partial = samples.flatMap(({ step, doneBytes = 0, totalBytes = 0 }) =>
    doneBytes > 0 && doneBytes < totalBytes ? `${step} ${((100 * doneBytes) / totalBytes).toFixed(0)}%` : [],
  );
  test.check(partial.length > 0, `the status showed the progress of ${subject}: ${[...new Set(partial)].join(", ")}`);
}

async function contents({ client }: NamedClient, revision: number): Promise<{ keys: number; hash: number }> {
  const options = { timeoutMs: STEP_LIMIT_MS };
  const range = { key: Buffer.from("large/"), rangeEnd: Buffer.from("large0"), countOnly: true };
  const { count } = await client.kv.range(range, options);
  const { hash } = await client.maintenance.hashKV({ revision: BigInt(revision) }, options);
  return { keys: Number(count), hash };
}

function allMembers({ observer }: ClusterUnderTest): Promise<readonly NamedClient[]> {
  return waitUntil("three members serve", () => {
    const members = observer.servingMembers();
    return members.length === 3 ? members : undefined;
  });
}

/** Takes a sample every second until `action` ends. */
async function sampleDuring<T>(sample: () => Promise<T>, action: () => Promise<unknown>): Promise<readonly T[]> {
  const samples: T[] = [];
  const running = action();
  const hasEnded = Promise.allSettled([running]).then(() => true);
  do samples.push(await sample());
  while (!(await Promise.race([hasEnded, sleep(1000, false)])));
  await running;
  return samples;
}
