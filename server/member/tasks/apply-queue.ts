import { EntryFailure } from "../../state/apply/entry-failure.ts";
import type { ConfOutcome, ApplyEvent, Outcome } from "../../state/apply/outcome.ts";
import type { Fetching, FetchRequest } from "../../state/mvcc/fetching.ts";
import type { RevisionKey } from "../../storage/backend/revision.ts";
import { must } from "../../lib/base/assert.ts";
import { DomainError } from "../../lib/base/domain-error.ts";
import { Fifo } from "../../lib/base/fifo.ts";
import type { Index, Term } from "../../lib/base/ids.ts";
import type { Slices } from "../../lib/base/slices.ts";
import type { Clock } from "../../lib/ports/clock.ts";
import { isUnreadable } from "../../lib/ports/damage-error.ts";
import type { ApplyBatch } from "../../lib/ports/log.ts";
import type { Logger } from "../../lib/ports/logger.ts";
import type { InternalRaftRequest } from "../../lib/proto/gen/raft_internal_pb.js";
import { decodeEntryRequest } from "../../lib/proto/nested-requests.ts";
import { decodeConfChange, decodeConfChangeV2 } from "../../lib/proto/raft-codec-confchange.ts";
import { EntryType, type ConfChange, type ConfChangeV2, type Entry } from "../../lib/proto/raft-message.ts";
import type { AppliedIndex } from "./applied-index.ts";
import { NodeStats } from "./node-stats.ts";
import { nextIteration, pause } from "../../lib/ports/pause.ts";
import { APPLY_SLICE_MS } from "../../lib/scheduling/limits.ts";
import { TimeSlice } from "../../lib/scheduling/time-slice.ts";
import type { Proposals } from "./proposals.ts";
import type { Replica } from "../data-dir/replica.ts";
import { Prefetcher } from "./store/prefetcher.ts";
import type { StoreFlusher } from "./store/store-flusher.ts";
import type { StoreReader } from "./store/store-reader.ts";

/**
 * An entry that is larger than this takes milliseconds to decode. The queue first yields to the event loop, so that
 * pending messages are sent, especially the commit index for the followers.
 */
const LARGE_ENTRY_BYTES = 64 * 1024;
/** How many entries are applied between two readings of the clock. */
const ENTRIES_PER_CLOCK_CHECK = 16;
/** The delay before the peers are asked again for an unreadable record that an entry needs. */
const RECORD_RETRY_MS = 500;

/** An entry that is being applied. */
interface PendingEntry {
  readonly entry: Entry;
  /**
   * The decoded request. Undefined for the empty entry that starts a new leader's term, and for an entry that cannot be
   * decoded.
   */
  readonly request: InternalRaftRequest | undefined;
  /** The monotonic time at which the queue began to apply the entry. */
  readonly nowMs: number;
}

export interface ApplyQueueOptions {
  readonly replica: Replica;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly applied: AppliedIndex;
  readonly proposals: Proposals<Outcome>;
  readonly reader: StoreReader;
  readonly flusher: StoreFlusher;
  /** Reports the outcome of a configuration change to Raft. Called before any later entry is applied. */
  readonly onConfOutcome: (outcome: ConfOutcome, change: ConfChange | ConfChangeV2) => void;
  /**
   * Reports the events of an applied entry, such as a scheduled compaction, so that other components can react to them.
   */
  readonly onApplyEvents: (applyEvents: readonly ApplyEvent[]) => void;
  readonly onBatchApplied: () => void;
  /** Called after the first entry of a term, before the next entry is applied. */
  readonly onTermApplied?: ((term: Term) => void) | undefined;
  /**
   * Called when an entry fails to apply. Resolves if the entry is to be skipped, and rejects if this member must exit.
   */
  readonly onEntryFailed: (index: Index, cause: unknown) => Promise<void>;
  /** Tracks the store's I/O for which applying waits. */
  readonly watchStore?: (<T>(operation: Promise<T>) => Promise<T>) | undefined;
  readonly onFailure: (error: unknown) => void;
  readonly stats?: NodeStats | undefined;
}

/**
 * Applies committed entries to the state machine in log order, notifies watchers, and completes the waiting proposals.
 * It works in time slices, and yields to the event loop between them. A large entry takes several slices, and later
 * entries wait for it.
 */
export class ApplyQueue {
  readonly #options: ApplyQueueOptions;
  readonly #stats: NodeStats;
  readonly #batches = new Fifo<ApplyBatch>();
  readonly #batchSlice: TimeSlice;
  /** The time slice for the work within one large entry. */
  readonly #entrySlice: TimeSlice;
  readonly #prefetcher: Prefetcher;
  #appliedTerm: Term = 0;
  #isRunning = false;
  #isPaused = false;
  #idleWaiters: (() => void)[] = [];
  #blockedAt: Index | undefined;

  constructor(options: ApplyQueueOptions) {
    this.#options = options;
    this.#stats = options.stats ?? new NodeStats();
    this.#prefetcher = new Prefetcher(options.replica, options.reader);
    this.#batchSlice = new TimeSlice(options.clock, APPLY_SLICE_MS);
    this.#entrySlice = new TimeSlice(options.clock, APPLY_SLICE_MS);
  }

  /** The index of the entry that waits for an unreadable record, which no peer has sent so far. */
  get blockedAt(): Index | undefined {
    return this.#blockedAt;
  }

  push(batch: ApplyBatch): void {
    this.#batches.push(batch);
    if (!this.#isRunning && !this.#isPaused) this.#run();
  }

  /**
   * Resolves once all pushed entries are applied. No further entry is applied until `resume`. If an entry waits for an
   * unreadable record, it and all later ones stay queued. `resume` skips those that a snapshot has replaced.
   */
  async pauseWhenIdle(): Promise<void> {
    while (this.#isRunning) {
      await new Promise<void>((resolve) => {
        this.#idleWaiters.push(resolve);
      });
    }
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    if (!this.#isRunning && this.#batches.length > 0) this.#run();
  }

  #run(): void {
    this.#isRunning = true;
    this.#drain().catch((error: unknown) => {
      if (!(error instanceof DomainError && error.fault === "stopped")) return this.#options.onFailure(error);
      this.#isPaused = true;
      this.#markIdle();
    });
  }

  /**
   * Applies the queued batches. Small entries whose data is in memory are applied synchronously, until the time slice
   * is over or the write buffer must be flushed.
   */
  async #drain(): Promise<void> {
    const { clock, flusher, applied, onBatchApplied } = this.#options;
    this.#batchSlice.start();
    let entriesSinceClockCheck = 0;
    for (let batch = this.#batches.peek(); batch !== undefined; batch = this.#batches.peek()) {
      for (const entry of batch.entries) {
        if (entry.index > applied.value) {
          if ((entry.data?.length ?? 0) > LARGE_ENTRY_BYTES) await nextIteration(clock);
          if (entry.type === EntryType.ConfChangeV2) await batch.commitSynced;
          const pending = this.#apply(entry);
          if (pending !== undefined) await pending;
          applied.advanceTo(entry.index);
          if (entry.term > this.#appliedTerm) {
            this.#appliedTerm = entry.term;
            this.#options.proposals.onTermApplied(entry.term);
            this.#options.onTermApplied?.(entry.term);
          }
        }
        // Checked after every entry, because a tiny entry can rewrite many large values (`ignore_value`).
        if (flusher.isOverfull || this.#options.replica.machine.needsFlush) await this.#watchStore(flusher.flush());
        if (++entriesSinceClockCheck < ENTRIES_PER_CLOCK_CHECK) continue;
        entriesSinceClockCheck = 0;
        if (this.#batchSlice.isOver) await this.#batchSlice.next();
      }
      this.#batches.take();
      flusher.onApplied();
      batch.done();
      onBatchApplied();
    }
    this.#markIdle();
  }

  /** Marks the queue idle, because it is drained or has stopped waiting at an entry. */
  #markIdle(): void {
    this.#isRunning = false;
    for (const resolve of this.#idleWaiters.splice(0)) resolve();
  }

  #apply(entry: Entry): Promise<void> | undefined {
    this.#options.replica.machine.terms.record(entry);
    // A snapshot from etcd may already include a few entries beyond the index that its metadata gives. Those have not changed
    // the voters or the learners, or the snapshot would have been refused.
    if (entry.index <= this.#options.replica.machine.consistentIndex) return undefined;
    if (entry.type !== EntryType.Normal) {
      this.#applyConfChange(entry);
      return undefined;
    }
    const nowMs = this.#options.clock.monotonicMs();
    try {
      return this.#applyRequest({ entry, request: decodeRequest(entry), nowMs });
    } catch (error) {
      return this.#skipFailedEntry({ entry, request: undefined, nowMs }, error);
    }
  }

  /**
   * Applies one request. Finishes synchronously unless the entry is large, needs values that are not in memory, or
   * fails.
   */
  #applyRequest(pendingEntry: PendingEntry): Promise<void> | undefined {
    const { entry, request, nowMs } = pendingEntry;
    const applying = this.#options.replica.machine.apply(entry, request, {
      nowMs,
      hasWaitingRequest: this.#hasWaitingProposal(pendingEntry),
    });
    let step: IteratorResult<FetchRequest, Outcome>;
    try {
      step = applying.next();
    } catch (error) {
      return this.#skipFailedEntry(pendingEntry, error);
    }
    if (!step.done) return this.#continueApplying(pendingEntry, applying, step);
    return this.#finish(pendingEntry, step.value);
  }

  /** Finishes an entry that has yielded: fetches its records, flushes its pieces, and yields after each time slice. */
  async #continueApplying(
    pendingEntry: PendingEntry,
    applying: Fetching<Outcome>,
    first: IteratorResult<FetchRequest, Outcome>,
  ): Promise<void> {
    const { replica, flusher } = this.#options;
    this.#entrySlice.start();
    let step = first;
    while (!step.done) {
      // Responses are built later, so applying never waits for the response memory budget.
      const records = typeof step.value === "object" ? await this.#fetch(pendingEntry, step.value) : undefined;
      if (!records && replica.machine.needsFlush) await this.#watchStore(flusher.flush());
      if (!records && this.#entrySlice.isOver) await this.#entrySlice.next();
      try {
        step = applying.next(records);
      } catch (error) {
        return this.#skipFailedEntry(pendingEntry, error);
      }
    }
    await this.#finish(pendingEntry, step.value);
    // Until this flush, a start would discard the pieces and write them again.
    if (step.value.piecedChanges) await this.#watchStore(flusher.flush());
  }

  async #fetch({ entry }: PendingEntry, revisions: readonly RevisionKey[]): Promise<readonly Uint8Array[]> {
    const { entries } = must(this.#batches.peek(), "the entry belongs to the first batch");
    const [records] = await this.#watchStore(
      Promise.all([this.#waitForRecords(entry, revisions), this.#prefetcher.prefetchAfter(entry.index, entries)]),
    ).finally(() => (this.#blockedAt = undefined));
    return records;
  }

  /**
   * If a record is unreadable and no peer has it, the member keeps asking until the log has got it a snapshot. The wait
   * counts as a stalled store. A sole member has no peer to wait for, and exits.
   */
  async #waitForRecords({ index }: Entry, revisions: readonly RevisionKey[]): Promise<readonly Uint8Array[]> {
    const { reader, replica, clock, logger } = this.#options;
    for (;;) {
      try {
        return await reader.fetch(revisions);
      } catch (error) {
        if (!isUnreadable(error) || replica.machine.membership.members.length < 2) throw error;
        if (this.#blockedAt === undefined)
          logger.error(
            "waiting for a record that a log entry needs, or for a snapshot; replace this member if neither arrives",
            {
              index,
              error: error.message,
            },
          );
        this.#blockedAt = index;
      }
      await pause(clock, RECORD_RETRY_MS);
      if (this.#idleWaiters.length > 0) throw new DomainError("stopped");
    }
  }

  #watchStore<T>(operation: Promise<T>): Promise<T> {
    this.#stats.waits.store.watch(operation);
    return this.#options.watchStore?.(operation) ?? operation;
  }

  /** Handles an entry that failed to apply because of a bug. Later entries wait until the members agree to skip it. */
  async #skipFailedEntry(pendingEntry: PendingEntry, error: unknown): Promise<void> {
    if (!(error instanceof EntryFailure)) throw error;
    await this.#options.onEntryFailed(pendingEntry.entry.index, error.cause);
    await this.#finish(pendingEntry, this.#options.replica.machine.skipFailedEntry(pendingEntry.entry));
  }

  #hasWaitingProposal({ request }: PendingEntry): boolean {
    const id = requestId(request);
    return id !== 0n && this.#options.proposals.hasWaiter(id);
  }

  #finish(pendingEntry: PendingEntry, outcome: Outcome): Promise<void> | undefined {
    const { replica, clock } = this.#options;
    const { request, nowMs } = pendingEntry;
    const { changes, piecedChanges, revision } = outcome;
    if (request) this.#stats.apply.onApplied(request, outcome.fault, clock.monotonicMs() - nowMs);
    const { watchHub } = replica.machine;
    if (piecedChanges || watchHub.needsSlices(changes)) {
      const work = piecedChanges ? watchHub.deferAll(revision) : watchHub.notifyInSlices(changes, revision);
      return this.#runInSlices(work).then(() => {
        this.#respond(pendingEntry, outcome);
      });
    }
    watchHub.notify(changes, revision);
    this.#respond(pendingEntry, outcome);
    return undefined;
  }

  async #runInSlices(work: Slices<void>): Promise<void> {
    this.#entrySlice.start();
    while (work.next().done !== true) if (this.#entrySlice.isOver) await this.#entrySlice.next();
  }

  #respond({ request }: PendingEntry, outcome: Outcome): void {
    const { proposals } = this.#options;
    const id = requestId(request);
    if (id !== 0n) proposals.settle(id, outcome);
    this.#reportApplyEvents(outcome.applyEvents);
  }

  #reportApplyEvents(applyEvents: readonly ApplyEvent[]): void {
    if (applyEvents.length === 0) return;
    this.#stats.onApplyEvents(applyEvents);
    this.#options.onApplyEvents(applyEvents);
  }

  #applyConfChange(entry: Entry): void {
    const data = entry.data ?? new Uint8Array();
    const change = entry.type === EntryType.ConfChange ? decodeConfChange(data) : decodeConfChangeV2(data);
    this.#options.onConfOutcome(this.#options.replica.machine.applyConfChange(entry, change), change);
  }
}

/**
 * Decodes an entry's request. Returns undefined for an empty entry. Throws an EntryFailure if the data is malformed.
 */
function decodeRequest({ data }: Entry): InternalRaftRequest | undefined {
  if (data === undefined || data.length === 0) return undefined;
  try {
    return decodeEntryRequest(data);
  } catch (error) {
    throw new EntryFailure(error);
  }
}

function requestId(request: InternalRaftRequest | undefined): bigint {
  return request?.header?.ID ?? request?.ID ?? 0n;
}
