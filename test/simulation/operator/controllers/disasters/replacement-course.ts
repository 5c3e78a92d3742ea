import { seededRandom } from "#/server/lib/base/prng.ts";
import { MAX_REPLICAS } from "#/operator/types/cluster/etcd-cluster-spec.ts";
import { PLAIN } from "#/test/support/operator/operator-objects.ts";
import { createHealthyCluster } from "../scenarios.ts";
import { Simulation } from "../simulation.ts";
import { BrokenRule } from "./broken-rule.ts";
import { DisasterCourse } from "./disaster-course.ts";
import { ReplacementMoves } from "./replacement-moves.ts";
import { ReplacementRules } from "./replacement-rules.ts";

/** A cluster whose data is replaced again and again, while its stores, its volumes and its archiver fail. */
export class ReplacementCourse extends DisasterCourse {
  site = "x";
  #random;

  /** Starts a cluster x without a partner. It has an archive, and the backup b1 of its first write. */
  static async start(replicas) {
    const spec = { replicas, storage: { size: "1Gi" }, ...PLAIN };
    const simulation = await Simulation.start();
    await createHealthyCluster(simulation, spec);
    Object.assign(simulation, { eventsPerReconcile: 4, hasDisasters: true });
    const moves = new ReplacementMoves(simulation, spec);
    await moves.archiver.start();
    return ReplacementCourse.#withBackup({ simulation, moves });
  }

  /** Starts a standby y, whose first recovery is a failover. */
  static async startStandby(replicas) {
    const { simulation, moves } = await DisasterCourse.start(replicas);
    return ReplacementCourse.#withBackup({ simulation, moves, site: "y" });
  }

  static async #withBackup(parts) {
    const course = Object.assign(new ReplacementCourse(), parts);
    course.replacementRules = new ReplacementRules(course.simulation, course.moves);
    await course.play("write", ["x"], 1);
    await course.play(
      "backUp",
      ["x"],
      undefined,
      () => course.simulation.objects.get("backups", "b1").status?.phase === "Verified",
    );
    return course;
  }

  /**
   * Plays episodes. In each, the cluster takes writes and damage, and a restore or a recovery begins and may meet a mishap.
   * The cluster must then come back by the advice in its status, and a person may undo the replacement.
   */
  async explore(seed, episodes) {
    this.#random = seededRandom(seed);
    for (let episode = 0; episode < episodes; episode++) {
      await this.#live();
      const isRecovery = this.#isStandby || (this.#replicas > 1 && this.#oneIn(2));
      if (isRecovery || this.#oneIn(4)) await this.#loseQuorum();
      if (this.#oneIn(4)) await this.#breakStore(1);
      await this.#request(isRecovery);
      if (this.#oneIn(3)) await this.play("mistype", [this.site], 1);
      await this.#interfere();
      await this.revive(this.#pick(["insist", "relent"]));
      if (this.#oneIn(2)) await this.undo();
      // The next episode may find kept copies at any ordinal, as long as they leave room for the members.
      const hasRoom = this.#replicas + 2 * this.moves.ordinals(this.site, true).length <= MAX_REPLICAS;
      if (episode + 1 < episodes && (!hasRoom || this.#oneIn(3))) await this.play("releaseCopies", [this.site]);
    }
  }

  /** Repairs what can be repaired, and follows the status until the cluster serves. `choice` decides on newer data. */
  async revive(choice = "relent") {
    const { site, moves } = this;
    const isDone = () => moves.primaryOf(site) && !moves.cluster(site).status.seeding;
    await this.play(choice, [site]);
    await this.play("repairStores");
    await this.play("startPods", [site]);
    for (let attempt = 0; attempt < MAX_ATTEMPTS && !isDone(); attempt++) {
      if (await this.play("releaseSeed", [site])) await this.play("withdraw", [site]);
      const isCopy = moves.condition(site, "RecoveryPossible").message.includes("a kept copy of earlier data");
      const request = [site, "Newest", isCopy ? undefined : "s"];
      if (this.#isRestoreAdvised && (await this.play("restore", [site]))) continue;
      if ((await this.play(choice, [site])) || (await this.play("recoverFrom", request))) continue;
      const isStillRequested = (await this.play("withdraw", [site])) || (await this.play("cancelRestores"));
      if (!isStillRequested) await this.play(this.#isStandby ? "followAdvice" : "restore", [site]);
    }
    if (!isDone()) throw this.#failure("progress", `${site} stays down: ${moves.condition(site, "Ready").message}`);
    await this.play("withdraw", [site], 1);
  }

  /** Restores the backup that the status names, and checks that the cluster then serves the replaced writes. */
  async undo() {
    const replaced = this.replacementRules.replacedData.replacedWrites(this.site);
    if (!(await this.play("undo", [this.site]))) return;
    const { history = [] } = this.moves.primaryOf(this.site) ?? {};
    const missing = replaced.filter((write) => !history.includes(write));
    if (missing.length > 0) throw this.#failure("way back", `the writes ${missing.join()} do not come back`);
  }

  /** The operator accepts whatever request its status advises. */
  async recoverAsAdvised() {
    if (!(await this.play("recoverAsAdvised", [this.site], 1))) return false;
    const { reason, message } = this.moves.condition(this.site, "Ready");
    if (reason === "RecoveryBlocked") throw this.#failure("advice", `the advised request is refused: ${message}`);
    return true;
  }

  async #live() {
    const primary = this.#isStandby ? "x" : this.site;
    for (let count = 2 + this.#random.below(4); count > 0; count--) {
      const move = this.#pick(EVENTS);
      const isMemberMove = ["stopPod", "breakVolume"].includes(move);
      const args = isMemberMove ? [this.site, this.#ordinal()] : [primary];
      await this.play(move === "breakVolume" ? this.#pick(VOLUME_FAULTS) : move, args, move === "backUp" ? 8 : 2);
      await this.play("write", [primary], 1);
    }
  }

  /** Leaves a minority running, which may have been down for the last writes. Any part of a standby may survive. */
  async #loseQuorum() {
    const count = this.#isStandby
      ? 1 + this.#random.below(2)
      : Math.min(1 + this.#random.below(2), (this.#replicas - 1) / 2);
    const survivors = Array.from({ length: count }, () => this.#ordinal());
    if (count > 0 && this.#oneIn(2)) await this.play("stopPod", [this.site, survivors[0]], 2);
    await this.play("write", [this.#isStandby ? "x" : this.site], 1);
    if (this.#isStandby) await this.play("loseSite", ["x"], 1);
    await this.play(this.#pick(["runOnly", "crashAllBut"]), [this.site, ...survivors]);
    if (this.#oneIn(4)) await this.play("loseDisk", [this.site, this.#ordinal()], 4);
    if (this.#oneIn(2)) await this.play("lagBehindLog", [this.site], 2);
  }

  async #request(isRecovery) {
    if (!isRecovery) return this.play("restore", [this.site, this.#pick(SOURCES), this.#pick(REPLACED_DATA)], 1);
    if (this.#oneIn(2) && (await this.recoverAsAdvised())) return true;
    const store = this.#isStandby && this.#oneIn(3) ? undefined : "s";
    return this.play("recoverFrom", [this.site, this.#pick(["Any", "Newest", "Oldest"]), store], 1);
  }

  /** Clients write whenever the cluster serves, until a mishap strikes. */
  async #interfere() {
    const mishap = this.#pick(MISHAPS);
    // Only a few rounds lie between the stop and the choice of the data, and between the seed's start and its service.
    const phase =
      mishap === "failSeed" ? this.#pick(["Serve", "Retire"]) : mishap === "breakStore" && this.#oneIn(2) && "Stop";
    const isDue = () => this.moves.cluster(this.site).status.seeding?.phase === phase;
    for (
      let round = phase ? 2 * PROCEDURE_ROUNDS : this.#random.below(PROCEDURE_ROUNDS);
      round > 0 && !isDue();
      round--
    ) {
      this.moves.write(this.site);
      await this.play("wait", [], 1);
    }
    if (mishap === "breakStore") await this.#breakStore(1);
    else if (mishap === "failSeed") await this.play(mishap, [this.site, this.#pick(["Lost", "Damaged"])], 1);
    else await this.play(mishap, [this.site, this.#oneIn(2) ? 0 : this.#ordinal()], 1);
    await this.play("wait");
  }

  #breakStore(rounds) {
    return this.play("breakStore", [this.#pick(["s", "s", "t"]), this.#pick(["Down", "Full", "Full"])], rounds);
  }

  #failure(rule, message) {
    return new BrokenRule(rule, `${message}\nafter ${this.played.join(", ")}`);
  }

  get #replicas() {
    return this.moves.cluster(this.site).spec.replicas;
  }

  get #isRestoreAdvised() {
    return /restore (a backup|EtcdBackup \S+) in place/.test(this.moves.condition(this.site, "Ready").message);
  }

  get #isStandby() {
    return this.moves.cluster(this.site).status.partner?.role === "Standby";
  }

  #ordinal() {
    return this.#pick(this.moves.ordinals(this.site));
  }

  #oneIn(count) {
    return this.#random.below(count) === 0;
  }

  #pick(choices) {
    return choices[this.#random.below(choices.length)];
  }
}

/** About as long as a restore or a recovery takes until its old volumes are gone. */
const PROCEDURE_ROUNDS = 50;
const MAX_ATTEMPTS = 6;
const EVENTS = ["backUp", "toggleArchiver", "compact", "stopPod", "stopLeader", "breakVolume"];
const VOLUME_FAULTS = ["breakVolume", "tearLog", "corruptVolume"];
const SOURCES = ["First", "First", "Latest", "Archive"];
const REPLACED_DATA = ["Save", "Save", "Save", "SaveElsewhere", "Discard"];
const MISHAPS = [
  "wait",
  "failSeed",
  "failSeed",
  "breakStore",
  "breakStore",
  "breakVolume",
  "loseDisk",
  "withdraw",
  "cancelRestores",
];
