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
import { bytesIn, EVENT_OBJECT_BYTES } from "./watch-bytes.ts";
import { WatchBatcher } from "./watch-batcher.ts";
import { MAX_MERGED_BYTES, WatchSender, type ResponseForm, type WatchSenderOptions } from "./watch-sender.ts";

/**
 * Bytes that may wait for a client that does not read. Then its watchers read history again later, and its requests wait.
 */
const MAX_QUEUED_BYTES = 8 * 1024 * 1024;
/** What an answer without events costs while it waits. */
const CONTROL_BYTES = 512;
/** Bytes that watchers may leave in the queue when they are cancelled before it is cleared of them. */
const MAX_LEFT_BYTES = MAX_QUEUED_BYTES / 4;
/** Bytes that a stream may gather while it rests. */
const MAX_RESTING_BYTES = MAX_QUEUED_BYTES / 4;

/** A response with events on its way out. */
interface QueuedEvents {
  readonly voice: WatchVoice;
  run: EventRun;
  /** How many answers without events there had been before it. */
  readonly controls: number;
}

type Queued = QueuedEvents | { readonly voice: undefined; readonly response: WatchResponse };

/** Events of several revisions that will be one response. */
interface History {
  readonly events: Event[];
  bytes: number;
  revisions: number;
  headerRevision: Revision;
}

/** A watcher as the queue knows it: how it speaks, and what of it waits. */
export interface WatchVoice extends ResponseForm {
  readonly id: bigint;
  /** What waits to be sent. */
  queuedBytes: number;
  queuedEvents: number;
  /** How many answers about progress there had been when the oldest of what waits came. */
  progressBefore: number;
  /** When it had its last response. */
  toldMs: number;
  /** What waits is not said any more. */
  isCancelled: boolean;
  /** The last response that waits: what comes next goes out in it. */
  last: QueuedEvents | undefined;
  /** What a pass over history has brought so far, while it lasts. */
  history: History | undefined;
}

export function makeVoice(id: bigint, { prevKv, fragment }: WatchCreateRequest): WatchVoice {
  return {
    id,
    wantsPrevious: prevKv,
    wantsFragments: fragment,
    queuedBytes: 0,
    queuedEvents: 0,
    progressBefore: 0,
    toldMs: Number.NEGATIVE_INFINITY,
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
  readonly #tallies: Node["tallies"]["watches"];
  readonly #sender: WatchSender;
  readonly #pace: WatchBatcher;
  readonly #held: HeldRevisions;
  readonly #queue = new Fifo<Queued>();
  #queuedBytes = 0;
  /** What passes over history have brought, and is not queued yet. */
  #gatheredBytes = 0;
  #queuedEvents = 0;
  /** What is in the queue besides, of watchers that were cancelled. */
  #leftBytes = 0;
  #onRoom: () => void = () => undefined;
  /** The last one of an answer with events, until all is sent: the term may be another one later. */
  #header: { readonly revision: Revision; readonly header: ResponseHeader } | undefined;
  /** The last one that was made, until all is sent: the next watcher often gets the same. */
  #run: EventRun | undefined;
  /** The same for the last one that was sent. */
  #sent: { readonly run: EventRun; readonly events: readonly Event[] } | undefined;
  /** Answers without events so far: no event may overtake one, for it says how far its watchers have come. */
  #controls = 0;
  #sentControls = 0;
  /** Those of them that say how far everybody has come. */
  #progressAnswers = 0;
  #isPumping = false;
  #isClosed = false;

  constructor(options: WatchQueueOptions) {
    this.#options = options;
    this.#sender = new WatchSender(options);
    this.#pace = new WatchBatcher(options.node.clock);
    this.#held = new HeldRevisions(options.call.consumer?.memory);
    this.#tallies = options.node.tallies.watches;
  }

  /** While it does, watchers go on; then they read history again later. */
  get takesEvents(): boolean {
    return this.#hasRoom() && this.#sender.hasRoom;
  }

  #hasRoom(): boolean {
    return this.#queuedBytes < MAX_QUEUED_BYTES;
  }

  /** Whether it is worth while to read history again. */
  get hasMuchRoom(): boolean {
    const bytes = this.#queuedBytes + this.#gatheredBytes;
    return bytes < MAX_QUEUED_BYTES / 2 && (bytes === 0 || this.#sender.hasRoom);
  }

  /** Resolves when there is room, or nobody left to read. */
  async room(): Promise<void> {
    while (!this.#hasRoom() && !this.#isClosed) {
      await new Promise<void>((resolve) => {
        this.#onRoom = resolve;
      });
    }
  }

  /** An answer without events; `revision` is that of its header, by default the store's. */
  push(fields: Parameters<typeof create<typeof WatchResponseSchema>>[1], revision?: Revision): void {
    const response = create(WatchResponseSchema, { ...fields, header: headerOf(this.#options.node, revision) });
    if (!response.created && !response.canceled) this.#progressAnswers++;
    this.#controls++;
    this.#enqueue({ voice: undefined, response }, CONTROL_BYTES, 0);
  }

  /** Events of one revision. */
  pushEvents(voice: WatchVoice, events: readonly Event[], revision: Revision): void {
    let { history } = voice;
    const isLarge = events.length > MAX_EVENTS_AT_ONCE;
    if (isLarge && history) {
      // Shared with other watchers, it goes out as it is.
      this.endPass(voice);
      voice.history = emptyHistory();
    }
    if (!history || isLarge) {
      this.#enqueueEvents(voice, events, revision);
      return;
    }
    const bytes = bytesIn(events);
    if (history.revisions === MAX_MERGED_REVISIONS || history.bytes + bytes > MAX_MERGED_BYTES) {
      this.endPass(voice);
      history = voice.history = emptyHistory();
    }
    for (const event of events) history.events.push(event);
    history.bytes += bytes;
    this.#gatheredBytes += bytes;
    history.revisions++;
    history.headerRevision = revision;
  }

  /** A pass over history begins: what it brings is gathered into few responses. */
  beginPass(voice: WatchVoice): void {
    voice.history = emptyHistory();
  }

  /** What a pass has brought so far goes out. */
  endPass(voice: WatchVoice): void {
    const { history } = voice;
    voice.history = undefined;
    if (!history || history.events.length === 0) return;
    const { events, bytes, headerRevision } = history;
    this.#gatheredBytes -= bytes;
    this.#enqueueEvents(voice, events, headerRevision);
  }

  /** A watcher was cancelled: what waits of it is not sent, unless an answer behind it says that its client has seen it. */
  silence(voice: WatchVoice): void {
    this.#gatheredBytes -= voice.history?.bytes ?? 0;
    voice.history = undefined;
    if (voice.queuedEvents > 0 && voice.progressBefore < this.#progressAnswers) return;
    voice.isCancelled = true;
    this.#countEvents(-voice.queuedEvents);
    this.#queuedBytes -= voice.queuedBytes;
    this.#leftBytes += voice.queuedBytes;
    // Not for each watcher: thousands may be cancelled, with thousands of events.
    if (this.#leftBytes <= MAX_LEFT_BYTES) return;
    this.#queue.retain((queued) => {
      if (queued.voice?.isCancelled !== true) return true;
      this.#letGo(queued);
      return false;
    });
    this.#leftBytes = 0;
  }

  close(): void {
    this.#isClosed = true;
    this.#sender.close();
    this.#pace.wake();
    this.#countEvents(-this.#queuedEvents);
    this.#queue.clear();
    this.#held.clear();
    this.#run = this.#sent = undefined;
    this.#queuedBytes = 0;
    this.#onRoom();
  }

  #enqueueEvents(voice: WatchVoice, events: readonly Event[], revision: Revision): void {
    if (this.#isClosed || this.#isJoined(voice.last, events, revision)) return;
    if (voice.queuedEvents === 0) voice.progressBefore = this.#progressAnswers;
    const run = this.#runOf(undefined, events, revision);
    voice.last = { voice, run, controls: this.#controls };
    this.#enqueue(voice.last, run.bytes, run.eventCount);
    if (run.isLarge && !this.#isClosed) this.#held.add(events);
  }

  /** It has left the queue, and is sent or not wanted. */
  #letGo(queued: Queued): void {
    if (queued.voice && queued.run.isLarge) this.#held.remove(queued.run.events());
  }

  /** Events for a watcher whose last response still waits go out in that, if it does not become too large. */
  #isJoined(last: QueuedEvents | undefined, events: readonly Event[], revision: Revision): boolean {
    if (last?.controls !== this.#controls) return false;
    const run = this.#runOf(last.run, events, revision);
    if (run.isLarge) return false;
    this.#count(last.voice, run.bytes - last.run.bytes, events.length);
    last.run = run;
    return true;
  }

  #runOf(before: EventRun | undefined, events: readonly Event[], revision: Revision): EventRun {
    if (this.#run?.revision === revision && this.#run.isMadeOf(before, events)) return this.#run;
    return (this.#run = new EventRun(before, events, revision));
  }

  /** The response that is next, which no longer counts as its watcher's. */
  #takeResponse(queued: QueuedEvents): WatchResponse {
    const { voice, run } = queued;
    this.#pace.onResponse(voice, run.eventCount);
    if (voice.last === queued) voice.last = undefined;
    voice.queuedBytes -= run.bytes;
    voice.queuedEvents -= run.eventCount;
    this.#countEvents(-run.eventCount);
    if (this.#sent?.run !== run) this.#sent = { run, events: run.events() };
    return {
      $typeName: "etcdserverpb.WatchResponse",
      header: this.#headerAt(run.revision),
      watchId: voice.id,
      created: false,
      canceled: false,
      compactRevision: 0n,
      cancelReason: "",
      fragment: false,
      events: this.#sent.events as Event[],
    };
  }

  /** Thousands of watchers are often told of the same revision. */
  #headerAt(revision: Revision): ResponseHeader {
    const { node } = this.#options;
    if (this.#header?.revision !== revision) this.#header = { revision, header: headerOf(node, revision) };
    return this.#header.header;
  }

  #enqueue(queued: Queued, bytes: number, events: number): void {
    if (this.#isClosed) return;
    this.#queue.push(queued);
    this.#count(queued.voice, bytes, events);
    if (this.#isPumping) return;
    this.#isPumping = true;
    this.#pump().catch(this.#options.onBug);
  }

  /** So much more waits. */
  #count(voice: WatchVoice | undefined, bytes: number, events: number): void {
    this.#queuedBytes += bytes;
    this.#tellBacklog();
    // Somebody waits for an answer without events.
    if (!voice || this.#queuedBytes > MAX_RESTING_BYTES) this.#pace.wake();
    if (!voice) return;
    voice.queuedBytes += bytes;
    voice.queuedEvents += events;
    this.#countEvents(events);
  }

  /** What is beyond the limit is one revision, which `#held` counts. */
  #tellBacklog(): void {
    const objectBytes = Math.min(this.#queuedEvents * EVENT_OBJECT_BYTES, 2 * MAX_QUEUED_BYTES);
    this.#sender.setBacklog(Math.min(this.#queuedBytes, MAX_QUEUED_BYTES) + objectBytes);
  }

  #countEvents(more: number): void {
    this.#queuedEvents += more;
    this.#tallies.pendingEvents += more;
  }

  /** Sends the queue in order, at the speed of its reader. */
  async #pump(): Promise<void> {
    // What arrives in this turn goes out together.
    await Promise.resolve();
    const mayRest = this.#sentControls === this.#controls && this.#queuedBytes <= MAX_RESTING_BYTES;
    const rest = this.#pace.beforeRound(mayRest ? this.#queue.length : 0);
    if (rest) await rest;
    for (let head = this.#queue.take(); head !== undefined; head = this.#queue.take()) {
      const { voice } = head;
      const bytes = head.voice ? head.run.bytes : CONTROL_BYTES;
      if (voice?.isCancelled === true) {
        this.#leftBytes -= bytes;
        this.#letGo(head);
        continue;
      }
      const response = head.voice ? this.#takeResponse(head) : head.response;
      const { length } = response.events;
      this.#tallies.sentEvents += length;
      const { machine, tallies } = this.#options.node;
      const onSent = machine.compatibility.hasLatencyMetrics ? tallies.startSending(length) : undefined;
      const sending = this.#sender.send(response, bytes, voice);
      if (sending) await sending;
      onSent?.();
      if (this.#isClosed) return;
      this.#letGo(head);
      this.#queuedBytes = Math.max(0, this.#queuedBytes - bytes);
      this.#tellBacklog();
      if (this.#hasRoom()) this.#onRoom();
    }
    this.#header = undefined;
    this.#run = this.#sent = undefined;
    this.#sentControls = this.#controls;
    this.#isPumping = false;
  }
}

function emptyHistory(): History {
  return { events: [], bytes: 0, revisions: 0, headerRevision: 0 };
}
