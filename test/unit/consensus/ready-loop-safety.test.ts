import { expect, test } from "vitest";
import { seededRandom } from "../../../server/base/prng.ts";
import { makeRaft } from "../../../server/consensus/make-raft.ts";
import { ReadyLoop } from "../../../server/consensus/ready-loop.ts";
import { EntryType, MessageType, type Message } from "../../../server/proto/raft-message.ts";
import { makeMessage, type MessageFields } from "../../../server/raft/make-message.ts";
import { MemoryStorage } from "../../../server/raft/memory-storage.ts";
import { Proposals, type RequestContext } from "../../../server/replica/proposals.ts";
import type { WalAppend } from "../../../server/wal/wal.ts";
import { TestLeadership } from "../../support/members/test-leadership.ts";
import { ManualClock } from "../../support/time/manual-clock.ts";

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
      onCommitted: ({ entries }) => void applied.push(...entries.map(({ index }) => index)),
      onReadState: () => undefined,
      installSnapshot: () => Promise.resolve(),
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
