import type { NodeId } from "../base/ids.ts";
import type { Clock } from "../ports/clock.ts";
import type { Logger } from "../ports/logger.ts";
import type { MemoryStorage } from "../raft/memory-storage.ts";
import type { RawNode } from "../raft/raw-node.ts";
import { LogBacklog, type BacklogSpace } from "./log-backlog.ts";
import { LogRetention } from "./log-retention.ts";

export interface MakeBacklogOptions extends BacklogSpace {
  readonly log: MemoryStorage;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Returns the Raft node. This is a function because the node is created later, and depends on the backlog. */
  readonly raft: () => Pick<RawNode, "status" | "sendHeartbeat">;
  readonly isConnected: (id: NodeId) => boolean;
  /** Called when Raft may have messages to send. */
  readonly onStepped: () => void;
}

/**
 * Creates a leader's backlog, which keeps compacted entries in temporary files for followers that are receiving a
 * snapshot. Also creates the `LogRetention` that decides which entries to keep, and connects both to Raft's follower
 * progress.
 */
export function makeBacklog(options: MakeBacklogOptions): {
  readonly backlog: LogBacklog;
  readonly retention: LogRetention;
} {
  const { log, raft, isConnected, onStepped } = options;
  const backlog = new LogBacklog({
    ...options,
    // The response to a heartbeat makes Raft fetch that follower's next entries again.
    onLoaded: () => {
      for (const [id, { next }] of raft().status().progress) if (next < log.firstIndex()) raft().sendHeartbeat(id);
      onStepped();
    },
  });
  const retention = new LogRetention({
    ...options,
    backlog,
    matchIndex: (id) => (isConnected(id) ? raft().status().progress.get(id)?.match : undefined),
  });
  return { backlog, retention };
}
