import { rmSync, statSync } from "node:fs";
import { join } from "node:path";
import { must } from "#/server/lib/base/assert.ts";
import { Cluster as ClusterService } from "#/server/lib/proto/gen/rpc_pb.js";
import type { Cluster, ClusterMember } from "#/test/support/members/cluster.ts";
import { metricSum, waitUntilLevel } from "#/test/support/members/follower-progress.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { COMPACTION_FINISHED } from "../large/compactions.ts";
import type { StepResult } from "../shared/comparison.ts";
import { startCluster, type Contender } from "../shared/contender.ts";
import { withCpuPerOperation } from "../shared/cpu-meter.ts";
import { withDeviceTraffic } from "../shared/device.ts";
import { quotaBytes } from "../shared/disk.ts";
import { driverFor, type Driver, type DriverOptions, type Figures } from "../shared/driver.ts";
import { checkKeyCount, measureMaintenance } from "../shared/measurements.ts";
import { withPeakMemory } from "../shared/peak-memory.ts";
import { runProgram } from "../shared/run-program.ts";
import { settle } from "../shared/settle.ts";
import { supervise } from "../shared/supervise.ts";
import { etcdutl } from "../shared/server-tools.ts";
import type { Options } from "./options.ts";

const FILL_CLIENTS = 8;
const PUTS_PER_TRANSACTION = 100;
const CLIENTS = 100;
/** 2 MB/s of 10 KiB values. */
const PUTS_PER_SECOND = 200;
/** The puts continue for this long after the follower has started again. */
const RETURN_SECONDS = 10;
const MEMBERSHIP_WAIT = { timeoutMs: 60_000, everyMs: 200 };
const COMPACTION_WAIT = { timeoutMs: 30 * 60_000, everyMs: 500 };

type DriverWith = (flags?: DriverOptions["flags"], options?: DriverOptions) => Driver;

/** Fills one member, grows the cluster to three, measures it on the way, and removes it. */
export async function* runServer(options: Options, server: Contender, program: string): AsyncGenerator<StepResult> {
  const workload = { ...options.store, seconds: options.seconds };
  await using cleanUp = new AsyncDisposableStack();
  const cluster = await startCluster(server, { size: 1, quotaBytes: quotaBytes(workload) }, cleanUp);
  const first = cluster.member(0);
  const { signal } = cleanUp.adopt(new AbortController(), (controller) => controller.abort());
  const driverWith: DriverWith = (flags, more) => driverFor(program, workload, { ...more, flags, signal });
  const measure = async (
    step: string,
    task: () => Promise<Figures>,
    members = cluster.members,
  ): Promise<StepResult> => ({
    step,
    figures: await supervise(`${step}, ${server.label}`, members, () => withDeviceTraffic(task)),
  });

  yield await measure("fill", async () => {
    const { perSecond = Number.NaN } = await driverWith()(first.clientUrl, "fill", FILL_CLIENTS);
    await driverWith()(first.clientUrl, "advance-log", CLIENTS);
    await settle([first]);
    return { megabytesPerSecond: (perSecond * PUTS_PER_TRANSACTION * workload.valueBytes) / 1e6 };
  });
  const [file, restored] = [join(cluster.folder, "snapshot.db"), join(cluster.folder, "restored")];
  yield await measure("snapshot", async () => ({
    ...(await withPeakMemory({ peakMib: first.pid }, measureMaintenance("snapshot")(first, driverWith({ file })))),
    fileGb: statSync(file).size / 1e9,
  }));
  yield await measure("restore", () => restore(server, file, restored, signal));
  for (const path of [file, restored]) rmSync(path, { recursive: true });
  yield await measure("catch-up of the second member", () => addMember(cluster, driverWith));
  yield await measure("catch-up of the third member", () => addMember(cluster, driverWith));

  const leader = await cluster.leader();
  const absent = must(cluster.members.findLast((member) => member !== leader));
  const others = cluster.members.filter((member) => member !== absent);
  yield await measure("absent follower", () => measureAbsence(absent, leader, options, driverWith), others);
  await settle(cluster.members);
  yield await measure("Kubernetes updates", () =>
    withCpuPerOperation(cluster.members, () => saturate(cluster, options, driverWith)),
  );
  for (const member of cluster.members)
    await supervise("key count", [member], () => checkKeyCount(member, driverWith()));
}

function restore({ binary }: Contender, file: string, dataDir: string, signal: AbortSignal): Promise<Figures> {
  const command = etcdutl(binary);
  const startMs = performance.now();
  const running = runProgram([...command, "snapshot", "restore", file, "--data-dir", dataDir], signal);
  const timed = running.then(() => ({ seconds: (performance.now() - startMs) / 1000 }));
  return withPeakMemory({ peakMib: must(running.child.pid) }, timed);
}

/** Times a new learner's catch-up, and promotes it. A leader refuses both changes until its peers are ready. */
async function addMember(cluster: Cluster, driverWith: DriverWith): Promise<Figures> {
  const { memberAdd, memberPromote } = ClusterService.method;
  const leader = await cluster.leader();
  let ID = 0n;
  const learner = await cluster.add(async (peerUrl) => {
    const add = () =>
      leader.client.call(memberAdd, { peerURLs: [peerUrl], isLearner: true }, MEMBERSHIP_WAIT.timeoutMs);
    ({ ID } = must((await waitUntil("the learner is added", add, MEMBERSHIP_WAIT)).member));
    return cluster.members;
  });
  learner.start();
  const catchingUp = measureMaintenance("catch-up")(leader, driverWith({ learner: learner.clientUrl }));
  const figures = await withPeakMemory({ leaderPeakMib: leader.pid, peakMib: learner.pid }, catchingUp);
  const promote = () => leader.client.call(memberPromote, { ID }, MEMBERSHIP_WAIT.timeoutMs);
  await waitUntil("the learner is promoted", promote, MEMBERSHIP_WAIT);
  return figures;
}

/** The received bytes leave out the values that are written after the return, because the follower has not missed them. */
async function measureAbsence(
  absent: ClusterMember,
  leader: ClusterMember,
  { absence }: Options,
  driverWith: DriverWith,
): Promise<Figures> {
  const putFor = (seconds: number): Promise<Figures> =>
    driverWith({ rate: PUTS_PER_SECOND, duration: `${String(seconds)}s`, attempts: 1 })(
      leader.clientUrl,
      "paced-put",
      1,
    );
  await absent.stop();
  const away = await putFor(absence);
  absent.start();
  const returned = await putFor(RETURN_SECONDS);
  await waitUntilLevel(absent, leader);
  const received = (await metricSum(absent, "etcd_network_peer_received_bytes_total")) - must(returned["valueBytes"]);
  return {
    ...returned,
    awayMedianMs: must(away["putMedianMs"]),
    awayP99Ms: must(away["putP99Ms"]),
    receivedMib: received / 1024 ** 2,
    receivedPerMissed: received / must(away["valueBytes"]),
  };
}

function saturate({ members, endpoints }: Cluster, { seconds }: Options, driverWith: DriverWith): Promise<Figures> {
  const timedOut = Promise.withResolvers<never>();
  const isCompacted = () => members.every((member) => member.lineWith(COMPACTION_FINISHED)) || undefined;
  const pause = async (): Promise<void> => {
    await waitUntil("all members have compacted", isCompacted, COMPACTION_WAIT).catch(timedOut.reject);
  };
  const driver = driverWith({ "warm-up": `${String(seconds)}s` }, { slices: { lengthMs: 0, pause } });
  return Promise.race([driver(endpoints.join(), "watched-update", CLIENTS), timedOut.promise]);
}
