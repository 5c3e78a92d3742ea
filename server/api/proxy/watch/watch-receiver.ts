import { nextRevisionAfter } from "../../../client/watch-position.ts";
import type { Event } from "../../../lib/proto/gen/kv_pb.js";
import { Event_EventType as EventType } from "../../../lib/proto/gen/kv_pb.js";
import type { ResponseHeader } from "../../../lib/proto/gen/rpc_pb.js";
import type { WatchResponse } from "../../../lib/proto/gen/rpc_pb.js";

/** The options that select what one watcher receives from the shared responses. */
export interface WatchReceiverOptions {
  readonly startRevision: bigint;
  readonly progressNotify: boolean;
  readonly includePrevKv: boolean;
  readonly noPut: boolean;
  readonly noDelete: boolean;
}

/** A response for one watcher. Its stream adds the watch ID. */
export type WatchNotification = Partial<
  Pick<WatchResponse, "header" | "created" | "canceled" | "compactRevision" | "cancelReason" | "events">
> & {
  /** Whether the cluster has canceled a running watcher that it would not create again with the same token. */
  readonly isRevoked?: boolean;
};

/**
 * One watcher of a client. It filters shared responses down to the events that it has not seen and that match its
 * options.
 */
export class WatchReceiver {
  readonly #options: WatchReceiverOptions;
  readonly #notify: (notification: WatchNotification) => void;
  #nextRevision: bigint;
  #lastHeader: ResponseHeader | undefined;
  #isCreated = false;
  #onProgress: (() => void) | undefined;

  constructor(options: WatchReceiverOptions, notify: (notification: WatchNotification) => void) {
    this.#options = options;
    this.#nextRevision = options.startRevision;
    this.#notify = notify;
  }

  /**
   * The first revision that the watcher has not seen, or the placeholder `FROM_NOW_ON` until its start revision is
   * known.
   */
  get nextRevision(): bigint {
    return this.#nextRevision;
  }

  /** The header of the last response that the watcher was sent. */
  get lastHeader(): ResponseHeader | undefined {
    return this.#lastHeader;
  }

  /** Resolves at the next progress notification or cancellation. */
  nextProgress(): Promise<void> {
    return new Promise((resolve) => (this.#onProgress = resolve));
  }

  /** Sends a progress notification, even if the watcher has not asked for any. */
  notifyPosition(): void {
    if (!this.#lastHeader) return;
    // A spread would copy the encoding that the codec keeps on the header.
    const { $typeName, clusterId, memberId, raftTerm } = this.#lastHeader;
    this.#notify({ header: { $typeName, clusterId, memberId, raftTerm, revision: this.#nextRevision - 1n } });
  }

  receive(response: WatchResponse): void {
    // Ignore a second "created" response, which arrives if the watcher has moved to a new upstream watch.
    if (response.created && !response.canceled && this.#isCreated) return;
    // A client would take a second one for the response to its next create request.
    const created = response.created && !this.#isCreated;
    this.#isCreated ||= created;
    const newEvents = response.events.filter(({ kv }) => (kv?.modRevision ?? 0n) >= this.#nextRevision);
    this.#nextRevision = nextRevisionAfter(response, this.#nextRevision);
    if (response.events.length === 0) this.#onProgress?.();
    if (isProgressNotification(response) && !this.#options.progressNotify) return;
    const events = newEvents
      .filter((event) => this.#passesFilters(event))
      .map((event) => this.#applyPrevKvOption(event));
    if (response.events.length > 0 && events.length === 0 && !response.created && !response.canceled) return;
    this.#lastHeader = response.header;
    const { header, canceled, compactRevision, cancelReason } = response;
    const isRevoked = canceled && response.created && !created;
    this.#notify({ header, created, canceled, compactRevision, cancelReason, events, isRevoked });
  }

  #passesFilters({ type }: Event): boolean {
    return type === EventType.PUT ? !this.#options.noPut : !this.#options.noDelete;
  }

  #applyPrevKvOption(event: Event): Event {
    return this.#options.includePrevKv || !event.prevKv ? event : withoutPrevKv(event);
  }
}

/** All watchers share an event's copy without `prevKv`, and with it the encoding that the codec keeps on that copy. */
const copies = new WeakMap<Event, Event>();

function withoutPrevKv(event: Event): Event {
  const copy = copies.get(event) ?? { $typeName: event.$typeName, type: event.type, kv: event.kv };
  copies.set(event, copy);
  return copy;
}

/** Checks whether a response is only a progress notification. */
export function isProgressNotification({ events, created, canceled, compactRevision }: WatchResponse): boolean {
  return events.length === 0 && !created && !canceled && compactRevision === 0n;
}
