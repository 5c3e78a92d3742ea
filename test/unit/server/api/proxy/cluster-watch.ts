import { create } from "@bufbuild/protobuf";
import { byteString } from "#/server/lib/base/byte-string.ts";
import { FROM_NOW_ON } from "#/server/client/watch-position.ts";
import type { Event } from "#/server/lib/proto/gen/kv_pb.js";
import { WatchResponseSchema, type WatchResponse } from "#/server/lib/proto/gen/rpc_pb.js";
import { spanContains, type KeySpan } from "#/server/api/proxy/keys/key-span.ts";
import type { WatchSink } from "#/server/api/proxy/watch/watch-ranges.ts";

/** The events of one revision. */
export interface RevisionEvents {
  readonly revision: bigint;
  readonly events: readonly Event[];
}

/** The cluster state that watches read. */
export interface WatchedHistory {
  readonly revision: bigint;
  readonly compactedTo: bigint;
  readonly history: readonly RevisionEvents[];
}

/** Simulates the transmission of a response. Resolves to `false` if the response and its connection are lost. */
export type Transmit = () => Promise<boolean>;

/**
 * A simulated upstream watch that sends the same responses as etcd: a creation response, events grouped by revision, a
 * progress notification when no events remain, and a cancellation if its start revision is compacted. Each header
 * carries the store's revision. After a lost connection, the watch resumes at the sink's `nextRevision`.
 */
export class ClusterWatch {
  readonly #cluster: WatchedHistory;
  readonly #span: KeySpan;
  readonly #sink: WatchSink;
  readonly #transmit: Transmit;
  #isClosed = false;
  #isRunning = false;
  #isEstablished = false;
  #hasSentCreated = false;
  #startRevision = FROM_NOW_ON;
  #historyIndex = 0;
  #progressRevision = 0n;

  constructor(cluster: WatchedHistory, span: KeySpan, sink: WatchSink, transmit: Transmit) {
    this.#cluster = cluster;
    this.#span = span;
    this.#sink = sink;
    this.#transmit = transmit;
  }

  close(): void {
    this.#isClosed = true;
  }

  /** Delivers all pending responses. */
  async run(): Promise<void> {
    if (this.#isRunning) return;
    this.#isRunning = true;
    for (let next = this.#nextResponse(); next && !this.#isClosed; next = this.#nextResponse()) {
      const isLost = !(await this.#transmit());
      if (this.#isClosed) return;
      if (isLost) this.#isEstablished = false;
      else this.#deliver(next);
    }
    this.#isRunning = false;
  }

  #deliver(response: WatchResponse): void {
    this.#hasSentCreated ||= response.created;
    this.#isClosed = response.canceled;
    this.#sink.deliver(response);
  }

  #nextResponse(): WatchResponse | undefined {
    const header = { revision: this.#cluster.revision };
    if (!this.#isEstablished) {
      this.#establish();
      const { compactedTo } = this.#cluster;
      const isCompacted = this.#startRevision < compactedTo;
      if (isCompacted) return create(WatchResponseSchema, { header, canceled: true, compactRevision: compactedTo });
      // A resumed watch sends no second creation response, because its clients have already received one.
      if (!this.#hasSentCreated) return create(WatchResponseSchema, { header, created: true });
    }
    const events = this.#nextEvents();
    if (events) return create(WatchResponseSchema, { header, events: [...events] });
    if (this.#progressRevision >= header.revision) return undefined;
    this.#progressRevision = header.revision;
    return create(WatchResponseSchema, { header });
  }

  #establish(): void {
    const { nextRevision } = this.#sink;
    this.#isEstablished = true;
    this.#startRevision = nextRevision === FROM_NOW_ON ? this.#cluster.revision + 1n : nextRevision;
    this.#historyIndex = 0;
    this.#progressRevision = 0n;
  }

  #nextEvents(): readonly Event[] | undefined {
    const { history } = this.#cluster;
    for (let entry = history[this.#historyIndex++]; entry; entry = history[this.#historyIndex++]) {
      if (entry.revision < this.#startRevision) continue;
      const events = entry.events.filter(({ kv }) => spanContains(this.#span, byteString(kv!.key)));
      if (events.length > 0) return events;
    }
    this.#historyIndex = history.length;
    return undefined;
  }
}
