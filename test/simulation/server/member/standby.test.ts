import { expect, test } from "vitest";
import { leaseService } from "#/server/api/services/lease-service.ts";
import { seededRandom } from "#/server/lib/base/prng.ts";
import { siteRole } from "#/server/state/cluster/switchover.ts";
import { MessageType } from "#/server/lib/proto/raft-message.ts";
import { INTERNAL_CONTEXT } from "#/server/member/tasks/proposals.ts";
import { ClusterSimulation, standbyCircumstances } from "./cluster-simulation.ts";
import { SmallCluster } from "./small-cluster.ts";

const put = (bytes = 1) => ({ put: { key: Buffer.from("k"), value: Buffer.alloc(bytes) } });
const roles = ({ members }) => members.map(({ node }) => siteRole(node.members.list(), node.selfId)).join();
const switchOver = (cluster, number, index = 0) =>
  cluster.runToCompletion(cluster.node(index).members.standby.switchOver(number, INTERNAL_CONTEXT));
const refusal = (detail) => ({ fault: "standby-refused", detail: expect.stringContaining(detail) });

/** Starts two voters and a standby of two. */
async function startSites(standbyConfig?) {
  const cluster = new SmallCluster(2, seededRandom(1), {}, { strictReconfigCheck: false, preVote: true });
  await cluster.start();
  for (const name of ["s0", "s1"]) {
    await cluster.runToCompletion(cluster.node().members.standby.add([`http://${name}:2380`], INTERNAL_CONTEXT));
    cluster.members.push(cluster.join(name, standbyConfig));
    await cluster.advance(2000);
  }
  return cluster;
}

test("each number switches once, also after a restart, and both sites take writes", async () => {
  const cluster = await startSites();
  await expect(switchOver(cluster, 0)).rejects.toMatchObject(refusal("must be above 0"));
  await switchOver(cluster, 1, 2);
  await cluster.advance(5000);
  for (const member of cluster.members) member.cutPower();
  await cluster.start();
  await switchOver(cluster, 1);
  expect([await cluster.write(put(), 0), await cluster.write(put(), 3)]).toEqual([undefined, undefined]);
  expect(roles(cluster)).toBe("Standby,Standby,Primary,Primary");
});

test("both sites know of the standby after a power cut", async () => {
  const { members } = await startSites();
  for (const member of members) member.cutPower();
  expect(await Promise.all(members.map((member) => member.hasStandbyMarker()))).toEqual([true, true, true, true]);
});

test("an idle cluster ends its switchover although the transfer of the leadership fails", async () => {
  const cluster = await startSites();
  cluster.network.isDropped = ({ type }) => type === MessageType.TimeoutNow;
  await switchOver(cluster, 1);
  await cluster.advance(5000);
  expect(roles(cluster)).toBe("Standby,Standby,Primary,Primary");
});

test.each([
  [700, true],
  [1300, false],
])("a member that lacks an entry for %i ms allows a switchover: %s", async (behindMs, isAllowed) => {
  const cluster = await startSites();
  const untilMs = cluster.time.nowMs + behindMs;
  cluster.network.isDropped = ({ type, to }) =>
    type === MessageType.App && to === cluster.members[3].id && cluster.time.nowMs < untilMs;
  await cluster.write(put());
  const result = await switchOver(cluster, 1).then(
    () => "done",
    ({ detail }) => detail,
  );
  expect(result).toBe(isAllowed ? "done" : "s1 is more than 1000 ms behind: let it catch up");
});

test("a member that is down or joining prevents a switchover, and a standby takes no learner's place", async () => {
  const cluster = await startSites();
  const { members } = cluster.node();
  await expect(members.promote(cluster.members[2].id, INTERNAL_CONTEXT)).rejects.toMatchObject(refusal("switchover"));
  cluster.members[3].cutPower();
  await expect(switchOver(cluster, 1)).rejects.toMatchObject(refusal("s1 does not respond"));
  await cluster.runToCompletion(members.add(["http://m2:2380"], true, INTERNAL_CONTEXT));
  await expect(switchOver(cluster, 1)).rejects.toMatchObject(refusal("is joining or leaving"));
});

test("a standby that has reached its quota refuses only its own clients", async () => {
  const cluster = await startSites({ quotaBytes: 100_000 });
  for (let count = 0; count < 50; count++) expect(await cluster.write(put(4000))).toBeUndefined();
  expect(await cluster.write(put(), 2)).toBe("no-space");
  await cluster.advance(3000);
  expect(await cluster.write(put())).toBeUndefined();
});

test("the new site elects a leader although only the old one knows that the switchover has ended, and has the longer logs", async () => {
  const cluster = await startSites();
  const leader = cluster.members.find(({ node }) => node.leadership.isLeader).node;
  const endIndex = leader.lastEntry.index + 2;
  const standby = new Set(cluster.members.slice(2).map(({ id }) => id));
  cluster.network.extraLatencyMs = 20;
  cluster.network.isDropped = ({ type, to, commit, entries }) =>
    type === MessageType.TimeoutNow ||
    (standby.has(to) && (commit >= endIndex || entries.some(({ index }) => index > endIndex)));
  leader.members.standby.switchOver(1, INTERNAL_CONTEXT).catch(() => undefined);
  await cluster.advanceUntil(() => leader.lastEntry.index === endIndex);
  await cluster.advance(10);
  leader.propose(put()).catch(() => undefined);
  await cluster.advance(500);
  expect([roles(cluster), leader.lastEntry.index]).toEqual(["Standby,Standby,Switching,Switching", endIndex + 1]);
  cluster.network.isDropped = () => false;
  await cluster.advance(10_000);
  expect([roles(cluster), await cluster.write(put())]).toEqual(["Standby,Standby,Primary,Primary", undefined]);
});

test("a member of the standby forgets a silent leader after two election timeouts, and finds it again", async () => {
  const cluster = await startSites();
  const hasLeaderAfter = (ms) => cluster.advance(ms).then(() => cluster.node(2).leadership.leader !== 0n);
  cluster.network.isDropped = ({ to }) => to === cluster.members[2].id;
  expect([await hasLeaderAfter(1700), await hasLeaderAfter(500)]).toEqual([true, false]);
  cluster.network.isDropped = () => false;
  expect(await hasLeaderAfter(300)).toBe(true);
});

test("a stream on a distant standby renews its leases side by side, and responds in order", async () => {
  const cluster = await startSites();
  const ids = Array.from({ length: 64 }, (_, index) => BigInt(index + 1));
  for (const ID of ids) await cluster.write({ leaseGrant: { ID, TTL: 60n } });
  cluster.network.extraLatencyMs = 20;
  const [responses, startMs] = [[], cluster.time.nowMs];
  const call = {
    ...INTERNAL_CONTEXT,
    requests: ids.map((ID) => ({ ID })),
    send: ({ ID, TTL }) => responses.push([ID, TTL]),
  };
  await cluster.runToCompletion(leaseService(cluster.node(2), { isEnabled: false }).leaseKeepAlive(call));
  expect(responses).toEqual(ids.map((id) => [id, 60n]));
  expect(cluster.time.nowMs - startMs).toBeLessThan(500);
});

test("a standby with other data does not become the primary", async () => {
  const cluster = await startSites();
  await cluster.write(put());
  await cluster.write({ compaction: { revision: 2n } });
  await cluster.advance(2000);
  cluster.node(3).machine.mvcc.cachedHash(2).hash++;
  await expect(switchOver(cluster, 1)).rejects.toMatchObject(refusal("s1 has other data at revision 2"));
});

test("switchovers with crashes and cuts pass all checks, and leave one site with the voters", async () => {
  const totals = { "member switchover": 0, "member fault in a switchover": 0 };
  // Any change to a member's timing gives each seed another course, so further seeds run until both have occurred enough.
  for (let seed = 1; seed <= 6 || (seed <= 16 && Math.min(...Object.values(totals)) <= 2); seed++) {
    const { details } = await new ClusterSimulation({ seed, circumstances: standbyCircumstances(seed) }).run();
    for (const name of Object.keys(totals)) totals[name] += details[name] ?? 0;
  }
  expect(Math.min(...Object.values(totals))).toBeGreaterThan(2);
});
