import { expect, test } from "vitest";
import { seededRandom } from "#/server/lib/base/prng.ts";
import { makeRaft } from "#/server/consensus/driver/make-raft.ts";
import { ReadyLoop } from "#/server/consensus/driver/ready-loop.ts";
import { EntryType, MessageType, type Message } from "#/server/lib/proto/raft-message.ts";
import { makeMessage, type MessageFields } from "#/server/consensus/raft/make-message.ts";
import { MemoryStorage } from "#/server/consensus/raft/memory-storage.ts";
import { Proposals, type RequestContext } from "#/server/member/tasks/proposals.ts";
import type { WalAppend } from "#/server/storage/wal/wal.ts";
import { TestLeadership } from "#/test/support/members/test-leadership.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";

const { App, AppResp, Heartbeat, Prop, Vote, VoteResp } = MessageType;
const confState = { voters: [1n, 2n, 3n], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };

const settle = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

/** Member 1 of three, with the real Raft and proposal queue. The test plays its peers, and completes its writes. */
function setUp() {
  const clock = new ManualClock();
  const log = new MemoryStorage();
  const start = { selfId: 1n, electionTicks: 10, preVote: false, appliesBeforeSync: true, random: seededRandom(1) };
  const raft = makeRaft({ ...start, recovered: { confState, appliedIndex: 0 } } as never, log, {} as never);
  const leadership = new TestLeadership();
  const proposals = new Proposals<void>({
    clock,
    nextId: () => 1n,
    maxRequestBytes: 100,
    timeoutMs: 1000,
    applyLag: () => 0,
    onQueued: () => undefined,
    onAbandoned: () => undefined,
    timeoutFault: () => "timeout",
  });
  const writes: (WalAppend & { readonly complete: () => void })[] = [];
  const sent: Message[] = [];
  const applied: number[] = [];
  const [batches, installs] = [[], []];
  const loop = new ReadyLoop({
    selfId: 1n,
    clock,
    raft,
    log,
    leadership,
    wal: {
      append: (append: WalAppend) => new Promise<void>((complete) => writes.push({ ...append, complete })),
    } as never,
    network: { send: (messages: readonly Message[]) => sent.push(...messages), canSendNow: () => true } as never,
    client: {
      proposals,
      onCommitted: (batch) => {
        batches.push(batch);
        applied.push(...batch.entries.map(({ index }) => index));
      },
      onReadState: () => undefined,
      snapshots: {
        installSnapshot: (snapshot, onReplaced) =>
          new Promise((complete) => installs.push({ snapshot, onReplaced, complete })),
      },
    },
    onApplied: () => undefined,
    onSendSnapshot: () => undefined,
    onFailure: (error) => {
      throw error;
    },
  });
  const receive = (fields: Omit<MessageFields, "to">): void => {
    raft.step(makeMessage({ ...fields, to: 1n }));
    loop.runNow();
  };
  return {
    raft,
    loop,
    leadership,
    proposals,
    writes,
    applied,
    batches,
    installs,
    receive,
    sentOf: (type: MessageType) => sent.filter((message) => message.type === type),
    /** Receives an entry from member 2, the leader of term 1. */
    receiveEntry: (index: number, commit = 0) => {
      const entries = [{ type: EntryType.Normal, index, term: 1, data: undefined }];
      receive({ type: App, from: 2n, term: 1, index: index - 1, logTerm: index > 1 ? 1 : 0, entries, commit });
    },
    propose: (context?: RequestContext) =>
      void proposals.propose(() => Uint8Array.of(1), context).catch(() => undefined),
    complete: async (position: number) => {
      writes[position]!.complete();
      await settle();
      loop.runNow();
    },
  };
}

test("a vote is synced even if its term is already on disk", () => {
  const { receive, writes } = setUp();
  receive({ type: AppResp, from: 2n, term: 2 });
  receive({ type: Vote, from: 3n, term: 2 });
  expect(writes).toMatchObject([
    { hardState: { term: 2, vote: 0n }, sync: true },
    { hardState: { term: 2, vote: 3n }, sync: true },
  ]);
});

test("the completion of one write does not acknowledge the next", async () => {
  const { receiveEntry, complete, sentOf } = setUp();
  receiveEntry(1);
  receiveEntry(2);
  await complete(0);
  expect(sentOf(AppResp)).toMatchObject([{ index: 1 }]);
  await complete(1);
  expect(sentOf(AppResp)).toMatchObject([{ index: 1 }, { index: 2 }]);
});

test("after an entry is applied before its sync, syncCommitted waits for that sync", async () => {
  const { loop, receiveEntry, complete, applied } = setUp();
  receiveEntry(1, 1);
  let isSynced = false;
  void Promise.resolve(loop.syncCommitted()).then(() => (isSynced = true));
  await settle();
  expect([applied, isSynced]).toEqual([[1], false]);
  await complete(0);
  expect(isSynced).toBe(true);
});

test("a proposal carries the term of its submission, and only a later term repeats it", () => {
  const { loop, proposals, receive, propose, sentOf } = setUp();
  receive({ type: Heartbeat, from: 2n, term: 1 });
  propose();
  // The same member leads a new term, which this member has not written yet.
  receive({ type: Heartbeat, from: 2n, term: 2 });
  proposals.onTermApplied(2);
  loop.runNow();
  expect(sentOf(Prop)).toMatchObject([{ term: 2 }]);
  proposals.onTermApplied(3);
  receive({ type: Heartbeat, from: 2n, term: 3 });
  expect(sentOf(Prop)).toMatchObject([{ term: 2 }, { term: 3 }]);
});

test("a leader's queued work is not forwarded to a successor that it hears of in the same iteration", async () => {
  const { raft, loop, leadership, receive, complete, propose, sentOf } = setUp();
  raft.campaign();
  loop.runNow();
  await complete(0);
  receive({ type: VoteResp, from: 2n, term: 1 });
  const { context } = leadership;
  expect(context.isCancelled).toBe(false);
  propose(context);
  receive({ type: Heartbeat, from: 2n, term: 2 });
  expect(sentOf(Prop)).toEqual([]);
});

test.each([
  ["a joint change", EntryType.ConfChangeV2, true],
  ["a simple change", EntryType.ConfChange, false],
  ["a request", EntryType.Normal, false],
])("only the commit of a joint change gets a sync, for which applying waits: %s", async (_, type, isSynced) => {
  const { receive, complete, writes, batches } = setUp();
  receive({ type: App, from: 2n, term: 1, entries: [{ type, index: 1, term: 1, data: undefined }] });
  await complete(0);
  receive({ type: Heartbeat, from: 2n, term: 1, commit: 1 });
  const syncs = writes.slice(1).filter(({ sync }) => sync);
  const state = () => Promise.race([batches[0].commitSynced, settle().then(() => "waiting")]);
  expect([syncs.length, await state()]).toEqual(isSynced ? [1, "waiting"] : [0, undefined]);
  for (const write of syncs) write.complete();
  expect(await state()).toBeUndefined();
});

test("a snapshot within the log is installed after a sync, and a stop waits for the installation", async () => {
  const { loop, writes, complete, installs } = setUp();
  const snapshot = { data: undefined, metadata: { index: 0, term: 0, confState: { ...confState, learners: [4n] } } };
  const finished = [];
  void loop.installWithinLog(snapshot).then(() => finished.push("installation"));
  void loop.stop().then(() => finished.push("stop"));
  await settle();
  expect([writes, installs]).toMatchObject([[{ sync: true }], []]);
  await complete(0);
  expect([installs, finished]).toMatchObject([[{ snapshot }], []]);
  installs[0].complete();
  await settle();
  expect(finished).toEqual(["installation", "stop"]);
});

test("Raft takes the configuration of a snapshot within the log when the state is replaced", async () => {
  const { raft, loop, complete, installs } = setUp();
  void loop.installWithinLog({ metadata: { confState: { ...confState, learners: [4n] } } });
  await complete(0);
  expect([...raft.status().configuration.learners]).toEqual([]);
  installs[0].onReplaced();
  expect([...raft.status().configuration.learners]).toEqual([4n]);
});

test("a loop that has stopped installs no snapshot, and acknowledges no applied entry", async () => {
  const { raft, loop, receiveEntry, complete, writes, batches } = setUp();
  receiveEntry(1, 1);
  await complete(0);
  await loop.stop();
  await loop.installWithinLog({});
  batches[0].done();
  expect([writes.length, raft.applied]).toEqual([1, 0]);
});

test("syncCommitted has nothing to wait for once the applied entries are synced", async () => {
  const { loop, receiveEntry, complete } = setUp();
  receiveEntry(1, 1);
  await complete(0);
  receiveEntry(2, 1);
  expect(loop.syncCommitted()).toBeUndefined();
});
