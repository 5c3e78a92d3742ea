import { setTimeout as sleep } from "node:timers/promises";
import { Cluster as ClusterService } from "#/server/lib/proto/gen/rpc_pb.js";
import { Cluster, type ClusterMember } from "#/test/support/members/cluster.ts";
import { MembershipDriver } from "#/test/support/clients/etcd-membership.ts";
import type { ServerBinary } from "#/test/support/members/server-binary.ts";
import type { Verdicts } from "#/test/support/harness/verdicts.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { WriteLoad } from "#/test/support/clients/write-load.ts";
import { checkData } from "#/test/support/clients/check-data.ts";
import { checkMembershipLog, membershipLog } from "./membership-log.ts";

/** The message that the leader logs when it has entered or left a joint configuration. */
const CONFIG_CHANGE_MESSAGE = "applied a configuration change through raft";

/**
 * The time for the leader to learn that all members support joint changes. It cannot query them once they are paused.
 */
const VERSION_DISCOVERY_MS = 5000;
/** A long timeout, because the leader's requests to the paused members are slow to fail. */
const ENTER_TIMEOUT_MS = 20_000;

/**
 * Kills the leader in the middle of a joint-consensus membership change, after the entry that enters the joint
 * configuration and before the entry that leaves it.
 *
 * The voters are A (the leader), B and C, and D is being promoted. C and D are paused, so the majority {A, B} of the
 * old voters can commit the enter entry, but no majority of the new voters {A, B, C, D} can commit the leave entry.
 * Then A is killed, C and D are resumed, and the next leader must leave the joint configuration.
 */
export async function killBetweenEnterAndLeave(
  binary: ServerBinary,
  kills: number,
  verdicts: Verdicts,
  keepFiles: boolean,
): Promise<void> {
  const cluster = await Cluster.create({ binary, size: 3 });
  const allMembers = new Set(cluster.members);
  let hasPassed = false;
  try {
    await cluster.start();
    const load = new WriteLoad({
      endpoints: () => cluster.members.map((member) => member.client),
      perSecond: 100,
      prefix: "joint",
      valueBytes: 64,
      attemptTimeoutMs: 250,
      maxInFlight: 1,
    });
    load.start();
    const driver = new MembershipDriver(cluster);
    for (let kill = 1; kill <= kills; kill++) {
      const learner = await driver.addLearner();
      allMembers.add(learner);
      await killOnce(cluster, driver, learner, load, verdicts, `kill ${String(kill)}`);
      // Return to three voters for the next round.
      await driver.remove(learner);
      await Promise.race([learner.ended(), sleep(60_000, undefined, { ref: false })]);
      await learner.kill();
    }
    await load.stop();
    hasPassed = await checkData(verdicts, cluster, load, "leaders killed while joint: ");
    await Promise.all(cluster.members.map((member) => member.stop()));
    checkMembershipLog(membershipLog([...allMembers].map((member) => member.dataDir)), true, 2 * kills, verdicts);
  } finally {
    await Promise.all([...allMembers].map((member) => member.kill()));
    await cluster.destroy(keepFiles || !hasPassed);
  }
}

async function killOnce(
  cluster: Cluster,
  driver: MembershipDriver,
  learner: ClusterMember,
  load: WriteLoad,
  verdicts: Verdicts,
  name: string,
): Promise<void> {
  const leader = await cluster.leader();
  const id = await driver.idOf(learner);
  const paused = [cluster.members.find((member) => member !== leader && member !== learner), learner];
  await waitUntilPromotable(leader, learner);
  const changesBefore = configChangeCount(leader);
  for (const member of paused) member?.signal("SIGSTOP");
  const promoted = leader.client
    .call(ClusterService.method.memberPromote, { ID: id }, ENTER_TIMEOUT_MS)
    .catch(() => undefined);
  let isEntered: true | undefined;
  try {
    isEntered = await waitUntil(
      "the leader enters the joint configuration",
      () => (configChangeCount(leader) > changesBefore ? true : undefined),
      { timeoutMs: ENTER_TIMEOUT_MS, everyMs: 2 },
    ).catch(() => undefined);
    // By now the leader is proposing the leave entry, which cannot be committed.
    await sleep(20);
    await leader.kill();
  } finally {
    for (const member of paused) member?.signal("SIGCONT");
  }
  await promoted;
  const isStuck = isEntered === true && configChangeCount(leader) === changesBefore + 1 && isJoint(leader);
  verdicts.check(isStuck, `${name}: the leader was killed after it had entered and before it could leave`);
  const startMs = performance.now();
  await load.progress(60_000);
  const isVoter = await waitUntil(
    "the learner is a voter",
    async () => ((await driver.list()).some((member) => member.ID === id && !member.isLearner) ? true : undefined),
    { timeoutMs: 60_000 },
  ).catch(() => false);
  verdicts.check(
    isVoter,
    `${name}: the next leader left the joint configuration, and writes resumed ${(performance.now() - startMs).toFixed(0)} ms later`,
  );
  leader.start();
  await leader.ready();
}

/** Waits until the learner has nearly caught up with the leader. */
async function waitUntilPromotable(leader: ClusterMember, learner: ClusterMember): Promise<void> {
  await waitUntil("the learner catches up", async () => {
    const [leaderStatus, learnerStatus] = [await leader.client.status(), await learner.client.status()];
    return learnerStatus.raftAppliedIndex >= leaderStatus.raftAppliedIndex - 100n ? true : undefined;
  });
  // The leader learns of the progress from the learner's next response, and polls all members' capabilities every few
  // seconds.
  await sleep(VERSION_DISCOVERY_MS);
}

function configChangeLines(member: ClusterMember): readonly string[] {
  return member
    .lastLog(10_000)
    .split("\n")
    .filter((line) => line.includes(CONFIG_CHANGE_MESSAGE));
}

function configChangeCount(member: ClusterMember): number {
  return configChangeLines(member).length;
}

/** Checks whether the last configuration change that the member applied has outgoing voters. */
function isJoint(member: ClusterMember): boolean {
  const fields = JSON.parse(configChangeLines(member).at(-1) ?? "{}") as { "voters-outgoing"?: readonly string[] };
  return (fields["voters-outgoing"]?.length ?? 0) > 0;
}
