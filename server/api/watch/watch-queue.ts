import { create } from "@bufbuild/protobuf";
import { Fifo } from "../../base/fifo.ts";
import type { Revision } from "../../base/ids.ts";
import { MAX_EVENTS_AT_ONCE } from "../../mvcc/watch-hub.ts";
import type { Node } from "../../node/node.ts";
import type { Event } from "../../proto/gen/kv_pb.js";
import {
  WatchResponseSchema,
  type ResponseHeader,
  type WatchCreateRequest,
  type WatchResponse,
} from "../../proto/gen/rpc_pb.js";
import { EventRun, MAX_MERGED_REVISIONS } from "./event-run.ts";
import { headerOf } from "../header.ts";
import { HeldRevisions } from "./held-revisions.ts";
import { totalEventBytes, EVENT_OBJECT_BYTES } from "./watch-bytes.ts";
import { WatchBatcher } from "./watch-batcher.ts";
import { MAX_MERGED_BYTES, WatchSender, type WatchResponseOptions, type WatchSenderOptions } from "./watch-sender.ts";

/**
 * Bytes that may wait for a client that does not read. Then its watchers read history again later, and its requests wait.
 */
const MAX_QUEUED_BYTES = 8 * 1024 * 1024;
/** What an answer without events costs while it waits. */
const CONTROL_BYTES = 512;
/** Bytes that watchers may leave in the queue when they are cancelled before it is cleared of them. */
const MAX_CANCELED_BYTES = MAX_QUEUED_BYTES / 4;
/** Bytes that a stream may gather while it rests. */
const MAX_DELAYED_BYTES = MAX_QUEUED_BYTES / 4;

/** A response with events on its way out. */
interface QueuedEvents {
  readonly queueState: WatcherQueueState;
  run: EventRun;
  /** How many answers without events there had been before it. */
  readonly controlsBefore: number;
}

type QueueItem = QueuedEvents | { readonly queueState: undefined; readonly response: WatchResponse };

/** Events of several revisions that will be one response. */
interface HistoryBatch {
  readonly events: Event[];
  bytes: number;
  revisions: number;
  headerRevision: Revision;
}

/** A watcher as the queue knows it: how it speaks, and what of it waits. */
export interface WatcherQueueState extends WatchResponseOptions {
  readonly id: bigint;
  /** What waits to be sent. */
  queuedBytes: number;
  queuedEvents: number;
  /** How many answers about progress there had been when the oldest of what waits came. */
  progressBefore: number;
  /** When it had its last response. */
  lastResponseMs: number;
  /** What waits is not said any more. */
  isCancelled: boolean;
  /** The last response that waits: what comes next goes out in it. */
  last: QueuedEvents | undefined;
  /** What a pass over history has brought so far, while it lasts. */
  history: HistoryBatch | undefined;
}

export function createWatcherQueueState(id: bigint, { prevKv, fragment }: WatchCreateRequest): WatcherQueueState {
  return {
    id,
    wantsPrevious: prevKv,
    wantsFragments: fragment,
    queuedBytes: 0,
    queuedEvents: 0,
    progressBefore: 0,
    lastResponseMs: Number.NEGATIVE_INFINITY,
    isCancelled: false,
    last: undefined,
    history: undefined,
  };
}

export interface WatchQueueOptions extends WatchSenderOptions {
  readonly onBug: (error: Error) => void;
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
  readonly #heldRevisions: HeldRevisions;
  readonly #queue = new Fifo<QueueItem>();
  #queuedBytes = 0;
  /** What passes over history have brought, and is not queued yet. */
  #historyBytes = 0;
  #queuedEvents = 0;
  /** What is in the queue besides, of watchers that were cancelled. */
  #canceledBytes = 0;
  #onCapacity: () => void = () => undefined;
  /** The last one of an answer with events, until all is sent: the term may be another one later. */
  #cachedHeader: { readonly revision: Revision; readonly header: ResponseHeader } | undefined;
  /** The last one that was made, until all is sent: the next watcher often gets the same. */
  #lastBuiltRun: EventRun | undefined;
  /** The same for the last one that was sent. */
  #lastSentRun: { readonly run: EventRun; readonly events: readonly Event[] } | undefined;
  /** Answers without events so far: no event may overtake one, for it says how far its watchers have come. */
  #controlCount = 0;
  #sentControlCount = 0;
  /** Those of them that say how far everybody has come. */
  #progressCount = 0;
  #isSending = false;
  #isClosed = false;

  constructor(options: WatchQueueOptions) {
    this.#options = options;
    this.#sender = new WatchSender(options);
    this.#batcher = new WatchBatcher(options.node.clock);
    this.#heldRevisions = new HeldRevisions(options.call.consumer?.memory);
    this.#stats = options.node.stats.watches;
  }

  /** While it does, watchers go on; then they read history again later. */
  get acceptsEvents(): boolean {
    return this.#hasCapacity() && this.#sender.hasMemoryBudget;
  }

  #hasCapacity(): boolean {
    return this.#queuedBytes < MAX_QUEUED_BYTES;
  }

  /** Whether it is worth while to read history again. */
  get isReadyForHistory(): boolean {
    const bytes = this.#queuedBytes + this.#historyBytes;
    return bytes < MAX_QUEUED_BYTES / 2 && (bytes === 0 || this.#sender.hasMemoryBudget);
  }

  /** Resolves when there is room, or nobody left to read. */
  async waitForCapacity(): Promise<void> {
    while (!this.#hasCapacity() && !this.#isClosed) {
      await new Promise<void>((resolve) => {
        this.#onCapacity = resolve;
      });
    }
  }

  /** An answer without events; `revision` is that of its header, by default the store's. */
  push(fields: Parameters<typeof create<typeof WatchResponseSchema>>[1], revision?: Revision): void {
    const response = create(WatchResponseSchema, { ...fields, header: headerOf(this.#options.node, revision) });
    if (!response.created && !response.canceled) this.#progressCount++;
    this.#controlCount++;
    this.#enqueue({ queueState: undefined, response }, CONTROL_BYTES, 0);
  }

  /** Events of one revision. */
  pushEvents(queueState: WatcherQueueState, events: readonly Event[], revision: Revision): void {
    let { history } = queueState;
    const isLarge = events.length > MAX_EVENTS_AT_ONCE;
    if (isLarge && history) {
      // Shared with other watchers, it goes out as it is.
      this.endHistoryScan(queueState);
      queueState.history = emptyHistoryBatch();
    }
    if (!history || isLarge) {
      this.#enqueueEvents(queueState, events, revision);
      return;
    }
    const bytes = totalEventBytes(events);
    if (history.revisions === MAX_MERGED_REVISIONS || history.bytes + bytes > MAX_MERGED_BYTES) {
      this.endHistoryScan(queueState);
      history = queueState.history = emptyHistoryBatch();
    }
    for (const event of events) history.events.push(event);
    history.bytes += bytes;
    this.#historyBytes += bytes;
    history.revisions++;
    history.headerRevision = revision;
  }

  /** A pass over history begins: what it brings is gathered into few responses. */
  beginHistoryScan(queueState: WatcherQueueState): void {
    queueState.history = emptyHistoryBatch();
  }

  /** What a pass has brought so far goes out. */
  endHistoryScan(queueState: WatcherQueueState): void {
    const { history } = queueState;
    queueState.history = undefined;
    if (!history || history.events.length === 0) return;
    const { events, bytes, headerRevision } = history;
    this.#historyBytes -= bytes;
    this.#enqueueEvents(queueState, events, headerRevision);
  }

  /** A watcher was cancelled: what waits of it is not sent, unless an answer behind it says that its client has seen it. */
  cancelWatcher(queueState: WatcherQueueState): void {
    this.#historyBytes -= queueState.history?.bytes ?? 0;
    queueState.history = undefined;
    if (queueState.queuedEvents > 0 && queueState.progressBefore < this.#progressCount) return;
    queueState.isCancelled = true;
    this.#countEvents(-queueState.queuedEvents);
    this.#queuedBytes -= queueState.queuedBytes;
    this.#canceledBytes += queueState.queuedBytes;
    // Not for each watcher: thousands may be cancelled, with thousands of events.
    if (this.#canceledBytes <= MAX_CANCELED_BYTES) return;
    this.#queue.retain((item) => {
      if (item.queueState?.isCancelled !== true) return true;
      this.#release(item);
      return false;
    });
    this.#canceledBytes = 0;
  }

  close(): void {
    this.#isClosed = true;
    this.#sender.close();
    this.#batcher.wake();
    this.#countEvents(-this.#queuedEvents);
    this.#queue.clear();
    this.#heldRevisions.clear();
    this.#lastBuiltRun = this.#lastSentRun = undefined;
    this.#queuedBytes = 0;
    this.#onCapacity();
  }

  #enqueueEvents(queueState: WatcherQueueState, events: readonly Event[], revision: Revision): void {
    if (this.#isClosed || this.#tryMerge(queueState.last, events, revision)) return;
    if (queueState.queuedEvents === 0) queueState.progressBefore = this.#progressCount;
    const run = this.#buildRun(undefined, events, revision);
    queueState.last = { queueState, run, controlsBefore: this.#controlCount };
    this.#enqueue(queueState.last, run.bytes, run.eventCount);
    if (run.isLarge && !this.#isClosed) this.#heldRevisions.add(events);
  }

  /** It has left the queue, and is sent or not wanted. */
  #release(item: QueueItem): void {
    if (item.queueState && item.run.isLarge) this.#heldRevisions.remove(item.run.events());
  }

  /** Events for a watcher whose last response still waits go out in that, if it does not become too large. */
  #tryMerge(last: QueuedEvents | undefined, events: readonly Event[], revision: Revision): boolean {
    if (last?.controlsBefore !== this.#controlCount) return false;
    const run = this.#buildRun(last.run, events, revision);
    if (run.isLarge) return false;
    this.#countQueued(last.queueState, run.bytes - last.run.bytes, events.length);
    last.run = run;
    return true;
  }

  #buildRun(previous: EventRun | undefined, events: readonly Event[], revision: Revision): EventRun {
    if (this.#lastBuiltRun?.revision === revision && this.#lastBuiltRun.isMadeOf(previous, events))
      return this.#lastBuiltRun;
    return (this.#lastBuiltRun = new EventRun(previous, events, revision));
  }

  /** The response that is next, which no longer counts as its watcher's. */
  #takeResponse(item: QueuedEvents): WatchResponse {
    const { queueState, run } = item;
    this.#batcher.onResponse(queueState, run.eventCount);
    if (queueState.last === item) queueState.last = undefined;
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

  /** Thousands of watchers are often told of the same revision. */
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

  /** So much more waits. */
  #countQueued(queueState: WatcherQueueState | undefined, bytes: number, events: number): void {
    this.#queuedBytes += bytes;
    this.#reportBacklog();
    // Somebody waits for an answer without events.
    if (!queueState || this.#queuedBytes > MAX_DELAYED_BYTES) this.#batcher.wake();
    if (!queueState) return;
    queueState.queuedBytes += bytes;
    queueState.queuedEvents += events;
    this.#countEvents(events);
  }

  /** What is beyond the limit is one revision, which `#held` counts. */
  #reportBacklog(): void {
    const objectBytes = Math.min(this.#queuedEvents * EVENT_OBJECT_BYTES, 2 * MAX_QUEUED_BYTES);
    this.#sender.setBacklog(Math.min(this.#queuedBytes, MAX_QUEUED_BYTES) + objectBytes);
  }

  #countEvents(delta: number): void {
    this.#queuedEvents += delta;
    this.#stats.pendingEvents += delta;
  }

  /** Sends the queue in order, at the speed of its reader. */
  async #sendLoop(): Promise<void> {
    // What arrives in this turn goes out together.
    await Promise.resolve();
    const mayDelay = this.#sentControlCount === this.#controlCount && this.#queuedBytes <= MAX_DELAYED_BYTES;
    const delay = this.#batcher.beforeRound(mayDelay ? this.#queue.length : 0);
    if (delay) await delay;
    for (let head = this.#queue.take(); head !== undefined; head = this.#queue.take()) {
      const { queueState } = head;
      const bytes = head.queueState ? head.run.bytes : CONTROL_BYTES;
      if (queueState?.isCancelled === true) {
        this.#canceledBytes -= bytes;
        this.#release(head);
        continue;
      }
      const response = head.queueState ? this.#takeResponse(head) : head.response;
      const { length } = response.events;
      this.#stats.sentEvents += length;
      const { machine, stats } = this.#options.node;
      const onSent = machine.compatibility.hasLatencyMetrics ? stats.startSending(length) : undefined;
      const sending = this.#sender.send(response, bytes, queueState);
      if (sending) await sending;
      onSent?.();
      if (this.#isClosed) return;
      this.#release(head);
      this.#queuedBytes = Math.max(0, this.#queuedBytes - bytes);
      this.#reportBacklog();
      if (this.#hasCapacity()) this.#onCapacity();
    }
    this.#cachedHeader = undefined;
    this.#lastBuiltRun = this.#lastSentRun = undefined;
    this.#sentControlCount = this.#controlCount;
    this.#isSending = false;
  }
}

function emptyHistoryBatch(): HistoryBatch {
  return { events: [], bytes: 0, revisions: 0, headerRevision: 0 };
}
