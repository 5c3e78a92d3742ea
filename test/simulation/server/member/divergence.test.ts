import { expect, test } from "vitest";
import { seededRandom } from "#/server/lib/base/prng.ts";
import { MessageType } from "#/server/lib/proto/raft-message.ts";
import { INTERNAL_CONTEXT } from "#/server/member/tasks/proposals.ts";
import { SmallCluster } from "./small-cluster.ts";

/** With these settings, 20 writes move the start of the log past a member that is away. */
const COMPACTING = { snapshotCount: 5, snapshotCatchUpEntries: 1 };

/** A primary and a standby of one member, whose link a test can cut. */
class Sites extends SmallCluster {
  readonly voters = [...this.members];

  constructor(size: number, circumstances = {}) {
    super(size, seededRandom(1), {}, { strictReconfigCheck: false, preVote: true, ...circumstances });
  }

  get standby() {
    return this.members.at(-1)!;
  }

  get isDiverged() {
    return this.standby.node!.divergence.isFound;
  }

  get leader() {
    return this.voters.find(({ node }) => node?.leadership.isLeader)?.node;
  }

  async addStandby() {
    await this.runToCompletion(this.node().members.standby.add(["http://s0:2380"], INTERNAL_CONTEXT));
    this.members.push(this.join("s0"));
    await this.advance(2000);
  }

  setLink(isUp: boolean) {
    for (const { peerUrl } of this.voters) {
      this.network.setLink(peerUrl, "http://s0:2380", isUp);
      this.network.setLink("http://s0:2380", peerUrl, isUp);
    }
  }

  async writeKeys(prefix: string, count: number) {
    for (let i = 0; i < count; i++)
      expect(await this.write({ put: { key: Buffer.from(`${prefix}${i}`), value: Buffer.from("v") } })).toBeUndefined();
    await this.advance(300);
  }

  async restartVoters() {
    for (const voter of this.voters) voter.kill();
    for (const voter of this.voters) voter.start();
    await this.advanceUntil(() => this.leader !== undefined);
    await this.advance(1000);
  }

  /** Copies the stopped primary's volumes. The returned function cuts the link, and starts the primary from them. */
  async copyPrimary() {
    for (const voter of this.voters) voter.kill();
    const copies = this.voters.map((voter) => voter.copyVolume());
    await this.restartVoters();
    return async () => {
      this.setLink(false);
      for (const restore of copies) restore();
      await this.restartVoters();
    };
  }

  /** Returns the initial of each key on the standby. */
  standbyKeys() {
    let initials = "";
    const all = { from: "", to: undefined, isSingle: false };
    this.standby.node!.machine.mvcc.index.scan(all, Infinity, ({ key }) => void (initials += key[0]));
    return initials;
  }

  readsLinearizably() {
    return this.runToCompletion(this.standby.node!.linearizable(INTERNAL_CONTEXT)).then(
      () => true,
      () => false,
    );
  }
}

async function startSites(size: number, circumstances = {}) {
  const sites = new Sites(size, circumstances);
  await sites.start();
  await sites.addStandby();
  return sites;
}

async function expectKeptApart(sites: Sites, keys: string) {
  const { term } = sites.leader!.raftStatus;
  sites.setLink(true);
  await sites.advance(5000);
  await sites.writeKeys("z", 1);
  expect([sites.isDiverged, sites.standbyKeys(), await sites.readsLinearizably()]).toEqual([true, keys, false]);
  expect(sites.leader!.raftStatus.term).toBe(term);
}

test.each([
  ["lags behind the standby", 3, 0, {}],
  ["has written past the standby", 3, 20, {}],
  ["has compacted its log", 3, 20, COMPACTING],
  ["has one member, which reuses the term from the same index", 1, 20, {}],
  ["has one member, which reuses the term and has compacted its log", 1, 20, COMPACTING],
])("a standby keeps its writes from an older copy of a primary that %s", async (_, size, writes, circumstances) => {
  const sites = await startSites(size, circumstances);
  const restore = await sites.copyPrimary();
  await sites.writeKeys("a", 9);
  const { term } = sites.leader!.raftStatus;
  await restore();
  if (size === 1) expect(sites.leader!.raftStatus.term).toBe(term);
  await sites.writeKeys("b", writes);
  await expectKeptApart(sites, "aaaaaaaaa");
});

test("a standby that joined by a snapshot after the copy finds the divergence, although the primary does not know it", async () => {
  const sites = new Sites(1, COMPACTING);
  await sites.start();
  const restore = await sites.copyPrimary();
  await sites.writeKeys("a", 20);
  await sites.addStandby();
  expect(sites.network.snapshots).toBe(1);
  await restore();
  await sites.writeKeys("b", 40);
  await expectKeptApart(sites, "a".repeat(20));
});

test("a standby in a later term does not depose the older copy's leader, and ignores its removal", async () => {
  const sites = await startSites(3);
  const restore = await sites.copyPrimary();
  for (let i = 0; i < 3; i++) await sites.restartVoters();
  await sites.writeKeys("a", 2);
  await restore();
  await expectKeptApart(sites, "aa");
  await sites.runToCompletion(sites.leader!.members.remove(sites.standby.id!, INTERNAL_CONTEXT));
  await sites.advance(500);
  for (const { id } of sites.voters) sites.network.reportRemoval(sites.standby.id!, id!);
  await sites.advance(7000);
  expect([sites.standby.isRemoved, sites.isDiverged]).toEqual([false, true]);
});

test("a divergence survives a power cut without the primary, and ends when the true history returns", async () => {
  const sites = await startSites(3, COMPACTING);
  const restoreOlder = await sites.copyPrimary();
  await sites.writeKeys("a", 2);
  sites.setLink(false);
  await sites.writeKeys("c", 20);
  const restoreTrue = await sites.copyPrimary();
  await restoreOlder();
  await expectKeptApart(sites, "aa");
  for (const member of sites.members) member.cutPower();
  sites.standby.start();
  await sites.advance(3000);
  expect([sites.isDiverged, sites.standbyKeys()]).toEqual([true, "aa"]);
  await restoreTrue();
  sites.setLink(true);
  await sites.advance(3000);
  expect([sites.isDiverged, sites.standbyKeys(), await sites.readsLinearizably()]).toEqual([
    false,
    `aa${"c".repeat(20)}`,
    true,
  ]);
  for (const member of sites.members) member.cutPower();
  sites.standby.start();
  await sites.advance(1000);
  expect(sites.isDiverged).toBe(false);
});

test("a standby refuses a snapshot of another history that arrives before any other message", async () => {
  const sites = await startSites(1, COMPACTING);
  const restore = await sites.copyPrimary();
  await sites.writeKeys("a", 2);
  await restore();
  await sites.writeKeys("b", 20);
  sites.network.isDropped = () => true;
  sites.setLink(true);
  const { selfId, raftStatus } = sites.leader!;
  const { snapshots } = sites.network;
  // A response that the network has delayed makes the leader send a snapshot.
  sites.network.inject({ type: MessageType.HeartbeatResp, from: sites.standby.id!, to: selfId, term: raftStatus.term });
  await sites.advance(1000);
  expect([sites.network.snapshots - snapshots, sites.standbyKeys()]).toEqual([1, "aa"]);
});

test("one voter on an older copy, with or without a leader, is no divergence, and a removal still works", async () => {
  const sites = await startSites(3);
  const [first, ...others] = sites.voters;
  const restore = first!.copyVolume();
  await sites.writeKeys("a", 3);
  restore();
  for (const voter of others) voter.kill();
  first!.start();
  await sites.advance(8000);
  expect(sites.isDiverged).toBe(false);
  await sites.restartVoters();
  await sites.advance(1000);
  expect([sites.isDiverged, await sites.readsLinearizably()]).toEqual([false, true]);
  sites.setLink(false);
  await sites.runToCompletion(sites.leader!.members.remove(sites.standby.id!, INTERNAL_CONTEXT));
  await sites.advance(500);
  sites.setLink(true);
  for (const { id } of sites.voters) sites.network.reportRemoval(sites.standby.id!, id!);
  await sites.advance(1000);
  expect(sites.standby.isRemoved).toBe(true);
});

test.each([
  ["has a standby", false],
  ["has had a standby", true],
])("an etcd gets no entries from a cluster that %s", async (_, isRemoved) => {
  const sites = await startSites(1);
  if (isRemoved) {
    await sites.runToCompletion(sites.node().members.remove(sites.standby.id!, INTERNAL_CONTEXT));
    sites.members.pop()!.kill();
    await sites.advance(3000);
    await sites.restartVoters();
  }
  await sites.runToCompletion(sites.node().members.add(["http://m9:2380"], true, INTERNAL_CONTEXT));
  sites.network.etcdUrls.add("http://m9:2380");
  const joiner = sites.join("m9");
  await sites.advance(3000);
  expect(joiner.node!.lastEntry.index).toBe(0);
  sites.network.etcdUrls.clear();
  joiner.kill();
  joiner.start();
  await sites.advance(3000);
  expect(joiner.node!.lastEntry).toEqual(sites.node().lastEntry);
});
