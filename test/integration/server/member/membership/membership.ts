import { setTimeout as sleep } from "node:timers/promises";
import { Cluster, type ClusterMember } from "#/test/support/members/cluster.ts";
import { MembershipDriver } from "#/test/support/clients/etcd-membership.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { keepOption, parseNumber, serverOption, suiteCommand } from "#/test/support/harness/suite-command.ts";
import { Verdicts } from "#/test/support/harness/verdicts.ts";
import { WriteLoad } from "#/test/support/clients/write-load.ts";
import { checkData } from "#/test/support/clients/check-data.ts";
import { killBetweenEnterAndLeave } from "./joint-leader-kill.ts";
import { checkMembershipLog, membershipLog } from "./membership-log.ts";

const values = suiteCommand(
  "membership",
  `A cluster goes 1 → 3 → 5 → 3 → 1 through learners, the leader among those removed, then members are replaced (alone, a
follower, the leader), under the writes of one client that retries over all endpoints. Prints the longest gap between two
acknowledged writes per step, excluding any time in which the harness itself was paused, and reads the members'
logs: joint changes are entered and left, never two at once. Then a leader is killed between enter and leave, and the next
one leaves.`,
)
  .addOption(serverOption())
  .option("--gap-ms <n>", "the target for the longest gap (only checked for Kvorum)", parseNumber, 1000)
  .option("--kills <n>", "leaders killed between enter and leave", parseNumber, 3)
  .option("--only <part>", '"steps", "replaces" (the steps from the second 1 → 3 on) or "kills"')
  .addOption(keepOption())
  .parse()
  .opts();

/** How long a write may hang at one endpoint before the client tries the next. */
const ATTEMPT_TIMEOUT_MS = 250;
const WRITES_PER_SECOND = 200;
/** The wait after each step, so that delayed effects are attributed to that step. */
const AFTER_STEP_MS = 1500;
const REMOVED_EXIT_TIMEOUT_MS = 60_000;

const verdicts = new Verdicts();
const binary = serverBinary(values.server);
async function testChangesUnderLoad(): Promise<void> {
  const cluster = await Cluster.create({ binary, size: 1 });
  const allMembers = new Set(cluster.members);
  let hasPassed = false;
  try {
    await cluster.start();
    const load = new WriteLoad({
      endpoints: () => cluster.members.map((member) => member.client),
      perSecond: WRITES_PER_SECOND,
      prefix: "membership",
      valueBytes: 256,
      attemptTimeoutMs: ATTEMPT_TIMEOUT_MS,
      maxInFlight: 1,
    });
    load.start();
    const voterChanges = await new Steps(cluster, load, allMembers).runAll();
    await load.stop();
    console.log(`${String(load.failedAttempts)} attempts to write failed`);
    hasPassed = await checkData(verdicts, cluster, load);
    await Promise.all(cluster.members.map((member) => member.stop()));
    checkMembershipLog(
      membershipLog([...allMembers].map((member) => member.dataDir)),
      binary.isKvorum,
      voterChanges,
      verdicts,
    );
  } finally {
    await Promise.all([...allMembers].map((member) => member.kill()));
    await cluster.destroy(values.keep || !hasPassed);
  }
}

/** Runs the sequence of membership changes. For each step, checks the longest gap between two acknowledged writes. */
class Steps {
  readonly #cluster: Cluster;
  readonly #load: WriteLoad;
  readonly #allMembers: Set<ClusterMember>;
  readonly #driver: MembershipDriver;
  #voterChanges = 0;

  constructor(cluster: Cluster, load: WriteLoad, allMembers: Set<ClusterMember>) {
    this.#cluster = cluster;
    this.#load = load;
    this.#allMembers = allMembers;
    this.#driver = new MembershipDriver(cluster);
  }

  /** Runs all steps and returns the number of voter changes. */
  async runAll(): Promise<number> {
    await this.#load.progress(60_000);
    this.#load.takeLongestGapMs();
    if (values.only !== "replaces") await this.#growAndShrink();
    if (binary.isKvorum) await this.#replaceMembers();
    return this.#voterChanges;
  }

  async #growAndShrink(): Promise<void> {
    await this.#grow("1 → 3");
    await this.#grow("3 → 5");
    await this.#step("5 → 4, the leader is removed", () => this.#removeLeader());
    await this.#step("4 → 3, a follower is removed", () => this.#removeFollower());
    await this.#step("3 → 2, the leader is removed", () => this.#removeLeader());
    await this.#step("2 → 1, the leader is removed", () => this.#removeLeader());
    if (binary.isKvorum) {
      await this.#step("the lone member is replaced", async () => this.#replace(await this.#cluster.leader()));
    }
  }

  async #replaceMembers(): Promise<void> {
    await this.#grow("1 → 3 again");
    await this.#step("a follower is replaced", async () => this.#replace(await this.#follower()));
    await this.#step("the leader is replaced", async () => this.#replace(await this.#cluster.leader()));
    await this.#step("a dead member is replaced at the same URL", () => this.#replaceDead());
  }

  /**
   * Replaces a member as an operator does when a pod has lost its disk. The new member reuses the dead member's peer
   * URL.
   */
  async #replaceDead(): Promise<void> {
    const dead = await this.#follower();
    await dead.kill();
    this.#allMembers.add(await this.#driver.replace(dead, true));
    this.#voterChanges++;
  }

  async #grow(name: string): Promise<void> {
    for (const ordinal of ["first", "second"]) {
      await this.#step(`${name}, ${ordinal} learner added and promoted`, async () => {
        const learner = await this.#driver.addLearner();
        this.#allMembers.add(learner);
        await this.#driver.promote(learner);
        this.#voterChanges++;
      });
    }
  }

  async #removeLeader(): Promise<void> {
    await this.#remove(await this.#cluster.leader());
  }

  async #removeFollower(): Promise<void> {
    await this.#remove(await this.#follower());
  }

  async #follower(): Promise<ClusterMember> {
    const leader = await this.#cluster.leader();
    const follower = this.#cluster.members.find((member) => member !== leader);
    if (!follower) throw new Error("there is no follower");
    return follower;
  }

  async #remove(member: ClusterMember): Promise<void> {
    await this.#driver.remove(member);
    this.#voterChanges++;
    await this.#checkExits(member);
  }

  async #replace(member: ClusterMember): Promise<void> {
    this.#allMembers.add(await this.#driver.replace(member));
    this.#voterChanges++;
    await this.#checkExits(member);
  }

  async #checkExits(member: ClusterMember): Promise<void> {
    await Promise.race([member.ended(), sleep(REMOVED_EXIT_TIMEOUT_MS, undefined, { ref: false })]);
    if (member.isRunning) verdicts.check(false, `${member.name} exits after its removal`);
    await member.kill();
  }

  async #step(name: string, change: () => Promise<void>): Promise<void> {
    const startMs = performance.now();
    await change();
    const tookMs = performance.now() - startMs;
    await sleep(AFTER_STEP_MS);
    const gapMs = this.#load.takeLongestGapMs();
    const text = `${name}: longest gap ${gapMs.toFixed(0)} ms, took ${(tookMs / 1000).toFixed(1)} s`;
    if (binary.isKvorum) verdicts.checkFigure(gapMs <= values.gapMs, text);
    else verdicts.report(text);
  }
}

await verdicts.conclude(async () => {
  if (values.only !== "kills") await testChangesUnderLoad();
  if (values.only === "steps" || values.only === "replaces") return;
  if (binary.isKvorum) await killBetweenEnterAndLeave(binary, values.kills, verdicts, values.keep);
  else console.log("real etcd has no joint changes: no leader is killed between enter and leave");
});
