import { expect, test } from "vitest";
import { seededRandom } from "#/server/lib/base/prng.ts";
import { INTERNAL_CONTEXT } from "#/server/member/tasks/proposals.ts";
import { EtcdChecker } from "./etcd-checker.ts";
import type { MemberWorld, SimulatedMember } from "./simulated-member.ts";
import { SmallCluster } from "./small-cluster.ts";

const put = { put: { key: Buffer.from("k"), value: Buffer.alloc(1) } };
const ids = ({ node }: SimulatedMember) => node.members.list().map(({ id, isLearner }) => [id, isLearner]);

/** Starts three members. The member `away` is a follower, and can return as etcd. */
async function startTrial(seed: number) {
  const random = seededRandom(seed);
  const checker = new EtcdChecker();
  const logs: string[] = [];
  const snapshotCount = random.below(2) === 0 ? 3 : 10_000;
  const cluster = new SmallCluster(
    3,
    random,
    {},
    { strictReconfigCheck: false, preVote: true, snapshotCount, snapshotCatchUpEntries: 1 },
    { onCommitted: checker.onCommitted, onLog: (_, message) => logs.push(message) },
  );
  await cluster.start();
  await cluster.advance(5000);
  const leader = cluster.members.find(({ node }) => node.leadership.isLeader);
  const [away, other] = cluster.members.filter((member) => member !== leader);
  const convertAway = (): void => {
    checker.onConverted(away, away.node.lastEntry.index);
    away.kill();
    cluster.network.etcdUrls.add(away.peerUrl);
  };
  const expectCaughtUp = async (member: SimulatedMember): Promise<void> => {
    await cluster.advance(5000);
    expect(await cluster.write(put, cluster.members.indexOf(member))).toBeUndefined();
    checker.check();
    expect(ids(member)).toEqual(ids(leader));
  };
  return { cluster, random, checker, logs, leader, away, other, convertAway, expectCaughtUp };
}

test("a member that returns as etcd during or after a replacement applies no joint change, and catches up", async () => {
  let withheld = 0;
  for (let seed = 1; seed <= 12; seed++) {
    const { cluster, random, logs, leader, away, other, convertAway, expectCaughtUp } = await startTrial(seed);
    const { members } = leader.node;
    const { id } = await cluster.runToCompletion(members.add(["http://m3:2380"], true, INTERNAL_CONTEXT));
    cluster.members.push(cluster.join("m3"));
    await cluster.advance(2000);
    convertAway();
    Object.assign(cluster.network.conditions, { late: 300, latestMs: 80 });
    cluster.time.after(random.below(4000), () => away.start());
    await cluster.runToCompletion(members.promote(id, INTERNAL_CONTEXT));
    await cluster.runToCompletion(members.remove(other.id, INTERNAL_CONTEXT));
    await expectCaughtUp(away);

    await cluster.runToCompletion(members.remove(id, INTERNAL_CONTEXT));
    await expectCaughtUp(away);
    if (logs.some((message) => message.startsWith("a member runs etcd"))) withheld++;
  }
  expect(withheld).toBeGreaterThan(3);
});

test("a joint change that needs a member which has returned as etcd is logged, and completes once it runs Kvorum", async () => {
  const { cluster, checker, logs, leader, away, other, convertAway } = await startTrial(1);
  convertAway();
  leader.node.members.remove(other.id, INTERNAL_CONTEXT).catch(() => undefined);
  await cluster.advance(1200);
  away.start();
  await cluster.advance(5000);
  checker.check();
  expect(logs.filter((message) => message.includes("start it with Kvorum again"))).not.toEqual([]);
  expect(leader.node.members.list()).toHaveLength(3);

  away.kill();
  cluster.network.etcdUrls.clear();
  away.start();
  await cluster.advance(10_000);
  expect(away.node.members.list()).toHaveLength(2);
});

test("a member that missed the addition of a standby is ignored as etcd until the standby is removed", async () => {
  const { cluster, checker, logs, leader, away, convertAway, expectCaughtUp } = await startTrial(1);
  cluster.network.isDropped = ({ to, entries }) => to === away.id && entries.length > 0;
  const { members } = leader.node;
  const standby = await cluster.runToCompletion(members.standby.add(["http://s0:2380"], INTERNAL_CONTEXT));
  convertAway();
  cluster.network.isDropped = () => false;
  away.start();
  await cluster.advance(5000);
  checker.check();
  expect(away.node.members.list()).toHaveLength(3);
  expect(logs.filter((message) => message.startsWith("ignoring a member that runs etcd"))).not.toEqual([]);

  await cluster.runToCompletion(members.remove(standby.id, INTERNAL_CONTEXT));
  await expectCaughtUp(away);
});

test("a replacement at the old peer URL is refused while another member runs etcd", async () => {
  const { cluster, leader, away, other, convertAway, expectCaughtUp } = await startTrial(1);
  convertAway();
  away.start();
  await cluster.advance(500);
  other.kill();
  const replacing = leader.node.members.replace(other.id, [other.peerUrl], INTERNAL_CONTEXT);
  await expect(cluster.runToCompletion(replacing)).rejects.toMatchObject({
    fault: "not-capable",
    detail: expect.stringContaining("remove the old member, and then add the new one"),
  });
  expect(leader.node.members.list()).toHaveLength(3);
  await expectCaughtUp(away);
});

test.each([
  ["is accepted", false, "learner"],
  ["is refused if the others are no quorum", true, "not-capable"],
])("a replacement of the only etcd at its peer URL %s", async (_, isOtherDown, expected) => {
  const { cluster, leader, away, other, convertAway } = await startTrial(1);
  convertAway();
  away.start();
  await cluster.advance(5000);
  if (isOtherDown) other.kill();
  const outcome = leader.node.members.replace(away.id, [away.peerUrl], INTERNAL_CONTEXT).then(
    ({ phase }) => phase,
    ({ fault }) => fault,
  );
  expect(await cluster.runToCompletion(outcome)).toBe(expected);
});

test("an etcd that missed a replacement at the old peer URL gets a snapshot in its place", async () => {
  const { cluster, logs, leader, away, other, convertAway, expectCaughtUp } = await startTrial(2);
  convertAway();
  const { members } = leader.node;
  await cluster.runToCompletion(members.replace(other.id, [other.peerUrl], INTERNAL_CONTEXT));
  away.start();
  await expectCaughtUp(away);
  expect(logs.filter((message) => message.startsWith("a member runs etcd"))).not.toEqual([]);
});

test("a member that loses power as it applies a joint change has recorded the commit", async () => {
  for (let seed = 1; seed <= 4; seed++) {
    const commits: number[] = [];
    let victim: SimulatedMember | undefined;
    let appliedIndex: unknown;
    const onLog: MemberWorld["onLog"] = (member, message, fields) => {
      if (message === "restarting local member") commits.push(fields["commit-index"] as number);
      if (member !== victim || message !== "applied a configuration change through raft") return;
      if (appliedIndex !== undefined || member.node.members.list().length > 2) return;
      appliedIndex = fields["index"];
      member.cutPower();
    };
    const cluster = new SmallCluster(3, seededRandom(seed), {}, { strictReconfigCheck: false }, { onLog });
    await cluster.start();
    await cluster.advance(5000);
    const leader = cluster.members.find(({ node }) => node.leadership.isLeader);
    const [follower, removed] = cluster.members.filter((member) => member !== leader);
    victim = seed % 2 === 0 ? leader : follower;
    leader.node.members.remove(removed.id, INTERNAL_CONTEXT).catch(() => undefined);
    await cluster.advanceUntil(() => appliedIndex !== undefined);
    victim.start();
    await cluster.advanceUntil(() => commits.length > 0);
    expect(commits).toEqual([appliedIndex]);
  }
});
