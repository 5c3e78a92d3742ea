import { create } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { writeAs } from "#/server/api/services/write.ts";
import { seededRandom } from "#/server/lib/base/prng.ts";
import { WatchRequestSchema } from "#/server/lib/proto/gen/rpc_pb.js";
import { INTERNAL_CONTEXT } from "#/server/member/tasks/proposals.ts";
import { courseSeeds, searchSize } from "#/test/support/harness/test-seed.ts";
import { bytes, TestMachine, text } from "#/test/support/storage/test-machine.ts";
import { SmallCluster } from "./small-cluster.ts";
import { openStream } from "./stream-client.ts";

const KEYS = 12;
const ALL = { key: bytes("k"), rangeEnd: bytes("l") };
/** A piece has about three changes, and a watcher reads a revision of more than six from the store. */
const CONFIG = { pieceBytes: 2500, revisionBytes: 2500 };

const op = (kind, value) => ({ request: { case: `request${kind}`, value } });
const eachKey = (fields) => Array.from({ length: KEYS }, (_, n) => op("Put", { key: bytes(`k${n}`), ...fields(n) }));
/** Every kind of entry that is written in pieces. Each but a grant makes one revision. */
const round = (ID) => [
  { leaseGrant: { ID, TTL: 3600n } },
  { txn: { success: eachKey((n) => ({ value: bytes(`${ID}`.padEnd(30 * n, "v")) })) } },
  { txn: { success: eachKey(() => ({ ignoreValue: true, lease: ID })) } },
  { deleteRange: { key: bytes("k"), rangeEnd: bytes("k3") } },
  { leaseRevoke: { ID } },
];
const COMMANDS = [...round(1n), ...round(2n), ...round(3n).slice(0, 3)];

const describeEvent = ({ type, kv, prevKv }) =>
  `${type} ${text(kv.key)}@${kv.modRevision} ${kv.value.length} ${prevKv?.modRevision}`;

/** Returns the data of a member that writes no pieces, and the events of each revision. */
function reference() {
  const member = new TestMachine();
  const revisions = COMMANDS.map((command) => {
    const before = new Map(member.range(ALL).kvs.map((kv) => [text(kv.key), kv]));
    const { changes, revision } = member.apply(command);
    return changes.map(({ name, key, value, version }) =>
      describeEvent({
        type: Number(version.isTombstone),
        kv: { key, value, modRevision: revision },
        prevKv: before.get(name),
      }),
    );
  });
  return { member, revisions: revisions.filter(({ length }) => length > 0) };
}

/** Follows all keys on one member as a client does. It resumes after the last whole revision, and drops a part of one. */
function follow(member, fragment) {
  const revisions = [];
  let process;
  const resume = () => {
    if (!member.node || member.process === process) return;
    ({ process } = member);
    let events = [];
    const stream = openStream(member, "Watch", (response) => {
      expect(response.canceled).toBe(false);
      events.push(...response.events);
      if (response.fragment) return;
      for (const ofRevision of Map.groupBy(events, ({ kv }) => kv.modRevision).values())
        revisions.push(ofRevision.map(describeEvent));
      events = [];
    });
    const value = { ...ALL, prevKv: true, fragment, startRevision: BigInt(revisions.length + 2) };
    stream.send(create(WatchRequestSchema, { requestUnion: { case: "createRequest", value } }));
  };
  return { revisions, resume };
}

/** Runs the commands while the followers crash within their pieces. Returns the number of those crashes. */
async function runSeed(seed, expected) {
  const random = seededRandom(seed);
  const circumstances = seed % 2 === 0 ? { snapshotCount: 2, snapshotCatchUpEntries: 0 } : {};
  const cluster = new SmallCluster(3, random, CONFIG, circumstances);
  await cluster.start();
  const clients = cluster.members.flatMap((member) => [follow(member, true), follow(member, false)]);
  const leader = cluster.members.find(({ node }) => node.selfId === node.raftStatus.leader);
  const victim = cluster.members.find((member) => member !== leader);
  let crashes = 0;
  const step = (mayCrash) => {
    for (const { resume } of clients) resume();
    if (!victim.isAlive && random.below(40) === 0) victim.start();
    if (!mayCrash || !victim.node?.machine.mvcc.hasUnfinishedRevision || random.below(6) > 0) return;
    crashes++;
    victim[random.below(2) === 0 ? "kill" : "cutPower"]();
  };
  for (const command of COMMANDS) {
    let isDone = false;
    const write = writeAs(leader.node, undefined, INTERNAL_CONTEXT, command).finally(() => (isDone = true));
    await cluster.advanceUntil(() => step(true) ?? isDone);
    await write;
  }
  await cluster.advanceUntil(
    () => step(false) ?? clients.every(({ revisions }) => revisions.length >= expected.revisions.length),
  );
  for (const { revisions } of clients) expect(revisions).toEqual(expected.revisions);
  for (const { node } of cluster.members) {
    const { hash } = await cluster.runToCompletion(node.state.hashing.hashKv(0));
    expect([hash, node.machine.lessor.keyCountOf(3n)]).toEqual([expected.member.hashKv().hash, KEYS]);
  }
  return crashes;
}

test("members that crash within the pieces of an entry end with the same data, and watchers get each revision whole", async () => {
  const expected = reference();
  let crashes = 0;
  const seeds = courseSeeds(searchSize(20));
  for (const seed of seeds) crashes += await runSeed(seed, expected);
  expect(crashes).toBeGreaterThan(seeds.length);
});

test("a snapshot and a hash that begin between two pieces hold none of them", async () => {
  const cluster = new SmallCluster(1, seededRandom(1), CONFIG);
  await cluster.start();
  const node = cluster.node();
  for (const command of COMMANDS.slice(0, 2)) await cluster.write(command);
  const { hashing, snapshots, flusher } = node.state;
  const save = async () => {
    const snapshot = await snapshots.take();
    const chunks = await Array.fromAsync(snapshot.read(), (chunk) => Buffer.from(chunk));
    await snapshot.release();
    return Buffer.concat(chunks);
  };
  const before = await cluster.runToCompletion(Promise.all([save(), hashing.hash()]));
  const write = writeAs(node, undefined, INTERNAL_CONTEXT, COMMANDS[2]);
  await cluster.advanceUntil(() => node.machine.mvcc.hasUnfinishedRevision && !node.machine.buffer.hasActiveRecords);
  const revision = flusher.flushedRevision;
  const during = await cluster.runToCompletion(Promise.all([save(), hashing.hash()]));
  await cluster.runToCompletion(write);
  expect([revision, during[0].equals(before[0]), during[1]]).toEqual([2, true, before[1]]);
});

test("a compaction right after a pieced entry takes no previous value from a watcher that keeps up", async () => {
  const cluster = new SmallCluster(1, seededRandom(1), CONFIG);
  await cluster.start();
  const clients = [true, false].map((fragment) => follow(cluster.members[0], fragment));
  for (const command of COMMANDS.slice(0, 2)) await cluster.write(command);
  await cluster.advanceUntil(() => clients.every(({ resume, revisions }) => resume() ?? revisions.length === 1));
  await cluster.advance(500);
  const writes = [COMMANDS[2], { compaction: { revision: 3n } }].map((command) =>
    writeAs(cluster.node(), undefined, INTERNAL_CONTEXT, command),
  );
  await cluster.runToCompletion(Promise.all(writes));
  await cluster.advance(5000);
  for (const { revisions } of clients) expect(revisions).toEqual(reference().revisions.slice(0, 2));
  expect(cluster.node().machine.mvcc.compactionJobs).toEqual([]);
});
