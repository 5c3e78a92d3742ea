import type { CallMemory } from "../../memory/call-memory.ts";
import type { Node } from "../../node/node.ts";
import type { Event } from "../../proto/gen/kv_pb.js";
import type { WatchRequest, WatchResponse } from "../../proto/gen/rpc_pb.js";
import { encodeWatchResponse } from "../../proto/watch-codec.ts";
import type { StreamCall } from "../../rpc/service.ts";
import { totalEventBytes } from "./watch-bytes.ts";
import { encodeLargeResponse, isLargeResponse } from "./watch-encoding.ts";
import { splitFragments } from "./watch-fragments.ts";
import { withPreviousValues } from "./previous-values.ts";

/** Bytes of several revisions that go into one response. Many clients take no message above 4 MiB. */
export const MAX_MERGED_BYTES = 3 * 1024 * 1024;

/** Events that a stream answers for while it waits for room. Many streams may wait with the same ones, which count once. */
const chargedEvents = new WeakSet<Event>();

/** How a watcher wants its responses. */
export interface WatchResponseOptions {
  readonly wantsPrevious: boolean;
  readonly wantsFragments: boolean;
}

export interface WatchSenderOptions {
  readonly node: Node;
  readonly call: StreamCall<WatchRequest, WatchResponse>;
  /** A response above this is split for those who want that. */
  readonly fragmentBytes: number;
}

/**
 * Builds and sends the responses of one watch stream, one at a time. Streams share events, but each response is a copy,
 * so it is built only when it fits in the client memory budget.
 */
export class WatchSender {
  readonly #options: WatchSenderOptions;
  readonly #memory: CallMemory | undefined;
  /** What the response at hand takes. */
  #responseBytes = 0;
  #backlogBytes = 0;
  #isDraining = false;
  #isWaiting = false;
  #isClosed = false;

  constructor(options: WatchSenderOptions) {
    this.#options = options;
    this.#memory = options.call.consumer?.memory;
  }

  /** Whether this stream may hold more than it does. */
  get hasMemoryBudget(): boolean {
    return !this.#isWaiting && (this.#memory?.hasBudget(0) ?? true);
  }

  /** How much is queued. It counts while the client does not keep up: this stream may soon be the last one to hold it. */
  setBacklog(bytes: number): void {
    this.#backlogBytes = bytes;
    if (this.#isDraining) this.#reserve(this.#responseBytes);
  }

  /** Sends a response of about so many bytes. Undefined: it is sent, and the next one may follow at once. */
  send(
    response: WatchResponse,
    bytes: number,
    responseOptions: WatchResponseOptions | undefined,
  ): Promise<void> | undefined {
    if (responseOptions?.wantsPrevious) return this.#sendWithPrevious(response, responseOptions);
    if (responseOptions?.wantsFragments || isLargeResponse(response) || this.#memory?.hasBudget(bytes) === false)
      return this.#sendWithinBudget(response, bytes, responseOptions);
    return this.#options.call.send(response) ? undefined : this.#waitForDrain();
  }

  close(): void {
    this.#isClosed = true;
  }

  get #isFinished(): boolean {
    return this.#isClosed || this.#memory?.isClosed === true;
  }

  async #sendWithinBudget(
    response: WatchResponse,
    bytes: number,
    responseOptions: WatchResponseOptions | undefined,
  ): Promise<void> {
    if (!this.#tryReserve(bytes)) await this.#waitForMemory(bytes, response);
    await this.#sendParts(response, responseOptions);
    this.#reserve(0);
  }

  /**
   * Adds what each key was before. That may make a response many times larger than it was, so it goes out as several where it tells of
   * several revisions.
   */
  async #sendWithPrevious(response: WatchResponse, responseOptions: WatchResponseOptions): Promise<void> {
    const { node } = this.#options;
    let events: Event[] = [];
    let bytes = 0;
    const flush = (): Promise<void> | undefined => {
      const part = { ...response, events };
      [events, bytes] = [[], 0];
      return part.events.length > 0 ? this.#sendParts(part, responseOptions) : undefined;
    };
    for (let from = 0; from < response.events.length;) {
      let completed = await withPreviousValues(
        node,
        response.events,
        (additionalBytes) => this.#tryReserve(additionalBytes),
        from,
      );
      while (typeof completed === "number") {
        // Streams that held something while they wait could wait for each other.
        await flush();
        await this.#waitForMemory(completed, response);
        if (this.#isFinished) return;
        completed = await withPreviousValues(node, response.events, () => true, from);
      }
      from += completed.length;
      for (const revision of byRevision(completed)) {
        const additionalBytes = totalEventBytes(revision);
        if (bytes + additionalBytes > MAX_MERGED_BYTES) await flush();
        for (const event of revision) events.push(event);
        bytes += additionalBytes;
      }
      this.#reserve(bytes);
    }
    await flush();
    this.#reserve(0);
  }

  async #sendParts(response: WatchResponse, responseOptions: WatchResponseOptions | undefined): Promise<void> {
    if (this.#isFinished) return;
    const { node, call } = this.#options;
    const parts = responseOptions?.wantsFragments ? await this.#fragments(response) : [response];
    for (const part of parts) {
      const message = isLargeResponse(part) ? await encodeLargeResponse(node, part) : part;
      if (this.#isFinished) return;
      if (!call.send(message)) await this.#waitForDrain();
    }
  }

  #fragments(response: WatchResponse): readonly WatchResponse[] | Promise<readonly WatchResponse[]> {
    const { fragmentBytes } = this.#options;
    const isSmall = !isLargeResponse(response) && encodeWatchResponse(response).length < fragmentBytes;
    return response.events.length < 2 || isSmall
      ? [response]
      : this.#options.node.read(splitFragments(response, fragmentBytes));
  }

  async #waitForDrain(): Promise<void> {
    this.#isDraining = true;
    this.#reserve(this.#responseBytes);
    await this.#options.call.drained();
    this.#isDraining = false;
    this.#reserve(this.#responseBytes);
  }

  #tryReserve(bytes: number): boolean {
    if (this.#memory?.hasBudget(bytes) === false) return false;
    this.#reserve(this.#responseBytes + bytes);
    return true;
  }

  async #waitForMemory(bytes: number, { events }: WatchResponse): Promise<void> {
    const newlyCharged = events.filter((event) => !chargedEvents.has(event));
    const chargedBytes = totalEventBytes(newlyCharged);
    for (const event of newlyCharged) chargedEvents.add(event);
    this.#memory?.keep(chargedBytes);
    this.#isWaiting = true;
    this.#responseBytes = bytes;
    await this.#memory?.waitForBudget(bytes);
    this.#isWaiting = false;
    this.#memory?.keep(0 - chargedBytes);
    for (const event of newlyCharged) chargedEvents.delete(event);
  }

  #reserve(responseBytes: number): void {
    this.#responseBytes = responseBytes;
    this.#memory?.reserve(responseBytes + (this.#isDraining ? this.#backlogBytes : 0));
  }
}

/** The events of one revision at a time. */
function* byRevision(events: readonly Event[]): Generator<Event[]> {
  for (let from = 0, index = 1; index <= events.length; index++) {
    if (index < events.length && events[index]?.kv?.modRevision === events[from]?.kv?.modRevision) continue;
    yield events.slice(from, index);
    from = index;
  }
}
