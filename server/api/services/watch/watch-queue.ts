import { create } from "@bufbuild/protobuf";
import { Fifo } from "../../../lib/base/fifo.ts";
import type { Revision } from "../../../lib/base/ids.ts";
import { EVENT_OBJECT_BYTES } from "../../../state/mvcc/events.ts";
import { MAX_EVENTS_AT_ONCE } from "../../../state/mvcc/watch-hub.ts";
import type { Node } from "../../../member/assembly/node.ts";
import type { Event } from "../../../lib/proto/gen/kv_pb.js";
import { WatchResponseSchema, type ResponseHeader, type WatchResponse } from "../../../lib/proto/gen/rpc_pb.js";
import type { StoredRevision } from "../../../member/tasks/store/stored-revision.ts";
import { EventRun, MAX_MERGED_REVISIONS } from "./event-run.ts";
import { headerOf } from "../header.ts";
import { HistoryHold } from "./history-hold.ts";
import { WatchBacklog } from "./watch-backlog.ts";
import { totalEventBytes } from "./watch-bytes.ts";
import { WatchBatcher } from "./watch-batcher.ts";
import { MAX_MERGED_BYTES, WatchSender, type MissingValue, type WatchSenderOptions } from "./watch-sender.ts";
import { emptyHistoryBatch, type QueuedEvents, type WatcherQueueState } from "./watcher-queue-state.ts";

/**
 * The size at which the queue is full, which happens if the client does not read. The stream's watchers then stop
 * receiving events and catch up from history later, and the client's requests wait.
 */
const MAX_QUEUED_BYTES = 8 * 1024 * 1024;
/** The memory that a queued control response uses. A control response is one without events. */
const CONTROL_RESPONSE_BYTES = 512;
/** The responses of canceled watchers are purged from the queue once their total size exceeds this. */
const MAX_CANCELED_BYTES = MAX_QUEUED_BYTES / 4;
/** A batching delay ends early once the size of the queue exceeds this. */
const MAX_DELAYED_BYTES = MAX_QUEUED_BYTES / 4;
/** The watch ID in responses that belong to no watcher. */
export const NO_WATCH = -1n;

type QueueItem =
  | QueuedEvents
  | {
      readonly queueState: undefined;
      readonly history?: undefined;
      readonly stored?: undefined;
      readonly response: WatchResponse;
    };

export interface WatchQueueOptions extends WatchSenderOptions {
  readonly onBug: (error: Error) => void;
  /** Called when a previous value is missing. The watcher's remaining events have been dropped. */
  readonly onAbandoned: (queueState: WatcherQueueState, reason: MissingValue) => void;
  /** Called before a watcher's events are sent. If it returns false, it has dropped them or closed the queue. */
  readonly checkPermission: (queueState: WatcherQueueState) => boolean;
}

/**
 * The outgoing responses of one watch stream. All its watchers share one FIFO queue, so that no response overtakes an
 * event. The queue drains as fast as the client reads.
 */
export class WatchQueue {
  readonly #options: WatchQueueOptions;
  readonly #stats: Node["stats"]["watches"];
  readonly #sender: WatchSender;
  readonly #batcher: WatchBatcher;
  readonly #backlog: WatchBacklog;
  readonly #queue = new Fifo<QueueItem>();
  #queuedBytes = 0;
  /** The size of the events that history scans have collected and that are not queued yet. */
  #historyBytes = 0;
  #queuedEvents = 0;
  /** The size of canceled watchers' responses that are still in the queue. It is not part of `#queuedBytes`. */
  #canceledBytes = 0;
  #onCapacity: () => void = () => undefined;
  #emptied: PromiseWithResolvers<void> | undefined;
  /**
   * The header of the last response with events. It is cached only until the queue is empty, because the term may
   * change.
   */
  #cachedHeader: { readonly revision: Revision; readonly header: ResponseHeader } | undefined;
  /** The last run that was built, cached until the queue is empty. The next watcher often gets the same run. */
  #lastBuiltRun: EventRun | undefined;
  /** The last run that was sent and its events, cached for the same reason. */
  #lastSentRun: { readonly run: EventRun; readonly events: readonly Event[] } | undefined;
  /**
   * The number of control responses queued so far. Later events must not be merged into a response ahead of a control
   * response, because the control response reports its watchers' progress.
   */
  #controlCount = 0;
  #sentControlCount = 0;
  /** The number of control responses so far that are progress notifications. */
  #progressCount = 0;
  /** The number of those that are still in the queue. */
  #queuedProgressCount = 0;
  #storedCount = 0;
  /** A response that has left the queue, and is sent next. */
  #urgent: QueueItem | undefined;
  #isSending = false;
  #isClosed = false;

  constructor(options: WatchQueueOptions) {
    this.#options = options;
    this.#sender = new WatchSender(options);
    this.#batcher = new WatchBatcher(options.node.clock);
    this.#backlog = new WatchBacklog(options.call.consumer?.memory, options.node.clock);
    this.#stats = options.node.stats.watches;
  }

  /** Whether the queue accepts more events. If it does not, watchers stop and catch up from history later. */
  get hasCapacity(): boolean {
    return this.#queuedBytes < MAX_QUEUED_BYTES;
  }

  /** Whether the queue has enough free capacity to make reading history worthwhile. */
  get isReadyForHistory(): boolean {
    const hasRoom = this.#queuedBytes + this.#historyBytes < MAX_QUEUED_BYTES / 2;
    return hasRoom && !this.#backlog.isWaiting && this.#storedCount === 0;
  }

  /** Checks whether the memory allows these events to be queued. */
  accepts(events: readonly Event[], revision: Revision): boolean {
    return this.#backlog.accepts(events, revision);
  }

  /** Resolves when the queue has free capacity or is closed. */
  async waitForCapacity(): Promise<void> {
    while (!this.hasCapacity && !this.#isClosed) {
      await new Promise<void>((resolve) => {
        this.#onCapacity = resolve;
      });
    }
  }

  /** Resolves when everything that is queued has been sent, or the queue is closed. */
  async waitUntilSent(): Promise<void> {
    this.#batcher.wake();
    if (this.#isSending && !this.#isClosed) await (this.#emptied ??= Promise.withResolvers()).promise;
  }

  /** Queues a control response. `revision` is the revision in its header, and defaults to the store's. */
  push(fields: Parameters<typeof create<typeof WatchResponseSchema>>[1], revision?: Revision): void {
    const response = create(WatchResponseSchema, { ...fields, header: headerOf(this.#options.node, revision) });
    if (isProgress(response)) {
      this.#progressCount++;
      this.#queuedProgressCount++;
    }
    this.#controlCount++;
    this.#enqueue({ queueState: undefined, response }, CONTROL_RESPONSE_BYTES, 0);
  }

  /** Queues the events of one revision. During a history scan, adds them to the scan's batch instead. */
  pushEvents(queueState: WatcherQueueState, events: readonly Event[], revision: Revision): void {
    let { historyBatch } = queueState;
    const isLarge = events.length > MAX_EVENTS_AT_ONCE;
    if (isLarge && historyBatch) {
      // A large revision is shared with other watchers, so it is sent without being merged.
      this.endHistoryScan(queueState);
      queueState.historyBatch = emptyHistoryBatch();
    }
    if (!historyBatch || isLarge) {
      this.#enqueueEvents(queueState, events, revision);
      return;
    }
    const bytes = totalEventBytes(events);
    if (historyBatch.revisions === MAX_MERGED_REVISIONS || historyBatch.bytes + bytes > MAX_MERGED_BYTES) {
      this.endHistoryScan(queueState);
      historyBatch = queueState.historyBatch = emptyHistoryBatch();
    }
    for (const event of events) historyBatch.events.push(event);
    historyBatch.bytes += bytes;
    this.#historyBytes += bytes;
    historyBatch.revisions++;
    historyBatch.headerRevision = revision;
  }

  /** Queues a revision whose events are read when they are sent. */
  pushStored(queueState: WatcherQueueState, stored: StoredRevision, revision: Revision): void {
    if (this.#isClosed) return;
    const run = new EventRun(undefined, [], revision);
    const history = this.#holdHistory(queueState);
    queueState.lastQueued = undefined;
    this.#storedCount++;
    this.#enqueue({ queueState, run, history, stored, controlResponsesBefore: this.#controlCount }, run.bytes, 0);
  }

  /** Keeps the previous values of the current revision, until the hold expires, for a watcher that reads it from history. */
  onDeferred(queueState: WatcherQueueState): void {
    if (queueState.wantsPrevKv) queueState.deferredHold = HistoryHold.take(this.#options.node);
  }

  /** Starts a history scan, in which the watcher catches up. Its events are merged into few responses. */
  beginHistoryScan(queueState: WatcherQueueState): void {
    queueState.historyBatch = emptyHistoryBatch();
  }

  /** Ends a history scan, and queues the events that it has collected. */
  endHistoryScan(queueState: WatcherQueueState): void {
    const { historyBatch } = queueState;
    queueState.historyBatch = undefined;
    if (!historyBatch || historyBatch.events.length === 0) return;
    const { events, bytes, headerRevision } = historyBatch;
    this.#historyBytes -= bytes;
    this.#enqueueEvents(queueState, events, headerRevision);
  }

  /**
   * Drops the queued events of a canceled watcher. The events are still sent if a progress response is queued behind
   * them, because that response tells the client that it has received all earlier events.
   */
  cancelWatcher(queueState: WatcherQueueState): void {
    this.#historyBytes -= queueState.historyBatch?.bytes ?? 0;
    queueState.historyBatch = undefined;
    if (queueState.queuedEvents > 0 && queueState.progressResponsesBefore < this.#progressCount) return;
    queueState.isCancelled = true;
    this.#countEvents(-queueState.queuedEvents);
    this.#queuedBytes -= queueState.queuedBytes;
    this.#canceledBytes += queueState.queuedBytes;
    // Do not scan the queue for each watcher, because thousands may be canceled while thousands of events are queued.
    if (this.#canceledBytes <= MAX_CANCELED_BYTES) return;
    this.#queue.retain((item) => {
      if (item.queueState?.isCancelled !== true) return true;
      this.#release(item);
      return false;
    });
    this.#canceledBytes = 0;
  }

  /** Drops the queued events of a watcher, even if a progress response is queued behind them. */
  dropEvents(queueState: WatcherQueueState): void {
    if (queueState.queuedEvents > 0 && queueState.progressResponsesBefore < this.#progressCount)
      this.#dropProgress(queueState);
    this.cancelWatcher(queueState);
  }

  close(): void {
    this.#isClosed = true;
    this.#sender.close();
    this.#batcher.wake();
    this.#countEvents(-this.#queuedEvents);
    for (let item = this.#queue.take(); item; item = this.#queue.take()) item.history?.release();
    this.#backlog.close();
    this.#lastBuiltRun = this.#lastSentRun = undefined;
    this.#queuedBytes = 0;
    this.#onCapacity();
    this.#emptied?.resolve();
  }

  #abandonWatcher(queueState: WatcherQueueState, reason: MissingValue): void {
    this.#dropProgress(queueState);
    if (!queueState.isCancelled) this.cancelWatcher(queueState);
    this.#options.onAbandoned(queueState, reason);
    if (!this.#sender.isWithinRevision) return;
    // After a fragment, etcd's Go client drops the responses of other watchers until this one has ended.
    this.#queue.retain((item) => {
      if (this.#urgent || item.queueState || !item.response.canceled || item.response.watchId !== queueState.id)
        return true;
      this.#urgent = item;
      return false;
    });
  }

  /** Drops the progress responses that would tell a watcher's client that it has received the dropped events. */
  #dropProgress(queueState: WatcherQueueState): void {
    queueState.progressResponsesBefore = this.#progressCount;
    // One compaction may end thousands of watchers, so avoid a scan for each.
    if (this.#queuedProgressCount === 0) return;
    this.#queue.retain((item) => {
      if (item.queueState || !isProgress(item.response)) return true;
      if (item.response.watchId !== queueState.id && item.response.watchId !== NO_WATCH) return true;
      this.#queuedBytes -= CONTROL_RESPONSE_BYTES;
      this.#queuedProgressCount--;
      return false;
    });
  }

  #enqueueEvents(queueState: WatcherQueueState, events: readonly Event[], revision: Revision): void {
    if (this.#isClosed || this.#tryMerge(queueState.lastQueued, events, revision)) return;
    if (queueState.queuedEvents === 0) queueState.progressResponsesBefore = this.#progressCount;
    const run = this.#buildRun(undefined, events, revision);
    const history = this.#holdHistory(queueState);
    queueState.lastQueued = { queueState, run, history, controlResponsesBefore: this.#controlCount };
    this.#enqueue(queueState.lastQueued, run.bytes, run.eventCount);
    if (run.exceedsResponseLimits && !this.#isClosed) this.#backlog.large.add(events);
  }

  #holdHistory({ wantsPrevKv, deferredHold }: WatcherQueueState): HistoryHold | undefined {
    return wantsPrevKv ? HistoryHold.take(this.#options.node, deferredHold) : undefined;
  }

  /** Frees what a response has held, once it has left the queue, whether it was sent or dropped. */
  #release(item: QueueItem): void {
    item.history?.release();
    if (item.stored) this.#storedCount--;
    if (item.queueState && item.run.exceedsResponseLimits) this.#backlog.large.remove(item.run.events());
  }

  /**
   * Merges events into the watcher's last queued response. Returns false if there is none, if a control response was
   * queued after it, or if it would become too large.
   */
  #tryMerge(last: QueuedEvents | undefined, events: readonly Event[], revision: Revision): boolean {
    if (last?.controlResponsesBefore !== this.#controlCount) return false;
    const run = this.#buildRun(last.run, events, revision);
    if (run.exceedsResponseLimits) return false;
    this.#countQueued(last.queueState, run.bytes - last.run.bytes, events.length);
    last.run = run;
    return true;
  }

  #buildRun(previous: EventRun | undefined, events: readonly Event[], revision: Revision): EventRun {
    if (this.#lastBuiltRun?.revision === revision && this.#lastBuiltRun.isBuiltFrom(previous, events))
      return this.#lastBuiltRun;
    return (this.#lastBuiltRun = new EventRun(previous, events, revision));
  }

  /** Builds the next response to send, and subtracts it from its watcher's queued totals. */
  #takeResponse(item: QueuedEvents): WatchResponse {
    const { queueState, run } = item;
    this.#batcher.onResponse(queueState, run.eventCount);
    if (queueState.lastQueued === item) queueState.lastQueued = undefined;
    queueState.queuedBytes -= run.bytes;
    queueState.queuedEvents -= run.eventCount;
    this.#countEvents(-run.eventCount);
    if (this.#lastSentRun?.run !== run) this.#lastSentRun = { run, events: run.events() };
    return {
      $typeName: "etcdserverpb.WatchResponse",
      header: this.#headerAt(run.revision),
      watchId: queueState.id,
      created: false,
      canceled: false,
      compactRevision: 0n,
      cancelReason: "",
      fragment: false,
      events: this.#lastSentRun.events as Event[],
    };
  }

  /** Returns the header for a revision. It is cached, because thousands of watchers often get the same revision. */
  #headerAt(revision: Revision): ResponseHeader {
    const { node } = this.#options;
    if (this.#cachedHeader?.revision !== revision) this.#cachedHeader = { revision, header: headerOf(node, revision) };
    return this.#cachedHeader.header;
  }

  #enqueue(item: QueueItem, bytes: number, events: number): void {
    if (this.#isClosed) return;
    this.#queue.push(item);
    this.#countQueued(item.queueState, bytes, events);
    if (this.#isSending) return;
    this.#isSending = true;
    this.#sendLoop().catch(this.#options.onBug);
  }

  /** Adds newly queued bytes and events to the totals. */
  #countQueued(queueState: WatcherQueueState | undefined, bytes: number, events: number): void {
    this.#queuedBytes += bytes;
    this.#reportBacklog();
    // End the batching delay if the client is waiting for a control response, or if too much is queued.
    if (!queueState || this.#queuedBytes > MAX_DELAYED_BYTES) this.#batcher.wake();
    if (!queueState) return;
    queueState.queuedBytes += bytes;
    queueState.queuedEvents += events;
    this.#countEvents(events);
  }

  /**
   * Reports the queue's size to the backlog. The size is capped at the queue's limit. Any excess is a single large
   * revision, which the backlog counts separately.
   */
  #reportBacklog(): void {
    const objectBytes = Math.min(this.#queuedEvents * EVENT_OBJECT_BYTES, 2 * MAX_QUEUED_BYTES);
    this.#backlog.setQueued(Math.min(this.#queuedBytes, MAX_QUEUED_BYTES) + objectBytes);
  }

  #countEvents(delta: number): void {
    this.#queuedEvents += delta;
    this.#stats.pendingEvents += delta;
  }

  #takeNext(): QueueItem | undefined {
    const urgent = this.#urgent;
    this.#urgent = undefined;
    if (urgent) return urgent;
    for (;;) {
      const queueState = this.#queue.peek()?.queueState;
      if (!queueState || queueState.isCancelled || this.#options.checkPermission(queueState)) return this.#queue.take();
    }
  }

  /** Sends the queued responses in order, as fast as the client reads. */
  async #sendLoop(): Promise<void> {
    // Wait, so that responses queued in this event-loop iteration are sent together.
    await Promise.resolve();
    const mayDelay = this.#sentControlCount === this.#controlCount && this.#queuedBytes <= MAX_DELAYED_BYTES;
    const delay = this.#batcher.beforeRound(mayDelay ? this.#queue.length : 0);
    if (delay) await delay;
    for (let head = this.#takeNext(); head !== undefined; head = this.#takeNext()) {
      const { queueState } = head;
      const bytes = head.queueState ? head.run.bytes : CONTROL_RESPONSE_BYTES;
      if (queueState?.isCancelled === true) {
        this.#canceledBytes -= bytes;
        this.#release(head);
        continue;
      }
      const response = head.queueState ? this.#takeResponse(head) : head.response;
      if (!queueState && isProgress(response)) this.#queuedProgressCount--;
      const { length } = response.events;
      this.#stats.sentEvents += length;
      const { machine, stats } = this.#options.node;
      const onSent = machine.compatibility.hasLatencyMetrics ? stats.startSending(length) : undefined;
      const sending = head.stored
        ? this.#sender.sendStored(response, head.stored, head.queueState, head.history)
        : this.#sender.send(response, bytes, queueState, head.history);
      if (sending) this.#backlog.onBlocked();
      const outcome = sending && (await sending);
      onSent?.();
      if (this.#isClosed) return head.history?.release();
      if (queueState && outcome) this.#abandonWatcher(queueState, outcome);
      this.#release(head);
      this.#queuedBytes = Math.max(0, this.#queuedBytes - bytes);
      this.#reportBacklog();
      if (this.hasCapacity) this.#onCapacity();
    }
    this.#cachedHeader = undefined;
    this.#lastBuiltRun = this.#lastSentRun = undefined;
    this.#sentControlCount = this.#controlCount;
    this.#isSending = false;
    this.#backlog.onEmptied();
    this.#emptied?.resolve();
    this.#emptied = undefined;
  }
}

function isProgress({ created, canceled }: WatchResponse): boolean {
  return !created && !canceled;
}
