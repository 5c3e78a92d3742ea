import { create, toBinary } from "@bufbuild/protobuf";
import { beforeEach, describe, expect, test, vi } from "vitest";
import type { Outcome } from "#/server/state/apply/outcome.ts";
import { DomainError } from "#/server/lib/base/domain-error.ts";
import { DamageError } from "#/server/lib/ports/damage-error.ts";
import { AppliedIndex } from "#/server/member/tasks/applied-index.ts";
import { ApplyQueue } from "#/server/member/tasks/apply-queue.ts";
import type { Proposals } from "#/server/member/tasks/proposals.ts";
import type { StoreFlusher } from "#/server/member/tasks/store/store-flusher.ts";
import type { StoreReader } from "#/server/member/tasks/store/store-reader.ts";
import { MemoryStore } from "#/test/support/storage/memory-store.ts";
import { memberJson } from "#/server/state/cluster/member-json.ts";
import { InternalRaftRequestSchema } from "#/server/lib/proto/gen/raft_internal_pb.js";
import { Compare_CompareTarget as CompareTarget } from "#/server/lib/proto/gen/rpc_pb.js";
import { encodeConfChange, encodeConfChangeV2 } from "#/server/lib/proto/raft-codec-confchange.ts";
import { ConfChangeType, EntryType, type Entry } from "#/server/lib/proto/raft-message.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";
import { bytes, TestMachine, type RequestInit } from "#/test/support/storage/test-machine.ts";

const confState = { voters: [1n], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };

/** A clock that advances on every read, and lets the test decide when the next event-loop iteration runs. */
class SlowClock extends ManualClock {
  msPerRead = 0;
  readonly pendingIterations: (() => void)[] = [];

  override monotonicMs(): number {
    this.nowMs += this.msPerRead;
    return this.nowMs;
  }

  override nextIteration(run: () => void): void {
    this.pendingIterations.push(run);
  }
}

/** Lets pending promise callbacks run. */
function settle(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

function entry(index: number, request?: RequestInit): Entry {
  const data = request && toBinary(InternalRaftRequestSchema, create(InternalRaftRequestSchema, request));
  return { type: EntryType.Normal, term: 2, index, data };
}

function put(index: number, value: string, id = 0n): Entry {
  return entry(index, { header: { ID: id }, put: { key: bytes("k"), value: bytes(value) } });
}

/** Returns a restarted state machine with one key, whose value is only in the store. */
function restartedWithAPut(): TestMachine {
  const beforeRestart = new TestMachine();
  beforeRestart.put("k", "stored");
  return beforeRestart.restarted({ valueCacheBytes: 0 });
}

describe("the apply queue", () => {
  let clock: SlowClock;
  let testMachine: TestMachine;
  let applied: AppliedIndex;
  let settled: [bigint, Outcome][];
  let events: string[];
  let failures: unknown[];
  let terms;
  let flusher: { isOverfull: boolean; flush: () => Promise<void>; onApplied: () => void };
  let pendingFetch: PromiseWithResolvers<undefined> | undefined;
  let failureCheck: PromiseWithResolvers<undefined> | undefined;
  let queue: ApplyQueue;

  beforeEach(() => {
    clock = new SlowClock();
    failures = [];
    start(new TestMachine());
  });

  function start(machine: TestMachine, appliedIndex = machine.machine.consistentIndex): void {
    testMachine = machine;
    applied = new AppliedIndex(appliedIndex);
    settled = [];
    events = [];
    terms = [];
    pendingFetch = undefined;
    failureCheck = undefined;
    flusher = {
      isOverfull: false,
      flush: async () => {
        events.push("flushed");
        flusher.isOverfull = false;
      },
      onApplied: vi.fn(),
    };
    queue = new ApplyQueue({
      clock,
      applied,
      logger: { error: () => undefined },
      replica: { machine: machine.machine, store: new MemoryStore(), storeFolder: "", confState },
      proposals: {
        hasWaiter: (id: bigint) => id === 7n,
        onTermApplied: (term) => terms.push([term, applied.value]),
        settle: (id: bigint, outcome: Outcome) => settled.push([id, outcome]),
      } as unknown as Proposals<Outcome>,
      reader: {
        fetch: async (revisions: Parameters<StoreReader["fetch"]>[0]) => {
          events.push(`fetch ${String(revisions.length)}`);
          await pendingFetch?.promise;
          return revisions.map((revision) => machine.fetch(revision));
        },
      } as unknown as StoreReader,
      flusher: flusher as unknown as StoreFlusher,
      onConfOutcome: (outcome, change) => {
        events.push(`conf change at ${String(outcome.index)}, revision ${String(revision())}`);
        expect(change).toMatchObject({ nodeId: 2n });
      },
      onApplyEvents: (facts) => events.push(...facts.map((fact) => fact.kind)),
      onBatchApplied: () => events.push("batch"),
      onEntryFailed: async (index, cause) => {
        events.push(`failed at ${String(index)}: ${(cause as Error).message}`);
        await failureCheck?.promise;
      },
      onFailure: (error) => failures.push(error),
    });
  }

  const revision = (): number => testMachine.machine.mvcc.currentRevision;

  test("applies entries that need no store read immediately, and notifies waiting proposals and the batch's sender", () => {
    queue.push({ entries: [entry(1), put(2, "a"), put(3, "b", 7n)], done: () => events.push("done") });
    expect(revision()).toBe(3);
    expect(applied.value).toBe(3);
    expect(settled.map(([id, outcome]) => [id, outcome.index])).toEqual([[7n, 3]]);
    expect(events).toEqual(["done", "batch"]);
    expect(flusher.onApplied).toHaveBeenCalledTimes(1);
  });

  test("fetches the value that a compare needs before it applies any later entry", async () => {
    start(restartedWithAPut());
    pendingFetch = Promise.withResolvers();
    const compare = {
      key: bytes("k"),
      target: CompareTarget.VALUE,
      targetUnion: { case: "value" as const, value: bytes("stored") },
    };
    const success = [{ request: { case: "requestPut" as const, value: { key: bytes("won"), value: bytes("1") } } }];
    queue.push({ entries: [entry(2, { header: { ID: 7n }, txn: { compare: [compare], success } })], done: () => {} });
    queue.push({ entries: [put(3, "later")], done: () => {} });
    await settle();
    expect(events).toEqual(["fetch 1"]);
    expect([revision(), applied.value]).toEqual([2, 1]);
    pendingFetch.resolve(undefined);
    await settle();
    expect([revision(), applied.value]).toEqual([4, 3]);
    expect(testMachine.range({ key: bytes("won") }).count).toBe(1n);
  });

  test("fetches the compared values of later entries at the same time, and each compare sees the latest write", async () => {
    const beforeRestart = new TestMachine();
    const keys = ["a", "b", "c", "d"];
    for (const key of keys) beforeRestart.put(key, "old");
    start(beforeRestart.restarted());
    pendingFetch = Promise.withResolvers();
    const swaps = [...keys, "b"].map(bytes).map((key, at) => {
      const compare = [
        { key, target: CompareTarget.VALUE, targetUnion: { case: "value" as const, value: bytes("old") } },
      ];
      const success = [{ request: { case: "requestPut" as const, value: { key, value: bytes("new") } } }];
      return entry(5 + at, { header: { ID: 7n }, txn: { compare, success } });
    });
    queue.push({ entries: swaps, done: () => {} });
    expect(events).toEqual(["fetch 1", "fetch 4"]);
    pendingFetch.resolve(undefined);
    await settle();
    expect(events).toEqual(["fetch 1", "fetch 4", "batch"]);
    expect(settled.map(([, { changes }]) => changes.length)).toEqual([1, 1, 1, 1, 0]);
  });

  test("waits at an entry that fails to apply, and skips it once the cluster agrees", async () => {
    failureCheck = Promise.withResolvers();
    const broken: Entry = { ...entry(2), data: Uint8Array.of(0xff) };
    queue.push({ entries: [put(1, "a"), broken, put(3, "c")], done: () => events.push("done") });
    await settle();
    expect(events).toHaveLength(1);
    expect(events[0]).toContain("failed at 2: ");
    expect([revision(), applied.value, testMachine.machine.consistentIndex]).toEqual([2, 1, 1]);
    failureCheck.resolve(undefined);
    await settle();
    expect([revision(), applied.value]).toEqual([3, 3]);
    expect(testMachine.machine.failedEntries.list).toEqual([2]);
    expect(testMachine.restarted().machine.failedEntries.list).toEqual([2]);
    expect(failures).toEqual([]);
  });

  test("can be stopped while it waits at a failed entry, which is left for the next start", async () => {
    failureCheck = Promise.withResolvers();
    queue.push({ entries: [{ ...entry(1), data: Uint8Array.of(0xff) }], done: () => {} });
    const idle = queue.pauseWhenIdle();
    failureCheck.reject(new DomainError("stopped"));
    await idle;
    expect([testMachine.machine.consistentIndex, failures]).toEqual([0, []]);
  });

  test("skips entries that were already applied", () => {
    queue.push({ entries: [put(1, "a"), put(2, "b")], done: () => {} });
    queue.push({ entries: [put(2, "b"), put(3, "c")], done: () => {} });
    expect(revision()).toBe(4);
    expect(applied.value).toBe(3);
  });

  test("skips entries that the store already includes, even if Raft delivers them for the first time", () => {
    start(restartedWithAPut());
    applied = new AppliedIndex(0);
    const { machine } = testMachine;
    const secondQueue = new ApplyQueue({
      clock,
      applied,
      logger: { error: () => undefined },
      replica: { machine, store: new MemoryStore(), storeFolder: "", confState },
      proposals: { hasWaiter: () => false, onTermApplied: () => {} } as unknown as Proposals<Outcome>,
      reader: {} as StoreReader,
      flusher: flusher as unknown as StoreFlusher,
      onConfOutcome: () => {},
      onApplyEvents: () => {},
      onBatchApplied: () => {},
      onEntryFailed: () => Promise.resolve(),
      onFailure: (error) => failures.push(error),
    });
    secondQueue.push({ entries: [put(1, "again"), put(2, "new")], done: () => {} });
    expect(revision()).toBe(3);
    expect(applied.value).toBe(2);
  });

  test("reports a configuration change to Raft once, before it applies the next entry", () => {
    const context = memberJson({
      id: 2n,
      name: "",
      peerUrls: ["http://2:2380"],
      clientUrls: [],
      isLearner: false,
      replaces: undefined,
    });
    const change = { id: 0n, type: ConfChangeType.AddNode, nodeId: 2n, context: bytes(context) };
    const conf: Entry = { type: EntryType.ConfChange, term: 2, index: 1, data: encodeConfChange(change) };
    queue.push({ entries: [conf, put(2, "after")], done: () => {} });
    queue.push({ entries: [conf], done: () => {} });
    expect(events).toEqual(["conf change at 1, revision 1", "batch", "batch"]);
    expect(revision()).toBe(2);
  });

  test("skips a configuration change that a snapshot from etcd already includes", () => {
    start(restartedWithAPut(), 0);
    const change = { id: 0n, type: ConfChangeType.RemoveNode, nodeId: 2n, context: undefined };
    const conf: Entry = { type: EntryType.ConfChange, term: 2, index: 1, data: encodeConfChange(change) };
    queue.push({ entries: [conf, put(2, "after")], done: () => {} });
    expect([events, failures, applied.value]).toEqual([["batch"], [], 2]);
  });

  test("yields to the event loop during a long batch, and resumes where it stopped", async () => {
    clock.msPerRead = 5;
    const entries = Array.from({ length: 40 }, (_, i) => put(i + 1, String(i)));
    queue.push({ entries, done: () => events.push("done") });
    const appliedIndexes = [applied.value];
    for (
      let runIteration = clock.pendingIterations.shift();
      runIteration;
      runIteration = clock.pendingIterations.shift()
    ) {
      runIteration();
      await settle();
      appliedIndexes.push(applied.value);
    }
    expect(appliedIndexes).toEqual([16, 32, 40]);
    expect(events).toEqual(["done", "batch"]);
  });

  test("waits for a flush when too much data is unwritten", async () => {
    flusher.isOverfull = true;
    const entries = Array.from({ length: 20 }, (_, i) => put(i + 1, String(i)));
    queue.push({ entries, done: () => events.push("done") });
    expect(applied.value).toBe(1);
    await settle();
    expect(events).toEqual(["flushed", "done", "batch"]);
  });

  test("finishes queued entries before it pauses, and applies nothing more until it resumes", async () => {
    start(restartedWithAPut());
    pendingFetch = Promise.withResolvers();
    const txn = {
      compare: [
        { key: bytes("k"), target: CompareTarget.VALUE, targetUnion: { case: "value" as const, value: bytes("") } },
      ],
    };
    queue.push({ entries: [entry(2, { txn })], done: () => events.push("first") });
    let isPaused = false;
    const paused = queue.pauseWhenIdle().then(() => {
      isPaused = true;
    });
    await settle();
    expect(isPaused).toBe(false);
    pendingFetch.resolve(undefined);
    await paused;
    expect(events).toEqual(["fetch 1", "first", "batch"]);
    queue.push({ entries: [put(3, "later")], done: () => {} });
    await settle();
    expect(applied.value).toBe(2);
    queue.resume();
    expect(applied.value).toBe(3);
  });

  test("fails fatally at an entry that only this member cannot decode, and applies nothing after it", async () => {
    failureCheck = Promise.withResolvers();
    failureCheck.reject(new Error("the others have applied it"));
    const broken: Entry = { type: EntryType.Normal, term: 2, index: 1, data: Uint8Array.of(0xff) };
    queue.push({ entries: [broken, put(2, "after")], done: () => events.push("done") });
    await settle();
    expect(failures).toMatchObject([{ message: "the others have applied it" }]);
    expect([revision(), applied.value, testMachine.machine.consistentIndex]).toEqual([1, 0, 0]);
    expect(events).not.toContain("done");
  });

  test.each([
    ["within one slice", 0],
    ["over several slices", 10],
  ])("notifies many watchers %s, before it responds or applies the next entry", async (_, msPerRead) => {
    const watcherCount = 12_000;
    const seen = [];
    const deliver = (_events, at) => seen.push(`revision ${at} after ${settled.length} responses`);
    const target = { key: bytes("k"), rangeEnd: bytes(""), minRevision: 0 };
    for (let n = 0; n < watcherCount; n++) testMachine.machine.watchHub.add({ ...target, deliver });
    clock.msPerRead = msPerRead;
    queue.push({ entries: [put(1, "a", 7n), put(2, "b", 7n)], done: () => {} });
    await settle();
    expect(seen.length < watcherCount).toBe(msPerRead > 0);
    while (clock.pendingIterations.length > 0) {
      clock.pendingIterations.shift()();
      await settle();
    }
    expect([...new Set(seen)]).toEqual(["revision 2 after 0 responses", "revision 3 after 1 responses"]);
    expect([seen.length, settled.length, applied.value]).toEqual([2 * watcherCount, 2, 2]);
  });

  test("reports a term once, right after its first entry", () => {
    queue.push({ entries: [2, 2, 4, 4].map((term, at) => ({ ...entry(at + 1), term })), done: () => {} });
    expect(terms).toEqual([
      [2, 1],
      [4, 3],
    ]);
  });

  test("applies no joint change before its commit is synced", async () => {
    const data = encodeConfChangeV2({ changes: [], transition: 0, context: undefined });
    const entries = [entry(1), { ...entry(2), type: EntryType.ConfChangeV2, data }];
    queue.push({ entries, commitSynced: new Promise(() => undefined), done: () => {} });
    await settle();
    expect([applied.value, events, failures]).toEqual([1, [], []]);
  });

  test("lets pending messages leave before it decodes a large entry", async () => {
    queue.push({ entries: [put(1, "v".repeat(65_000)), put(2, "v".repeat(66_000))], done: () => {} });
    await settle();
    expect(applied.value).toBe(1);
    clock.pendingIterations.shift()();
    await settle();
    expect(applied.value).toBe(2);
  });

  const DAMAGE = new DamageError("read", { file: "000001.val", reason: "corrupt" });

  /** Entry 2 needs a record whose read fails. */
  async function failAtRecord(error, members) {
    start(restartedWithAPut());
    Object.defineProperty(testMachine.machine.membership, "members", {
      value: Array.from({ length: members }, () => ({})),
    });
    pendingFetch = Promise.withResolvers();
    queue.push({ entries: [entry(2, { put: { key: bytes("k"), ignoreValue: true } })], done: () => {} });
    pendingFetch.reject(error);
    await settle();
  }

  test.each([
    ["a sole member's unreadable record", DAMAGE, 1],
    ["any other failure of a read", new Error("bug"), 2],
  ])("fails fatally at %s", async (_, error, members) => {
    await failAtRecord(error, members);
    expect([failures, queue.blockedAt, applied.value]).toEqual([[error], undefined, 1]);
  });

  test.each([
    ["a peer has it", () => undefined, 2],
    ["the queue is paused for a snapshot", () => void queue.pauseWhenIdle(), 1],
  ])("waits for an unreadable record until %s", async (_, event, index) => {
    await failAtRecord(DAMAGE, 2);
    expect([queue.blockedAt, applied.value]).toEqual([2, 1]);
    pendingFetch = undefined;
    event();
    clock.advance(500);
    await settle();
    expect([failures, queue.blockedAt, applied.value]).toEqual([[], undefined, index]);
  });
});
