import { rmSync, statSync } from "node:fs";
import { join } from "node:path";
import { must } from "../../../../server/base/assert.ts";
import { Cluster as ClusterService } from "../../../../server/proto/gen/rpc_pb.js";
import type { Cluster } from "../../../support/members/cluster.ts";
import { limitWrapper } from "../../shared/contender.ts";
import { FIXED_BYTES } from "../../shared/disk.ts";
import type { Figures } from "../../shared/driver.ts";
import { measureMaintenance } from "../../shared/measurements.ts";
import { runProgram } from "../../shared/run-program.ts";
import type { Axis } from "../axis.ts";
import { etcdutl } from "../etcdutl.ts";
import { GB, growStore, largeValues, snapshot, SNAPSHOT_CURVES, STORE_CURVES, type Store } from "../filled-store.ts";
import { withPeakMemory } from "../peak-memory.ts";
import { CLIENTS, type Trial } from "../trial.ts";

const MEMBERSHIP_TIMEOUT_MS = 60_000;

/**
 * The benchmark that grows a store of large values. It also measures the three operations that copy a whole store: a
 * snapshot, a restore and a new learner's catch-up.
 */
export const SIZE: Axis = {
  name: "size",
  unit: "GB",
  method:
    "One store of 10 KiB values grows to each measured size, and keeps the revisions of the timed puts. " +
    "The snapshot is saved to a file, which the server's own etcdutl restores. A single client writes during the snapshot and the catch-up. " +
    "A new learner has caught up when it serves reads and is less than half a second behind. Its keys are then counted and sampled.",
  defaultPoints: () => [1, 3, 10],
  minPoint: 0.001,
  curves: [
    ...STORE_CURVES,
    ...SNAPSHOT_CURVES,
    { step: "snapshot", figure: "fileGb", title: "file, GB", isDetail: true },
    { step: "restore", figure: "seconds", title: "time, s" },
    { step: "restore", figure: "peakMib", title: "peak memory, MiB" },
    { step: "catch-up", figure: "seconds", title: "time, s" },
    { step: "catch-up", figure: "leaderPeakMib", title: "leader's peak memory, MiB" },
    { step: "catch-up", figure: "learnerPeakMib", title: "learner's peak memory, MiB" },
    { step: "catch-up", figure: "longestWaitMs", title: "writer's longest wait, ms", isDetail: true },
  ],
  // The store, the snapshot and the restored copy exist together. etcd does not compress, and keeps a longer log.
  diskBytes: (gigabytes, { binary }) => 2 * FIXED_BYTES + (binary.isKvorum ? 3.5 : 5) * gigabytes * GB,
  prepare: ({ binary }) => etcdutl(binary),
  async start(trial) {
    const cluster = await trial.freshCluster();
    const member = cluster.member(0);
    const file = join(cluster.folder, "snapshot.db");
    const restoredDataDir = join(cluster.folder, "restored");
    return async (gigabytes, previous) => {
      const store = largeValues(gigabytes);
      await growStore(trial, member, store, largeValues(previous).keys);
      await trial.run("advance the log", () => trial.driver(store)(member.clientUrl, "advance-log", CLIENTS));
      await trial.measure("snapshot", async () => ({
        ...(await snapshot(member, trial.driver(store, { flags: { file } }))),
        fileGb: statSync(file).size / GB,
      }));
      await trial.measure("restore", () => restore(trial, file, restoredDataDir));
      for (const path of [file, restoredDataDir]) rmSync(path, { recursive: true });
      await measureCatchUp(trial, cluster, store);
    };
  },
};

async function restore({ options: { server }, signal }: Trial, file: string, dataDir: string): Promise<Figures> {
  using cleanUp = new DisposableStack();
  const command = [...limitWrapper(server, cleanUp), ...etcdutl(server.binary)];
  const startMs = performance.now();
  const running = runProgram([...command, "snapshot", "restore", file, "--data-dir", dataDir], signal);
  const timedResult = running.then(() => ({ seconds: (performance.now() - startMs) / 1000 }));
  return await withPeakMemory({ peakMib: must(running.child.pid) }, timedResult);
}

async function measureCatchUp(trial: Trial, cluster: Cluster, store: Store): Promise<void> {
  const { memberAdd, memberRemove } = ClusterService.method;
  const leader = cluster.member(0);
  let id = 0n;
  const learner = await cluster.add(async (peerUrl) => {
    const added = await leader.client.call(memberAdd, { peerURLs: [peerUrl], isLearner: true }, MEMBERSHIP_TIMEOUT_MS);
    id = must(added.member).ID;
    return [leader];
  });
  learner.start();
  const driver = trial.driver(store, { flags: { learner: learner.clientUrl } });
  const pids = { leaderPeakMib: leader.pid, learnerPeakMib: learner.pid };
  await trial.measure("catch-up", () => withPeakMemory(pids, measureMaintenance("catch-up")(leader, driver)));
  await learner.kill();
  await leader.client.call(memberRemove, { ID: id }, MEMBERSHIP_TIMEOUT_MS);
  learner.client.close();
  cluster.forget(learner);
  rmSync(learner.folder, { recursive: true });
}
