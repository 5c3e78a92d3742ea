import type { Revision } from "../../../lib/base/ids.ts";
import type { Event } from "../../../lib/proto/gen/kv_pb.js";
import type { StoredRevision } from "./stored-revision.ts";

/** The receiver of a watcher's events. */
export interface WatchSink {
  /** Called before `deliver`. If it returns false, the watcher reads these events from history once the sink is ready. */
  hasMemoryFor?(events: readonly Event[], revision: Revision): boolean;
  /**
   * Delivers all matching events of one revision, in order. For live events, `headerRevision` is the revision of the
   * events. For events from history, it is the store's current revision. Returns false to pause delivery. The watcher
   * then reads the remaining events from history.
   */
  deliver(events: readonly Event[], revision: Revision, headerRevision: Revision): boolean;
  /** Like `deliver`, for events that are too large to hold. The sink is not ready until it has read them. */
  deliverStored(events: StoredRevision, revision: Revision, headerRevision: Revision): void;
  /** Called when a synced watcher must read the current revision from history, because it is large. */
  onDeferred?(): void;
  /** Called when the watcher becomes unsynced and must read history. */
  onBehind?(): void;
  /**
   * Called when a pass through the history begins and when it ends. The events in between may be sent together. A pass
   * that holds too many events ends and begins again. A removed watcher gets no further call.
   */
  onCatchUpPass?(state: "begun" | "ended"): void;
  /** Called when the history that the watcher needs has been compacted. The watcher has been removed. */
  onCompacted(compactRevision: Revision): void;
  /** Called when the record of an event is unreadable, and no peer has it. The watcher has been removed. */
  onUnreadable(): void;
  /** Whether the sink accepts events again after it has stopped delivery. */
  isReady(): boolean;
}
