import type { MessageInitShape } from "@bufbuild/protobuf";
import type { Event } from "../lib/proto/gen/kv_pb.js";
import type { WatchCreateRequest_FilterType, WatchRequestSchema, WatchResponse } from "../lib/proto/gen/rpc_pb.js";
import { FOLLOWS_REDIRECTS, type CallOptions, type DuplexStream } from "./calls.ts";
import { CompactedError } from "./compacted-error.ts";
import { isRateRefusal, isTokenRejection, isWatchLimitRefusal } from "./transient-failure.ts";
import { resumingStream } from "./resuming-stream.ts";
import { realTiming, type Timing } from "./timing.ts";
import { nextRevisionAfter } from "./watch-position.ts";
import { WatchRefusedError } from "./watch-refused-error.ts";

/** The keys to watch and the revision to start from. */
export interface WatchOptions {
  readonly key: Uint8Array;
  /** The exclusive end of the key range. Omit it to watch only `key`. For a prefix, use `prefixEnd`. */
  readonly rangeEnd?: Uint8Array;
  /** The first revision to deliver. By default, the watch delivers only changes made after it is created. */
  readonly startRevision?: number;
  /** If true, each event includes the key's previous value. */
  readonly prevKv?: boolean;
  /** If true, the watch also yields periodic batches without events, which report the revision that it has reached. */
  readonly progressNotify?: boolean;
  readonly filters?: readonly WatchCreateRequest_FilterType[];
  /** Stops the watch without an error. */
  readonly signal?: AbortSignal;
}

/** All events of one or more revisions. A batch without events is a progress report. */
export interface WatchBatch {
  /** The revision up to which all changes have been delivered. */
  readonly revision: number;
  readonly events: readonly Event[];
}

/** The part of `Client` that a watch uses. */
export interface WatchClient {
  readonly watch: {
    watch(options?: CallOptions): DuplexStream<MessageInitShape<typeof WatchRequestSchema>, WatchResponse>;
  };
  connect(): Promise<void>;
  forgetLogin(): void;
}

/**
 * Call metadata that makes a member cancel the watch when it has no leader or is impaired. Otherwise the watch would receive no events
 * for as long as that member is partitioned.
 */
const WATCH_METADATA = { hasleader: "true", ...FOLLOWS_REDIRECTS };

/**
 * Yields every change exactly once and in order. If the connection breaks, the watch resumes after the last delivered
 * revision, on another endpoint if necessary. To stop watching, leave the loop or abort `options.signal`.
 *
 * Throws a `CompactedError` if changes were compacted before they could be delivered, a `WatchRefusedError` if the
 * server rejects the watch, and an `RpcError` if it rejects the login.
 */
export async function* watchChanges(
  client: WatchClient,
  options: WatchOptions,
  timing: Timing = realTiming,
): AsyncGenerator<WatchBatch, void> {
  const position: Position = { next: BigInt(options.startRevision ?? 0), wasCreated: false };
  yield* resumingStream({ client, timing, signal: options.signal }, () => watchOnce(client, options, position));
}

/** The revision from which a watch resumes. */
interface Position {
  next: bigint;
  /** Whether a server has accepted this watch before. */
  wasCreated: boolean;
}

/**
 * Runs a watch on one stream until the server closes it. Yields undefined when the server confirms that the watch was
 * created.
 */
async function* watchOnce(
  client: WatchClient,
  options: WatchOptions,
  position: Position,
): AsyncGenerator<WatchBatch | undefined, void> {
  const { signal } = options;
  const stream = client.watch.watch({ metadata: WATCH_METADATA });
  const cancel = (): void => stream.cancel();
  signal?.addEventListener("abort", cancel);
  try {
    if (signal?.aborted === true) return;
    await stream.send({ requestUnion: { case: "createRequest", value: createRequest(options, position) } });
    /** A revision with many events arrives in fragments. It counts as delivered only after the last fragment. */
    let pendingEvents: Event[] = [];
    for await (const response of stream) {
      const revision = Number(response.header?.revision ?? 0n);
      position.next = nextRevisionAfter(response, position.next);
      if (response.compactRevision !== 0n) throw new CompactedError(Number(response.compactRevision));
      if (response.created && !response.canceled) {
        position.wasCreated = true;
        yield undefined;
      } else if (response.canceled) {
        if (isTemporaryRefusal(response.cancelReason, position)) return;
        if (!isTokenRejection(response.cancelReason)) throw new WatchRefusedError(response.cancelReason);
        return client.forgetLogin();
      } else if (response.events.length === 0) {
        if (options.progressNotify === true) yield { revision, events: [] };
      } else {
        pendingEvents = [...pendingEvents, ...response.events];
        if (response.fragment) continue;
        const events = pendingEvents;
        pendingEvents = [];
        yield { revision: Number(events.at(-1)?.kv?.modRevision ?? 0n), events };
      }
    }
  } finally {
    signal?.removeEventListener("abort", cancel);
    stream.cancel();
  }
}

/** After a broken connection, the member may still count the earlier watch against the limit on watches. */
function isTemporaryRefusal(reason: string, { wasCreated }: Position): boolean {
  return isRateRefusal(reason) || (wasCreated && isWatchLimitRefusal(reason));
}

function createRequest(options: WatchOptions, { next }: Position) {
  const { key, rangeEnd, prevKv = false, filters = [] } = options;
  return {
    key,
    ...(rangeEnd !== undefined && { rangeEnd }),
    startRevision: next,
    prevKv,
    // Always request progress notifications, so that an idle watch does not have to resume from a very old revision.
    progressNotify: true,
    filters: [...filters],
    fragment: true,
  };
}
