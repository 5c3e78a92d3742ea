import type { CallMemory } from "../../memory/call-memory.ts";
import type { Node } from "../../node/node.ts";
import type { Event } from "../../proto/gen/kv_pb.js";
import type { WatchRequest, WatchResponse } from "../../proto/gen/rpc_pb.js";
import { encodeWatchResponse } from "../../proto/watch-codec.ts";
import type { StreamCall } from "../../rpc/service.ts";
import { bytesIn } from "./watch-bytes.ts";
import { encodedResponse, isLargeResponse } from "./watch-encoding.ts";
import { splitFragments } from "./watch-fragments.ts";
import { withPreviousValues } from "./watch-previous.ts";

/** Bytes of several revisions that go into one response. Many clients take no message above 4 MiB. */
export const MAX_MERGED_BYTES = 3 * 1024 * 1024;

/** Events that a stream answers for while it waits for room. Many streams may wait with the same ones, which count once. */
const counted = new WeakSet<Event>();

/** How a watcher wants its responses. */
export interface ResponseForm {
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
  #makingBytes = 0;
  #backlogBytes = 0;
  #isDraining = false;
  #isWaiting = false;
  #isClosed = false;

  constructor(options: WatchSenderOptions) {
    this.#options = options;
    this.#memory = options.call.consumer?.memory;
  }

  /** Whether this stream may hold more than it does. */
  get hasRoom(): boolean {
    return !this.#isWaiting && (this.#memory?.hasRoom(0) ?? true);
  }

  /** How much is queued. It counts while the client does not keep up: this stream may soon be the last one to hold it. */
  setBacklog(bytes: number): void {
    this.#backlogBytes = bytes;
    if (this.#isDraining) this.#reserve(this.#makingBytes);
  }

  /** Sends a response of about so many bytes. Undefined: it is sent, and the next one may follow at once. */
  send(response: WatchResponse, bytes: number, form: ResponseForm | undefined): Promise<void> | undefined {
    if (form?.wantsPrevious) return this.#sendWithPrevious(response, form);
    if (form?.wantsFragments || isLargeResponse(response) || this.#memory?.hasRoom(bytes) === false)
      return this.#sendInRoom(response, bytes, form);
    return this.#options.call.send(response) ? undefined : this.#drained();
  }

  close(): void {
    this.#isClosed = true;
  }

  get #isOver(): boolean {
    return this.#isClosed || this.#memory?.isClosed === true;
  }

  async #sendInRoom(response: WatchResponse, bytes: number, form: ResponseForm | undefined): Promise<void> {
    if (!this.#takeRoom(bytes)) await this.#waitForRoom(bytes, response);
    await this.#sendParts(response, form);
    this.#reserve(0);
  }

  /**
   * Adds what each key was before. That may make a response many times larger than it was, so it goes out as several where it tells of
   * several revisions.
   */
  async #sendWithPrevious(response: WatchResponse, form: ResponseForm): Promise<void> {
    const { node } = this.#options;
    let events: Event[] = [];
    let bytes = 0;
    const flush = (): Promise<void> | undefined => {
      const part = { ...response, events };
      [events, bytes] = [[], 0];
      return part.events.length > 0 ? this.#sendParts(part, form) : undefined;
    };
    for (let from = 0; from < response.events.length;) {
      let completed = await withPreviousValues(node, response.events, (more) => this.#takeRoom(more), from);
      while (typeof completed === "number") {
        // Streams that held something while they wait could wait for each other.
        await flush();
        await this.#waitForRoom(completed, response);
        if (this.#isOver) return;
        completed = await withPreviousValues(node, response.events, () => true, from);
      }
      from += completed.length;
      for (const revision of byRevision(completed)) {
        const more = bytesIn(revision);
        if (bytes + more > MAX_MERGED_BYTES) await flush();
        for (const event of revision) events.push(event);
        bytes += more;
      }
      this.#reserve(bytes);
    }
    await flush();
    this.#reserve(0);
  }

  async #sendParts(response: WatchResponse, form: ResponseForm | undefined): Promise<void> {
    if (this.#isOver) return;
    const { node, call } = this.#options;
    const parts = form?.wantsFragments ? await this.#fragments(response) : [response];
    for (const part of parts) {
      const message = isLargeResponse(part) ? await encodedResponse(node, part) : part;
      if (this.#isOver) return;
      if (!call.send(message)) await this.#drained();
    }
  }

  #fragments(response: WatchResponse): readonly WatchResponse[] | Promise<readonly WatchResponse[]> {
    const { fragmentBytes } = this.#options;
    const isSmall = !isLargeResponse(response) && encodeWatchResponse(response).length < fragmentBytes;
    return response.events.length < 2 || isSmall
      ? [response]
      : this.#options.node.read(splitFragments(response, fragmentBytes));
  }

  async #drained(): Promise<void> {
    this.#isDraining = true;
    this.#reserve(this.#makingBytes);
    await this.#options.call.drained();
    this.#isDraining = false;
    this.#reserve(this.#makingBytes);
  }

  #takeRoom(bytes: number): boolean {
    if (this.#memory?.hasRoom(bytes) === false) return false;
    this.#reserve(this.#makingBytes + bytes);
    return true;
  }

  async #waitForRoom(bytes: number, { events }: WatchResponse): Promise<void> {
    const own = events.filter((event) => !counted.has(event));
    const ownBytes = bytesIn(own);
    for (const event of own) counted.add(event);
    this.#memory?.keep(ownBytes);
    this.#isWaiting = true;
    this.#makingBytes = bytes;
    await this.#memory?.waitForRoom(bytes);
    this.#isWaiting = false;
    this.#memory?.keep(0 - ownBytes);
    for (const event of own) counted.delete(event);
  }

  #reserve(makingBytes: number): void {
    this.#makingBytes = makingBytes;
    this.#memory?.reserve(makingBytes + (this.#isDraining ? this.#backlogBytes : 0));
  }
}

/** The events of one revision at a time. */
function* byRevision(events: readonly Event[]): Generator<Event[]> {
  for (let from = 0, at = 1; at <= events.length; at++) {
    if (at < events.length && events[at]?.kv?.modRevision === events[from]?.kv?.modRevision) continue;
    yield events.slice(from, at);
    from = at;
  }
}
