import type { NodeId } from "../../lib/base/ids.ts";
import type { Clock } from "../../lib/ports/clock.ts";
import type { Logger } from "../../lib/ports/logger.ts";
import type { Network } from "../../lib/ports/network.ts";
import type { MemoryStorage } from "../raft/memory-storage.ts";
import type { RawNode } from "../raft/raw-node.ts";
import type { Wal } from "../../storage/wal/wal.ts";
import { LogBacklog } from "./log-backlog.ts";
import { LogRetention, type PeerPosition, type RetentionSpace } from "./log-retention.ts";

export interface MakeBacklogOptions extends RetentionSpace {
  readonly selfId: NodeId;
  readonly wal: Wal;
  readonly log: MemoryStorage;
  readonly clock: Clock;
  readonly logger: Logger;
  /** These are functions, because the Raft node and the network are created later. */
  readonly raft: () => Pick<RawNode, "status" | "sendHeartbeat">;
  readonly network: () => Pick<Network, "activeSinceMs" | "isEtcd" | "reportedIndex">;
  /** Called when Raft may have messages to send. */
  readonly onStepped: () => void;
}

/**
 * Creates the backlog, which serves compacted entries from the WAL, and the `LogRetention` that decides which of them to
 * keep. It connects both to the progress of the other members.
 */
export function makeBacklog(options: MakeBacklogOptions): {
  readonly backlog: LogBacklog;
  readonly retention: LogRetention;
} {
  const { log, raft, onStepped } = options;
  const backlog = new LogBacklog({
    ...options,
    // The response to a heartbeat makes Raft fetch that follower's next entries again.
    onLoaded: () => {
      for (const [id, { next }] of raft().status().progress) if (next < log.firstIndex()) raft().sendHeartbeat(id);
      onStepped();
    },
  });
  return { backlog, retention: new LogRetention({ ...options, backlog, peers: () => peerPositions(options) }) };
}

/**
 * A Kvorum member reports its position to every peer. A leader also keeps the entry from which Raft would probe. It never
 * goes by a higher one than the report, because it would miss the entries in between once it no longer leads.
 */
function peerPositions({ selfId, log, raft, network }: MakeBacklogOptions): readonly PeerPosition[] {
  const { configuration, progress } = raft().status();
  const { incoming, outgoing, learners } = configuration;
  const ids = [...new Set([...incoming, ...outgoing, ...learners])].filter((id) => id !== selfId);
  return ids.map((id) => {
    const { match, next = Infinity } = progress.get(id) ?? {};
    // Only the leader learns the position of an etcd.
    const known = network().isEtcd(id) ? match : network().reportedIndex(id);
    const probed = match !== undefined && match > 0 ? match : next - 1;
    const isBehind = known !== undefined && Math.max(known, match ?? 0) + 1 < log.firstIndex();
    return {
      id,
      index: Math.min(known ?? 0, probed),
      isBehind,
      isConnected: network().activeSinceMs(id) !== undefined,
    };
  });
}
