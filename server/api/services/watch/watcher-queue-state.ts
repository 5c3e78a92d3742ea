import type { RequestKeyRange } from "../../../state/auth/permission-ranges.ts";
import type { Revision } from "../../../lib/base/ids.ts";
import type { Event } from "../../../lib/proto/gen/kv_pb.js";
import type { WatchCreateRequest } from "../../../lib/proto/gen/rpc_pb.js";
import type { StoredRevision } from "../../../member/tasks/store/stored-revision.ts";
import type { EventRun } from "./event-run.ts";
import type { HistoryHold } from "./history-hold.ts";
import type { WatchResponseOptions } from "./watch-sender.ts";

/** A queued response with events. */
export interface QueuedEvents {
  readonly queueState: WatcherQueueState;
  run: EventRun;
  /** Set if the watcher wants previous values. */
  readonly history: HistoryHold | undefined;
  /** The number of control responses that had been queued before this response. */
  readonly controlResponsesBefore: number;
  /** Set if the events are read when they are sent. The run is then empty. */
  readonly stored?: StoredRevision;
}

/** Events from several revisions of history that will be sent as one response. */
interface HistoryBatch {
  readonly events: Event[];
  bytes: number;
  revisions: number;
  headerRevision: Revision;
}

/** The queue's state for one watcher: its response options and its queued responses. */
export interface WatcherQueueState extends WatchResponseOptions {
  readonly id: bigint;
  readonly keys: RequestKeyRange;
  /** The auth revision at which the user was last found to be permitted to read the keys. */
  permittedAt: number;
  readonly wantsPrevKv: boolean;
  /** Protects the previous values of a large revision while the watcher reads its events from history. */
  deferredHold: HistoryHold | undefined;
  /** The size of this watcher's queued responses. */
  queuedBytes: number;
  queuedEvents: number;
  /** The number of progress responses that had been queued before this watcher's oldest queued event. */
  progressResponsesBefore: number;
  /** The time of this watcher's last response. */
  lastResponseMs: number;
  /** If true, this watcher's queued responses are dropped instead of sent. */
  isCancelled: boolean;
  /** This watcher's last queued response. New events are merged into it if possible. */
  lastQueued: QueuedEvents | undefined;
  /**
   * The events collected so far by the current history scan, in which the watcher catches up on past revisions.
   * Undefined outside a scan.
   */
  historyBatch: HistoryBatch | undefined;
}

export function createWatcherQueueState(
  id: bigint,
  { prevKv, fragment, startRevision }: WatchCreateRequest,
  keys: RequestKeyRange,
  currentRevision: Revision,
): WatcherQueueState {
  return {
    id,
    keys,
    permittedAt: 0,
    wantsPrevKv: prevKv,
    deferredHold: undefined,
    wantsFragments: fragment,
    pastStartRevision: startRevision <= currentRevision ? Number(startRevision) : 0,
    queuedBytes: 0,
    queuedEvents: 0,
    progressResponsesBefore: 0,
    lastResponseMs: Number.NEGATIVE_INFINITY,
    isCancelled: false,
    lastQueued: undefined,
    historyBatch: undefined,
  };
}

export function emptyHistoryBatch(): HistoryBatch {
  return { events: [], bytes: 0, revisions: 0, headerRevision: 0 };
}
