import { beforeEach, describe, expect, test } from "vitest";
import { ReadyLoop } from "#/server/consensus/driver/ready-loop.ts";
import { DiskError } from "#/server/lib/ports/disk-error.ts";
import type { ApplyBatch } from "#/server/lib/ports/log.ts";
import type { Network } from "#/server/lib/ports/network.ts";
import { MessageType, type Entry, type Message } from "#/server/lib/proto/raft-message.ts";
import { LOCAL_APPEND_TARGET, LOCAL_APPLY_TARGET } from "#/server/consensus/raft/local-target.ts";
import { makeMessage } from "#/server/consensus/raft/make-message.ts";
import { MemoryStorage } from "#/server/consensus/raft/memory-storage.ts";
import type { RawNode } from "#/server/consensus/raft/raw-node.ts";
import type { Ready } from "#/server/consensus/raft/ready.ts";
import type { Wal, WalAppend } from "#/server/storage/wal/wal.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";

const SELF = 1n;
const OTHER = 2n;
const NO_READY: Ready = {
  softState: undefined,
  hardState: undefined,
  readStates: [],
  entries: [],
  snapshot: undefined,
  committedEntries: [],
  messages: [],
  mustSync: false,
};
const confState = { voters: [SELF, OTHER], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };

function message(fields: Partial<Message>): Message {
  return makeMessage({ type: MessageType.Heartbeat, to: OTHER, from: SELF, ...fields });
}

function entry(index: number): Entry {
  return { type: 0, term: 1, index, data: new Uint8Array() };
}

/** Creates Raft's request to write entries. Its responses may be sent only after the write. */
function append(fields: Partial<Message>): Message {
  return message({ type: MessageType.StorageAppend, to: LOCAL_APPEND_TARGET, ...fields });
}

function settle(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

/** A clock that lets the test decide when an event-loop iteration ends. */
class IterationClock extends ManualClock {
  #next: (() => void)[] = [];

  override nextIteration(run: () => void): void {
    this.#next.push(run);
  }

  get scheduled(): number {
    return this.#next.length;
  }

  endIteration(): void {
    for (const run of this.#next.splice(0)) run();
  }
}

describe("ReadyLoop", () => {
  let clock: IterationClock;
  let readies: Ready[];
  let stepped: Message[];
  let proposed: (readonly Uint8Array[])[];
  let sent: Message[][];
  let writes: { readonly append: WalAppend; readonly done: PromiseWithResolvers<void> }[];
  let batches: ApplyBatch[];
  let events: string[];
  let failures: unknown[];
  let queue: Uint8Array[];
  let leader: bigint;
  let isDropping: boolean;
  let canSend: boolean;
  let isCurrent: boolean;
  let snapshotInstall: PromiseWithResolvers<void>;
  let log: MemoryStorage;
  let loop: ReadyLoop;

  beforeEach(() => {
    clock = new IterationClock();
    [readies, stepped, proposed, sent, writes, batches, events, failures, queue] = [[], [], [], [], [], [], [], [], []];
    leader = SELF;
    isDropping = false;
    canSend = true;
    isCurrent = true;
    snapshotInstall = Promise.withResolvers();
    log = new MemoryStorage();
    loop = new ReadyLoop({
      selfId: SELF,
      clock,
      log,
      raft: {
        basicStatus: () => ({ leader }),
        hasReady: () => readies.length > 0,
        ready: () => readies.shift(),
        step: (response: Message) => stepped.push(response),
        propose: (batch: readonly Uint8Array[]) => {
          proposed.push(batch);
          return isDropping ? "dropped" : "accepted";
        },
      } as unknown as RawNode,
      wal: {
        append: (walAppend: WalAppend) => {
          const done = Promise.withResolvers<void>();
          writes.push({ append: walAppend, done });
          return done.promise;
        },
      } as unknown as Wal,
      network: {
        send: (messages: readonly Message[]) => sent.push([...messages]),
        canSendNow: () => canSend,
      } as unknown as Network,
      client: {
        onReadState: (_, index) => events.push(`read at ${String(index)}`),
        proposals: {
          get hasQueued() {
            return queue.length > 0;
          },
          nextBatch: () => ({
            data: [...queue],
            settle: (result) => {
              if (result === "accepted") queue = [];
            },
          }),
        },
        onCommitted: (batch) => void batches.push(batch),
        snapshots: {
          installSnapshot: ({ metadata }) => {
            events.push(`install ${String(metadata.index)}`);
            return snapshotInstall.promise;
          },
        },
      },
      onApplied: () => undefined,
      leadership: {
        get leader() {
          return leader;
        },
        update: (id, isLeader) => events.push(`leader ${String(id)} ${String(isLeader)}`),
        confirmation: {
          get isOverdue() {
            return !isCurrent;
          },
          onReadState: () => false,
        },
      },
      onSendSnapshot: ({ to }) => events.push(`snapshot to ${String(to)}`),
      onFailure: (error) => failures.push(error),
    });
  });

  /** Queues output from Raft, schedules the loop, and ends the event-loop iteration. */
  function runIteration(...outputs: Partial<Ready>[]): void {
    readies.push(...outputs.map((output) => ({ ...NO_READY, ...output })));
    loop.schedule();
    clock.endIteration();
  }

  test("runs once at the end of the iteration, however often it is scheduled", () => {
    queue.push(Uint8Array.of(1), Uint8Array.of(2));
    loop.schedule();
    loop.schedule();
    expect(clock.scheduled).toBe(1);
    expect(proposed).toEqual([]);
    clock.endIteration();
    expect(proposed).toEqual([[Uint8Array.of(1), Uint8Array.of(2)]]);
  });

  test("sends immediately on runNow, unless it has stopped", async () => {
    readies.push({ ...NO_READY, messages: [message({})] });
    loop.runNow();
    expect(sent).toEqual([[message({})]]);
    await loop.stop();
    readies.push({ ...NO_READY, messages: [message({})] });
    loop.runNow();
    expect(sent).toHaveLength(1);
  });

  test("keeps proposals queued while there is no leader, or if Raft drops them", () => {
    queue.push(Uint8Array.of(1));
    leader = 0n;
    runIteration();
    expect(proposed).toEqual([]);
    leader = SELF;
    isDropping = true;
    runIteration();
    expect([proposed.length, queue.length]).toEqual([1, 1]);
  });

  test("keeps proposals queued while the connection to the leader is blocked, and retries automatically", () => {
    queue.push(Uint8Array.of(1));
    leader = OTHER;
    canSend = false;
    runIteration();
    expect(proposed).toEqual([]);
    canSend = true;
    clock.advance(10);
    clock.endIteration();
    expect(proposed).toEqual([[Uint8Array.of(1)]]);
  });

  test("sends ordinary messages immediately, but acknowledges a write only after it completes", async () => {
    const acknowledgment = message({ type: MessageType.AppResp, index: 5 });
    const localResponse = message({ type: MessageType.StorageAppendResp, to: SELF });
    const heartbeat = message({ term: 1 });
    runIteration({
      messages: [append({ entries: [entry(1)], term: 1, responses: [acknowledgment, localResponse] }), heartbeat],
    });
    expect(sent).toEqual([[heartbeat]]);
    expect(writes[0]?.append).toMatchObject({ sync: true, hardState: { term: 1, vote: 0n, commit: 0 } });
    expect(log.lastIndex()).toBe(0);
    writes[0]?.done.resolve();
    await settle();
    expect(stepped).toEqual([localResponse]);
    expect(log.lastIndex()).toBe(1);
    // The local response may cause Raft to produce more output.
    expect(clock.scheduled).toBe(1);
    clock.endIteration();
    expect(sent).toEqual([[heartbeat], [acknowledgment]]);
  });

  /** Completes a write, and returns whether an acknowledgment was sent for it. */
  async function sendsAcknowledgment(fields: Partial<Message>, response: Partial<Message>): Promise<boolean> {
    const responses = [message({ type: MessageType.AppResp, term: 1, index: 3, ...response })];
    runIteration({ messages: [append({ ...fields, responses })] });
    writes.at(-1)?.done.resolve();
    await settle();
    clock.endIteration();
    return sent.splice(0).length > 0;
  }

  test("does not repeat an acknowledgment if only the commit index changed, but repeats it when the leader retries", async () => {
    expect(await sendsAcknowledgment({ entries: [1, 2, 3].map(entry), term: 1 }, {})).toBe(true);
    expect(await sendsAcknowledgment({ term: 1, commit: 1 }, {})).toBe(false);
    expect(await sendsAcknowledgment({}, {})).toBe(true);
    expect(await sendsAcknowledgment({ term: 2, commit: 2 }, { term: 2 })).toBe(true);
    expect(await sendsAcknowledgment({ term: 2, commit: 3 }, { term: 2, reject: true })).toBe(true);
  });

  test.each<[string, Partial<Message>, boolean]>([
    ["entries", { entries: [entry(1)] }, true],
    ["a vote", { term: 1, vote: OTHER }, true],
    ["a term", { term: 1 }, true],
    ["a commit index alone", { commit: 3 }, false],
  ])("syncs a write only if Raft's guarantees depend on it: %s", (_, fields, sync) => {
    runIteration({ messages: [append(fields)] });
    expect(writes.map((write) => write.append.sync)).toEqual([sync]);
  });

  test("does not sync again for a term and vote that are already written", async () => {
    runIteration({ messages: [append({ term: 1, vote: OTHER })] });
    writes[0]?.done.resolve();
    await settle();
    runIteration({ messages: [append({ term: 1, vote: OTHER, commit: 2 })] });
    expect(writes[1]?.append.sync).toBe(false);
  });

  test("briefly defers writing a commit index, unless it may commit a membership change", () => {
    runIteration({ messages: [append({ entries: [entry(1), { ...entry(2), type: 1 }, entry(3)], term: 1 })] });
    runIteration({ messages: [1, 2, 3].map((commit) => append({ term: 1, commit })) });
    expect(writes.map((write) => write.append.isDeferred)).toEqual([false, false, false, true]);
    clock.advance(500);
    expect(writes[4]?.append).toEqual({ entries: [], sync: false });
  });

  test("submits the next write while the first is in progress", () => {
    runIteration({ messages: [append({ entries: [entry(1)] })] });
    runIteration({ messages: [append({ entries: [entry(2)] })] });
    expect(writes).toHaveLength(2);
  });

  test("applies committed entries without waiting for the WAL, and responds to Raft once they are applied", () => {
    const localResponse = message({ type: MessageType.StorageApplyResp, to: SELF });
    const apply = message({
      type: MessageType.StorageApply,
      to: LOCAL_APPLY_TARGET,
      entries: [entry(1)],
      responses: [localResponse],
    });
    runIteration({ messages: [append({ entries: [entry(2)] }), apply] });
    expect(batches.map(({ entries }) => entries)).toEqual([[entry(1)]]);
    expect(stepped).toEqual([]);
    batches[0]?.done();
    expect(stepped).toEqual([localResponse]);
  });

  test("reports a new leader, read states, and a follower that needs a snapshot", () => {
    runIteration({
      softState: { leader: OTHER, role: "follower" },
      readStates: [{ context: new Uint8Array(8), index: 9 }],
      messages: [message({ type: MessageType.Snap })],
    });
    expect(events).toEqual(["leader 2 false", "read at 9", "snapshot to 2"]);
    expect(sent).toEqual([]);
  });

  test("installs a snapshot after the writes before it and before the writes after it", async () => {
    const snapshot = { data: undefined, metadata: { index: 10, term: 1, confState } };
    runIteration({ messages: [append({ entries: [entry(1)] })] });
    runIteration({ messages: [append({ snapshot, term: 1 })] });
    runIteration({ messages: [append({ entries: [entry(11)] })] });
    await settle();
    expect(events).toEqual([]);
    writes[0]?.done.resolve();
    await settle();
    expect(events).toEqual(["install 10"]);
    expect(writes).toHaveLength(1);
    snapshotInstall.resolve();
    await settle();
    expect(writes[1]?.append).toMatchObject({ snapshot: { index: 10 }, sync: true });
    writes[1]?.done.resolve();
    await settle();
    expect(writes[2]?.append.entries).toEqual([entry(11)]);
    writes[2]?.done.resolve();
    await settle();
    expect([log.firstIndex(), log.lastIndex()]).toEqual([11, 11]);
  });

  test("keeps the log in order if an append that waited for a snapshot shares its sync with a later append", async () => {
    runIteration({
      messages: [append({ snapshot: { data: undefined, metadata: { index: 10, term: 1, confState } } })],
    });
    runIteration({ messages: [append({ entries: [entry(11)] })] });
    snapshotInstall.resolve();
    await settle();
    writes[0]?.done.resolve();
    await settle();
    runIteration({ messages: [append({ entries: [entry(12)] })] });
    for (const { done } of writes.slice(1)) done.resolve();
    await settle();
    expect([log.firstIndex(), log.lastIndex()]).toEqual([11, 12]);
  });

  test("reports a disk failure as fatal, and never sends the responses that depended on the write", async () => {
    const diskFullError = new DiskError(
      "write",
      "/data/member/wal/0.wal",
      Object.assign(new Error("full"), { code: "ENOSPC" }),
    );
    runIteration({ messages: [append({ entries: [entry(1)], responses: [message({ type: MessageType.AppResp })] })] });
    writes[0]?.done.reject(diskFullError);
    await settle();
    clock.endIteration();
    expect(failures).toEqual([diskFullError]);
    expect(sent).toEqual([]);
    expect(log.lastIndex()).toBe(0);
  });

  test("reports a bug in Raft as fatal", () => {
    runIteration({ messages: [append({ entries: [entry(1)] })] });
    runIteration();
    readies.push({
      ...NO_READY,
      get messages(): Message[] {
        throw new Error("invariant violated");
      },
    });
    runIteration();
    expect(failures).toEqual([new Error("invariant violated")]);
  });

  test("waits for pending writes when it stops, and sends nothing more", async () => {
    runIteration({ messages: [append({ entries: [entry(1)], responses: [message({ type: MessageType.AppResp })] })] });
    let isStopped = false;
    const stopped = loop.stop().then(() => {
      isStopped = true;
    });
    await settle();
    expect(isStopped).toBe(false);
    writes[0]?.done.resolve();
    await stopped;
    runIteration({ messages: [message({})] });
    expect(sent).toEqual([]);
  });
});
