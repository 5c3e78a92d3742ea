import { DomainError } from "../../../lib/base/domain-error.ts";
import type { Revision } from "../../../lib/base/ids.ts";
import type { CallAccount } from "../../../lib/memory/call-account.ts";
import { EVENT_OBJECT_BYTES } from "../../../state/mvcc/events.ts";
import type { Node } from "../../../member/assembly/node.ts";
import type { Event } from "../../../lib/proto/gen/kv_pb.js";
import type { WatchRequest, WatchResponse } from "../../../lib/proto/gen/rpc_pb.js";
import { watchResponseSize } from "../../../lib/proto/watch-codec.ts";
import { PART_BYTES, type StoredRevision } from "../../../member/tasks/store/stored-revision.ts";
import type { StreamCall } from "../../../lib/rpc/service.ts";
import type { HistoryHold } from "./history-hold.ts";
import { totalEventBytes } from "./watch-bytes.ts";
import { encodeLargeResponse, isLargeResponse } from "./watch-encoding.ts";
import { splitFragments } from "./watch-fragments.ts";
import { PreviousValues } from "./previous-values.ts";
import { TINY_BYTES } from "../../../lib/memory/client-limits.ts";

/** The maximum size of a response that merges several revisions. Many clients reject messages above 4 MiB. */
export const MAX_MERGED_BYTES = 3 * 1024 * 1024;

/** The response options that a watcher requested. */
export interface WatchResponseOptions {
  readonly wantsFragments: boolean;
  /**
   * The watcher's start revision if that was in the past, and otherwise 0. A watch may start at the compacted revision,
   * whose events then lack their previous values, as in etcd.
   */
  readonly pastStartRevision: Revision;
}

/** The reason why a watcher cannot get its events: a record is missing, or the error says that they cannot fit. */
export type MissingValue = "unreadable" | "compacted" | DomainError;

export interface WatchSenderOptions {
  readonly node: Node;
  readonly call: StreamCall<WatchRequest, WatchResponse>;
  /** A response larger than this is split into fragments for watchers that request it. */
  readonly fragmentBytes: number;
}

/**
 * Builds and sends the responses of one watch stream, one at a time. Streams share events and their encodings, but a slow
 * stream may be the last one to keep them in memory. A response is therefore built only when it fits in the member's
 * share for responses.
 */
export class WatchSender {
  readonly #options: WatchSenderOptions;
  readonly #memory: CallAccount | undefined;
  /** The memory of the events that have been read from the store. It stays reserved while their response waits for more. */
  #storedBytes = 0;
  #isClosed = false;
  /** Whether the last response with events was a fragment that another must follow. */
  isWithinRevision = false;

  constructor(options: WatchSenderOptions) {
    this.#options = options;
    this.#memory = options.call.consumer?.memory;
  }

  /**
   * Sends a response whose estimated size is `bytes`. Returns undefined if it has been sent and the next one may follow
   * immediately, and otherwise a promise to wait for. `history` is given if the events need their previous
   * values. If one of them is missing, the promise resolves with the reason, and the remaining events are not sent.
   */
  send(
    response: WatchResponse,
    bytes: number,
    responseOptions: WatchResponseOptions | undefined,
    history?: HistoryHold,
  ): Promise<MissingValue | void> | undefined {
    if (responseOptions && history)
      return this.#thenRelease(this.#sendWithPrevious(response, responseOptions, history));
    const { call } = this.#options;
    const memory = this.#memory;
    const hasRoom = bytes <= TINY_BYTES || !memory || memory.response.hasRoom(bytes * memory.copies);
    if (responseOptions?.wantsFragments || isLargeResponse(response) || !hasRoom)
      return this.#thenRelease(this.#sendReserved(response, bytes, responseOptions));
    if (call.send(response)) return undefined;
    this.#hold(bytes);
    return this.#thenRelease(call.drained());
  }

  /** Like `send`, for events that are still in the store. A watcher that takes fragments needs memory for only one part. */
  sendStored(
    response: WatchResponse,
    stored: StoredRevision,
    responseOptions: WatchResponseOptions,
    history: HistoryHold | undefined,
  ): Promise<MissingValue | void> {
    const sending = this.#sendStored(response, stored, responseOptions, history).catch(toMissingValue);
    return this.#thenRelease(sending.finally(() => (this.#storedBytes = 0)));
  }

  close(): void {
    this.#isClosed = true;
  }

  get #isFinished(): boolean {
    return this.#isClosed || this.#memory?.isClosed === true;
  }

  async #thenRelease(sending: Promise<MissingValue | void>): Promise<MissingValue | void> {
    try {
      return await sending;
    } catch (error) {
      if (error instanceof DomainError && error.fault === "response-too-large") return error;
      throw error;
    } finally {
      this.#hold(0);
    }
  }

  async #sendStored(
    response: WatchResponse,
    stored: StoredRevision,
    responseOptions: WatchResponseOptions,
    history: HistoryHold | undefined,
  ): Promise<MissingValue | void> {
    while (!stored.isDone) {
      this.#storedBytes = 0;
      await this.#waitForMemory(responseOptions.wantsFragments ? PART_BYTES : stored.bytes);
      const events: Event[] = [];
      while (!stored.isDone && !(responseOptions.wantsFragments && events.length > 0)) {
        if (this.#isFinished) return;
        events.push(...(await stored.nextPart()));
      }
      const bytes = totalEventBytes(events);
      this.#storedBytes = bytes + events.length * EVENT_OBJECT_BYTES;
      this.#hold(0);
      this.#options.node.stats.watches.sentEvents += events.length;
      const missing = await this.send(
        { ...response, events, fragment: !stored.isDone },
        bytes,
        responseOptions,
        history,
      );
      if (missing) return missing;
    }
  }

  async #sendReserved(
    response: WatchResponse,
    bytes: number,
    responseOptions: WatchResponseOptions | undefined,
  ): Promise<void> {
    // Fragments are encoded one at a time.
    const neededBytes = responseOptions?.wantsFragments ? Math.min(bytes, this.#options.fragmentBytes) : bytes;
    if (!this.#tryReserve(neededBytes)) await this.#waitForMemory(neededBytes);
    await this.#sendParts(response, responseOptions);
  }

  /**
   * Adds each key's previous value and sends the response. The values can make a response many times larger, so a
   * response that covers several revisions may be split.
   */
  async #sendWithPrevious(
    response: WatchResponse,
    responseOptions: WatchResponseOptions,
    history: HistoryHold,
  ): Promise<MissingValue | void> {
    const { pastStartRevision: optionalRevision, wantsFragments: maySplit } = responseOptions;
    const pending = { events: response.events, history, optionalRevision, maySplit };
    const previousValues = PreviousValues.of(this.#options.node);
    const load = (tryReserve: (bytes: number) => boolean, from: number) => {
      const result = previousValues.load(pending, tryReserve, from);
      return result instanceof Promise ? result.catch(toMissingValue) : result;
    };
    let events: Event[] = [];
    let bytes = 0;
    const flush = (next: Event | undefined): Promise<void> | undefined => {
      const fragment = next ? next.kv?.modRevision === events.at(-1)?.kv?.modRevision : response.fragment;
      const part = { ...response, events, fragment };
      [events, bytes] = [[], 0];
      return part.events.length > 0 ? this.#sendParts(part, responseOptions) : undefined;
    };
    for (let from = 0; from < response.events.length;) {
      let group = await load((groupBytes) => this.#tryReserve(groupBytes), from);
      while (typeof group === "number") {
        // Send the pending events first. Streams that keep their reservations while they wait for more memory could
        // deadlock.
        await flush(response.events[from]);
        await this.#waitForMemory(group);
        if (this.#isFinished) return;
        group = await load(() => true, from);
      }
      if (typeof group === "string") {
        await flush(response.events[from]);
        return group;
      }
      from += group.events.length;
      try {
        for (const revisionEvents of byRevision(group.events)) {
          const additionalBytes = totalEventBytes(revisionEvents);
          if (bytes + additionalBytes > MAX_MERGED_BYTES) await flush(revisionEvents[0]);
          for (const event of revisionEvents) events.push(event);
          bytes += additionalBytes;
        }
        if (from === response.events.length || bytes > MAX_MERGED_BYTES) await flush(response.events[from]);
      } finally {
        group.release();
      }
      this.#hold(bytes);
    }
  }

  async #sendParts(response: WatchResponse, responseOptions: WatchResponseOptions | undefined): Promise<void> {
    if (this.#isFinished) return;
    const { node, call } = this.#options;
    const parts = responseOptions?.wantsFragments ? await this.#fragments(response) : [response];
    // A part's encoding lives as long as the part, so the list drops each part that is sent.
    parts.reverse();
    for (let part = parts.pop(); part; part = parts.pop()) {
      const message = isLargeResponse(part) ? await encodeLargeResponse(node, part) : part;
      if (this.#isFinished) return;
      this.isWithinRevision = part.fragment;
      if (!call.send(message)) await call.drained();
    }
  }

  #fragments(response: WatchResponse): WatchResponse[] | Promise<WatchResponse[]> {
    const { fragmentBytes } = this.#options;
    const isSmall = !isLargeResponse(response) && watchResponseSize(response) < fragmentBytes;
    return response.events.length < 2 || isSmall
      ? [response]
      : this.#options.node.read(splitFragments(response, fragmentBytes));
  }

  #tryReserve(bytes: number): boolean {
    const memory = this.#memory;
    if (!memory || memory.response.bytes + bytes <= TINY_BYTES) return true;
    return memory.tryReserveResponse(bytes);
  }

  async #waitForMemory(bytes: number): Promise<void> {
    this.#hold(0);
    await this.#memory?.reserveResponse(bytes);
  }

  #hold(bytes: number): void {
    this.#memory?.holdResponse(this.#storedBytes + bytes);
  }
}

function toMissingValue(error: unknown): "unreadable" | "compacted" {
  if (error instanceof DomainError && error.fault === "compacted") return "compacted";
  if (error instanceof DomainError && error.fault === "damaged") return "unreadable";
  throw error;
}

/** Yields the events grouped by revision. */
function* byRevision(events: readonly Event[]): Generator<Event[]> {
  for (let from = 0, index = 1; index <= events.length; index++) {
    if (index < events.length && events[index]?.kv?.modRevision === events[from]?.kv?.modRevision) continue;
    yield events.slice(from, index);
    from = index;
  }
}
