import { Fifo } from "../../lib/base/fifo.ts";
import { hexId, type NodeId } from "../../lib/base/ids.ts";
import type { PeerEvents } from "../../lib/ports/peer-handlers.ts";
import { encodeMessage } from "../../lib/proto/raft-codec.ts";
import type { Message } from "../../lib/proto/raft-message.ts";
import { getHeader, messageHeaders, type NetworkIdentity } from "./network-identity.ts";
import type { PeerResponse, PeerClient } from "./peer-client.ts";
import type { PeerDataCheck } from "./safeguards/peer-data-check.ts";
import type { PeerStatus } from "./peer-status.ts";
import type { UrlPicker } from "./url-picker.ts";

/** The limits on concurrent requests and on queued messages, as in etcd's pipeline. */
const MAX_REQUESTS = 4;
export const MAX_PIPELINED_MESSAGES = 64;
/** The size limit of the queued entries. The message that exceeds the limit is the last one accepted. */
const MAX_PIPELINED_BYTES = 64 * 1024 * 1024;
/**
 * A message that the peer has not accepted within this time counts as lost (etcd's connection write deadline). No
 * proposal waits this long for its result.
 */
const POST_TIMEOUT_MS = 5000;

export interface PipelineOptions {
  readonly identity: NetworkIdentity;
  readonly dataCheck: PeerDataCheck;
  readonly peerId: NodeId;
  readonly urls: UrlPicker;
  readonly client: PeerClient;
  readonly status: PeerStatus;
  /** Checks whether the peer is known to be reachable. Until it is, messages wait for `resume` or `drop`. */
  readonly mayPost: () => boolean;
  readonly onSent: (bytes: number) => void;
  readonly onLost: () => void;
  readonly events: PeerEvents;
}

/**
 * Sends single messages by POST /raft while there is no stream. They may arrive out of order. No message is sent twice,
 * because a proposal would be applied twice, and etcd 3.6 may serve a stale read after a duplicate ReadIndex.
 */
export class Pipeline {
  readonly #options: PipelineOptions;
  readonly #queue = new Fifo<{ readonly message: Message; readonly bytes: number }>();
  #queuedBytes = 0;
  #activeRequests = 0;

  constructor(options: PipelineOptions) {
    this.#options = options;
  }

  /** Whether the next message would be posted immediately. */
  get isIdle(): boolean {
    return this.#queue.length === 0 && this.#activeRequests < MAX_REQUESTS && this.#options.mayPost();
  }

  /** Queues a message. Returns false if the queue is full. */
  push(message: Message): boolean {
    if (this.#queue.length >= MAX_PIPELINED_MESSAGES || this.#queuedBytes >= MAX_PIPELINED_BYTES) return false;
    const bytes = payloadBytes(message);
    this.#queue.push({ message, bytes });
    this.#queuedBytes += bytes;
    this.resume();
    return true;
  }

  /** Sends queued messages, up to the limit on concurrent requests, if the peer is reachable. */
  resume(): void {
    while (this.#activeRequests < MAX_REQUESTS && this.#options.mayPost()) {
      const next = this.#queue.take();
      if (!next) return;
      this.#queuedBytes -= next.bytes;
      this.#activeRequests++;
      void this.#post(next.message).finally(() => {
        this.#activeRequests--;
        this.resume();
      });
    }
  }

  /** Drops the queued messages and reports them as lost. */
  drop(): void {
    const hadQueuedMessages = this.#queue.length > 0;
    this.close();
    if (hadQueuedMessages) this.#options.onLost();
  }

  close(): void {
    this.#queue.clear();
    this.#queuedBytes = 0;
  }

  async #post(message: Message): Promise<void> {
    const { identity, dataCheck, peerId, urls, client, status, onSent, onLost, events } = this.#options;
    const url = urls.pick();
    const body = encodeMessage(message);
    try {
      const response = await client.call({
        method: "POST",
        url,
        path: "/raft",
        body,
        timeoutMs: POST_TIMEOUT_MS,
        headers: {
          "Content-Type": "application/protobuf",
          ...messageHeaders(identity, message),
          ...dataCheck.headersFor(peerId),
        },
      });
      if (isRemovalReport(response, message, identity)) events.onRemoved(peerId);
      if (response.status !== 204) throw new Error(describeRejection(response));
      status.markActive();
      onSent(body.length);
    } catch (error) {
      urls.markUnreachable(url);
      status.recordFailure((error as Error).message);
      onLost();
    }
  }
}

/**
 * Checks whether a response reports that this member was removed. etcd's response refers to the `from` field of the
 * message. That field may name another member, because a forwarded proposal keeps its original sender.
 */
export function isRemovalReport(
  response: PeerResponse,
  message: Message,
  { selfId, clusterId }: NetworkIdentity,
): boolean {
  const isSameCluster = getHeader(response.headers, "x-etcd-cluster-id") === hexId(clusterId);
  return response.status === 403 && isSameCluster && message.from === selfId;
}

/** Formats the response with which a peer rejected a message. */
export function describeRejection({ status, body }: PeerResponse): string {
  return `HTTP status ${String(status)}: ${body.toString("utf8", 0, 200).trim()}`;
}

function payloadBytes({ entries }: Message): number {
  let bytes = 0;
  for (const entry of entries) bytes += entry.data?.length ?? 0;
  return bytes;
}
