import type { ClientRequest, IncomingMessage } from "node:http";
import { hexId, type NodeId } from "../base/ids.ts";
import type { Clock, Timer } from "../ports/clock.ts";
import type { DataMismatch } from "../ports/peer-handlers.ts";
import type { Message } from "../proto/raft-message.ts";
import { WireError } from "../proto/wire-error.ts";
import type { DialBackoff } from "./dial-backoff.ts";
import { MessageDecoder, MsgAppDecoder } from "./message-codec.ts";
import { getHeader, raftHeaders, type NetworkIdentity } from "./network-identity.ts";
import { readResponse, type PeerClient } from "./peer-client.ts";
import type { PeerDataCheck } from "./safeguards/peer-data-check.ts";
import { DUPLICATE_PROCESS_STATUS } from "./safeguards/peer-process-check.ts";
import type { PeerStatus } from "./peer-status.ts";
import type { StreamKind } from "./stream-writer.ts";
import type { UrlPicker } from "./url-picker.ts";

/** A stream on which nothing has come for so long is dead: link heartbeats come three times as often. */
const SILENCE_DEADLINE_MS = 5000;
/** At most one attempt of this stream in this time. */
const REDIAL_MS = 100;

export interface StreamReaderOptions {
  readonly kind: StreamKind;
  readonly identity: NetworkIdentity;
  readonly dataCheck: PeerDataCheck;
  readonly peerId: NodeId;
  readonly urls: UrlPicker;
  readonly client: PeerClient;
  readonly clock: Clock;
  readonly status: PeerStatus;
  readonly dialBackoff: DialBackoff;
  readonly onMessages: (messages: readonly Message[], bytes: number) => void;
  /** The peer knows that this member was removed. */
  readonly onRemoved: () => void;
  readonly onDataMismatch: (mismatch: DataMismatch) => void;
  /** A stream that was up has ended. */
  readonly onEnded: () => void;
}

/** One attempt: its request, and the stream once it has begun. */
interface Attempt {
  readonly request: ClientRequest;
  readonly url: string;
  lastReceivedMs: number;
  hasResponse: boolean;
  end: ((reason: string) => void) | undefined;
}

/** A stream that this member opens to hear a peer's messages; opened again whenever it ends, for ever. */
export class StreamReader {
  readonly #options: StreamReaderOptions;
  #attempt: Attempt | undefined;
  #redial: Timer | undefined;
  #cancelDial: (() => void) | undefined;
  #lastDialMs = Number.NEGATIVE_INFINITY;
  #isClosed = false;

  constructor(options: StreamReaderOptions) {
    this.#options = options;
    this.#queueDial();
  }

  /** Whether something has come since a moment. */
  hasReceivedSince(ms: number): boolean {
    return this.#attempt !== undefined && this.#attempt.lastReceivedMs > ms;
  }

  /** Its deadline begins anew. */
  afterPause(): void {
    if (this.#attempt) this.#attempt.lastReceivedMs = this.#options.clock.monotonicMs();
  }

  /** Gives up a stream that has gone silent. */
  checkDeadline(): void {
    const attempt = this.#attempt;
    if (attempt && this.#options.clock.monotonicMs() - attempt.lastReceivedMs > SILENCE_DEADLINE_MS)
      this.#fail(attempt, `no data received for ${String(SILENCE_DEADLINE_MS)} ms`);
  }

  close(): void {
    this.#isClosed = true;
    this.#redial?.cancel();
    this.#cancelDial?.();
    if (this.#attempt) this.#fail(this.#attempt, "stopped");
  }

  #queueDial(): void {
    this.#cancelDial = this.#options.dialBackoff.enqueue(() => {
      this.#dial();
    });
  }

  #dial(): void {
    const { kind, identity, dataCheck, peerId, urls, client, clock, dialBackoff } = this.#options;
    this.#lastDialMs = clock.monotonicMs();
    const url = urls.pick();
    let request: ClientRequest;
    try {
      request = client.open({
        method: "GET",
        url,
        path: `/raft/stream/${kind}/${hexId(identity.selfId)}`,
        headers: { ...raftHeaders(identity), ...dataCheck.headersFor(peerId), "X-Raft-To": hexId(peerId) },
      });
    } catch (error) {
      // Certificates that cannot be read now may be there the next time.
      this.#retry(url, (error as Error).message);
      dialBackoff.onFailure();
      return;
    }
    const attempt: Attempt = { request, url, lastReceivedMs: this.#lastDialMs, hasResponse: false, end: undefined };
    this.#attempt = attempt;
    request.on("error", (error: NodeJS.ErrnoException) => {
      this.#fail(attempt, error.message, error.code === "ECONNREFUSED");
    });
    request.on("response", (response) => {
      if (this.#attempt === attempt) this.#onResponse(attempt, response);
    });
    request.end();
  }

  #onResponse(attempt: Attempt, response: IncomingMessage): void {
    attempt.lastReceivedMs = this.#options.clock.monotonicMs();
    attempt.hasResponse = true;
    // Errors of a response also end it; "close" tells.
    response.on("error", () => undefined);
    const { dataCheck, peerId, dialBackoff } = this.#options;
    // Before the gate lets messages go that the answer may show to be out of date.
    const mismatch = this.#checkResponse(response);
    if (response.statusCode === 200 && !mismatch) dataCheck.recordPeer(peerId, response.headers);
    dialBackoff.onResponse();
    if (response.statusCode !== 200) this.#onRejected(attempt, response).catch(() => undefined);
    else if (mismatch) this.#fail(attempt, "the members' data has diverged");
    else if (getHeader(response.headers, "x-server-version") === undefined)
      this.#fail(attempt, "unsupported stream type");
    else this.#readStream(attempt, response);
  }

  /** Passes on what a member of this cluster says of this member and of its own data. */
  #checkResponse({ statusCode, headers }: IncomingMessage): DataMismatch | undefined {
    const { identity, dataCheck, peerId, onRemoved, onDataMismatch } = this.#options;
    if (getHeader(headers, "x-etcd-cluster-id") !== hexId(identity.clusterId)) return undefined;
    // Whether that is so, others have to say, too.
    if (statusCode === 410) onRemoved();
    const mismatch = statusCode === DUPLICATE_PROCESS_STATUS ? "duplicate-self" : dataCheck.checkPeer(peerId, headers);
    if (mismatch) onDataMismatch(mismatch);
    return mismatch;
  }

  async #onRejected(attempt: Attempt, response: IncomingMessage): Promise<void> {
    const status = `HTTP status ${String(response.statusCode)}`;
    try {
      const { body } = await readResponse(response);
      this.#fail(attempt, `${status}: ${body.toString("utf8").trim()}`);
    } catch {
      this.#fail(attempt, status);
    }
  }

  #readStream(attempt: Attempt, response: IncomingMessage): void {
    const { kind, identity, dataCheck, peerId, clock, status, dialBackoff, onMessages } = this.#options;
    const end = status.streamUp();
    dialBackoff.onStreamOpened();
    const stopTracking = kind === "message" ? dataCheck.processes.trackResponder(peerId, response.headers) : undefined;
    attempt.end = (reason) => {
      stopTracking?.();
      dialBackoff.onStreamClosed();
      end(reason);
    };
    const decoder =
      kind === "msgapp" ? new MsgAppDecoder({ local: identity.selfId, remote: peerId }) : new MessageDecoder();
    response.on("data", (chunk: Buffer) => {
      if (this.#attempt !== attempt) return;
      attempt.lastReceivedMs = clock.monotonicMs();
      const messages = decodeChunk(decoder, chunk);
      if (messages instanceof WireError) this.#fail(attempt, messages.message);
      else onMessages(messages, chunk.length);
    });
    response.on("close", () => {
      this.#fail(attempt, "the peer closed the stream");
    });
  }

  #fail(attempt: Attempt, reason: string, isRefused = false): void {
    if (this.#attempt !== attempt) return;
    this.#attempt = undefined;
    attempt.request.destroy();
    const { end } = attempt;
    end?.(reason);
    if (end) this.#options.onEnded();
    // A stream that was up says nothing about the URL.
    this.#retry(end ? undefined : attempt.url, reason);
    // The other stream may be next, and is to see which URL failed.
    if (!attempt.hasResponse) this.#options.dialBackoff.onFailure(isRefused);
  }

  #retry(unreachableUrl: string | undefined, reason: string): void {
    if (this.#isClosed) return;
    const { urls, clock, status } = this.#options;
    if (unreachableUrl !== undefined) {
      urls.markUnreachable(unreachableUrl);
      status.down(reason);
    }
    const waitMs = Math.max(0, this.#lastDialMs + REDIAL_MS - clock.monotonicMs());
    this.#redial = clock.after(waitMs, () => {
      this.#queueDial();
    });
  }
}

function decodeChunk(decoder: MessageDecoder | MsgAppDecoder, chunk: Uint8Array): readonly Message[] | WireError {
  try {
    return decoder.push(chunk);
  } catch (error) {
    if (error instanceof WireError) return error;
    throw error;
  }
}
