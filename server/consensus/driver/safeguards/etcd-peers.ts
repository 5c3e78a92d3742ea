import { hexId, type NodeId } from "../../../lib/base/ids.ts";
import type { LogClient } from "../../../lib/ports/log.ts";
import type { Logger } from "../../../lib/ports/logger.ts";
import { isKvorumOnlyEntry } from "../../../lib/proto/kvorum-only.ts";
import type { Entry } from "../../../lib/proto/raft-message.ts";

const WITHHELD_MESSAGE =
  "a member runs etcd, which cannot apply a membership change that it lacks. It gets a snapshot once the other members " +
  "have completed that change. If they have no quorum without it, start it with Kvorum again until it has caught up";
const IGNORED_MESSAGE =
  "ignoring a member that runs etcd, because it would apply the changes of a standby differently. Start it with " +
  "Kvorum, or remove it. If it has never served, empty its data directory first";

export interface EtcdPeersOptions {
  readonly client: Pick<LogClient, "mustRunKvorum">;
  readonly isEtcd: (id: NodeId) => boolean;
  /** Checks whether this member is the leader, and replicates its log to the peer. */
  readonly isFollower: (id: NodeId) => boolean;
  readonly logger: Logger;
}

/**
 * Keeps from an etcd what it cannot apply. A member can go back to etcd at any restart, and this member learns that only
 * from the new process. Until then the transport keeps such entries from it.
 */
export class EtcdPeers {
  readonly #options: EtcdPeersOptions;
  /** The members whose current process has been logged, for each of the two messages. */
  readonly #withheld = new Set<NodeId>();
  readonly #ignored = new Set<NodeId>();

  constructor(options: EtcdPeersOptions) {
    this.#options = options;
  }

  /** Tells Raft which entries a follower cannot apply. */
  readonly cannotApply = (id: NodeId, entry: Entry): boolean => {
    const { isEtcd, logger } = this.#options;
    if (!isKvorumOnlyEntry(entry) || !isEtcd(id)) return false;
    if (!this.#withheld.has(id)) logger.warn(WITHHELD_MESSAGE, { "remote-peer-id": hexId(id) });
    this.#withheld.add(id);
    return true;
  };

  /**
   * Checks whether a message from this peer must be dropped before it reaches Raft. The leader of a cluster that has had
   * a standby ignores an etcd, which would reject membership changes that the others apply. Such an etcd is a new member,
   * or one that went back to etcd before it learned of the standby.
   */
  shouldDrop(id: NodeId): boolean {
    const { client, isEtcd, isFollower, logger } = this.#options;
    if (!isEtcd(id) || !client.mustRunKvorum(id) || !isFollower(id)) return false;
    if (!this.#ignored.has(id)) logger.error(IGNORED_MESSAGE, { "remote-peer-id": hexId(id) });
    this.#ignored.add(id);
    return true;
  }

  onPeerProcess(id: NodeId): void {
    this.#withheld.delete(id);
    this.#ignored.delete(id);
  }
}
