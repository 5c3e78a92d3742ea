import { timestamp } from "#/operator/types/condition.ts";
import { etcdBackupSchedule } from "#/test/support/operator/operator-objects.ts";

/** The archiver of the cluster x. It catches up after an outage, unless a compaction has removed the writes that it lacks. */
export class SimulatedArchiver {
  isUp = true;
  #clustersWithGap = new Set();
  #simulation;

  constructor(simulation) {
    this.#simulation = simulation;
  }

  /** Creates the schedule and the archiver's pod. */
  async start() {
    const { objects } = this.#simulation;
    objects.create("schedules", etcdBackupSchedule({ schedule: "@yearly", archive: {} }));
    await this.#simulation.runRound();
    await this.#simulation.runRound();
    const { metadata } = objects.get("deployments", "h-archiver").spec.template;
    objects.create("pods", { kind: "Pod", metadata: { ...metadata, name: "archiver" }, spec: { containers: [] } });
    objects.setStatus("pods", "archiver", { podIP: "10.9.9.9" });
  }

  follow(raft) {
    const { members, clock } = this.#simulation;
    if (!this.isUp) members.archiverState = undefined;
    if (!this.isUp || !raft || this.#clustersWithGap.has(raft)) return;
    this.#histories.set(raft, raft.history);
    const [time, revision] = [timestamp(clock.nowMs), raft.revisionOffset + raft.history.length];
    members.archiverState = { archive: { clusterID: raft.clusterId, recoverableFrom: time, time, revision } };
  }

  onCompaction(raft) {
    if (this.#histories.get(raft) !== raft.history) this.#clustersWithGap.add(raft);
  }

  get #histories() {
    return this.#simulation.environment.jobs.stores.archives;
  }
}
