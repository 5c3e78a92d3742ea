import type { ClientRequest, IncomingHttpHeaders, IncomingMessage } from "node:http";
import { hexId, type NodeId } from "../../lib/base/ids.ts";
import type { Clock, Timer } from "../../lib/ports/clock.ts";
import type { DataMismatch, PeerEvents } from "../../lib/ports/peer-handlers.ts";
import type { Message } from "../../lib/proto/raft-message.ts";
import { WireError } from "../../lib/proto/wire-error.ts";
import type { DialBackoff } from "./dial-backoff.ts";
import { MessageDecoder, MsgAppDecoder } from "./message-codec.ts";
import { EARLY_COMMIT_HEADER, getHeader, raftHeaders, type NetworkIdentity } from "./network-identity.ts";
import { readResponse, type PeerClient } from "./peer-client.ts";
import type { PeerDataCheck } from "./safeguards/peer-data-check.ts";
import { DUPLICATE_PROCESS_STATUS } from "./safeguards/peer-process-check.ts";
import type { PeerStatus } from "./peer-status.ts";
import type { StreamKind } from "./stream-writer.ts";
import { TICKET_HEADER } from "./record-tickets.ts";
import type { UrlPicker } from "./url-picker.ts";

/**
 * A stream that delivers nothing for this long counts as dead. The peer sends three heartbeats on an idle stream within
 * this time.
 */
const SILENCE_DEADLINE_MS = 5000;
/** The minimum interval between two attempts to open this stream. */
const MIN_REDIAL_INTERVAL_MS = 100;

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
  readonly events: PeerEvents;
  /** Called with the response's headers when the peer has accepted the stream. */
  readonly onAccepted: (headers: IncomingHttpHeaders) => void;
  /** Called when an established stream has closed. */
  readonly onEnded: () => void;
}

/** One connection attempt: its request, and the state of the stream once it is established. */
interface Attempt {
  readonly request: ClientRequest;
  readonly url: string;
  lastReceivedMs: number;
  hasResponse: boolean;
  end: ((reason: string) => void) | undefined;
}

/** Opens a stream to receive a peer's messages, and reopens it whenever it closes, until `close` is called. */
export class StreamReader {
  readonly #options: StreamReaderOptions;
  #attempt: Attempt | undefined;
  #redialTimer: Timer | undefined;
  #cancelDial: (() => void) | undefined;
  #lastDialMs = Number.NEGATIVE_INFINITY;
  #isClosed = false;

  constructor(options: StreamReaderOptions) {
    this.#options = options;
    this.#queueDial();
  }

  /** Checks whether anything has arrived after the given monotonic time. A connection attempt does not count. */
  hasReceivedSince(ms: number): boolean {
    return this.#attempt?.hasResponse === true && this.#attempt.lastReceivedMs > ms;
  }

  /** Restarts the read deadline after a process pause. */
  afterPause(): void {
    if (this.#attempt) this.#attempt.lastReceivedMs = this.#options.clock.monotonicMs();
  }

  /** Closes the stream if it has been silent for too long. */
  checkDeadline(): void {
    const attempt = this.#attempt;
    if (attempt && this.#options.clock.monotonicMs() - attempt.lastReceivedMs > SILENCE_DEADLINE_MS)
      this.#fail(attempt, `no data received for ${String(SILENCE_DEADLINE_MS)} ms`);
  }

  /** Cancels an attempt that is still connecting, because it may hang at the peer's old address until its timeout. */
  cancelConnecting(): void {
    if (this.#attempt?.request.socket?.connecting) this.#fail(this.#attempt, "the peer connects from a new address");
  }

  close(): void {
    this.#isClosed = true;
    this.#redialTimer?.cancel();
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
        headers: {
          ...raftHeaders(identity),
          ...dataCheck.headersFor(peerId),
          "X-Raft-To": hexId(peerId),
          ...(identity.ticket !== undefined && { [TICKET_HEADER]: identity.ticket }),
          ...(kind === "msgapp" && identity.hasEarlyCommit === true && { [EARLY_COMMIT_HEADER]: "1" }),
        },
      });
    } catch (error) {
      // Retry, because certificates that cannot be read now may be available later.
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
    // An error also closes the response, and the "close" handler deals with it.
    response.on("error", () => undefined);
    const { dataCheck, peerId, dialBackoff } = this.#options;
    // Check the response before `dialBackoff` releases queued messages, because the response may show that those
    // messages are outdated.
    const mismatch = this.#checkResponse(response);
    if (response.statusCode === 200 && !mismatch) dataCheck.recordPeer(peerId, response.headers);
    dialBackoff.onResponse();
    if (response.statusCode !== 200) this.#onRejected(attempt, response).catch(() => undefined);
    else if (mismatch) this.#fail(attempt, "the members' data has diverged");
    else if (getHeader(response.headers, "x-server-version") === undefined)
      this.#fail(attempt, "unsupported stream type");
    else this.#readStream(attempt, response);
  }

  /** Checks a response from a member of this cluster for a removal report or a data mismatch, and reports either. */
  #checkResponse({ statusCode, headers }: IncomingMessage): DataMismatch | undefined {
    const { identity, dataCheck, peerId, events } = this.#options;
    if (getHeader(headers, "x-etcd-cluster-id") !== hexId(identity.clusterId)) return undefined;
    // This is only one peer's report. `RemovalReports` decides whether to accept it.
    if (statusCode === 410) events.onRemoved(peerId);
    const mismatch = statusCode === DUPLICATE_PROCESS_STATUS ? "duplicate-self" : dataCheck.checkPeer(peerId, headers);
    if (mismatch) events.onDataMismatch(peerId, mismatch);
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
    const end = status.onStreamOpened();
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
    this.#options.onAccepted(response.headers);
  }

  #fail(attempt: Attempt, reason: string, isRefused = false): void {
    if (this.#attempt !== attempt) return;
    this.#attempt = undefined;
    attempt.request.destroy();
    const { end } = attempt;
    end?.(reason);
    if (end) this.#options.onEnded();
    // The failure of an established stream does not mean that the URL is unreachable.
    this.#retry(end ? undefined : attempt.url, reason);
    // Do this last, because the reader of the peer's other stream may dial next and must see which URL failed.
    if (!attempt.hasResponse) this.#options.dialBackoff.onFailure(isRefused);
  }

  #retry(unreachableUrl: string | undefined, reason: string): void {
    if (this.#isClosed) return;
    const { urls, clock, status } = this.#options;
    if (unreachableUrl !== undefined) {
      urls.markUnreachable(unreachableUrl);
      status.recordFailure(reason);
    }
    const waitMs = Math.max(0, this.#lastDialMs + MIN_REDIAL_INTERVAL_MS - clock.monotonicMs());
    this.#redialTimer = clock.after(waitMs, () => {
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
