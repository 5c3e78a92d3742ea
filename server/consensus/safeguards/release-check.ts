import { hexId, type NodeId } from "../../base/ids.ts";
import type { LogClient } from "../../ports/log.ts";
import type { Logger } from "../../ports/logger.ts";
import type { RawNode } from "../../raft/raw-node.ts";

/** An unknown peer can use any ID, so the map needs a limit. */
const MAX_UNCHECKED_PEERS = 256;

const REFUSAL_MESSAGE =
  "ignoring a member that runs etcd or a release without standbys, because it would apply the changes of a standby " +
  "differently. Start it with this release of Kvorum, or remove it. If it has never served, empty its data directory first";

export interface ReleaseCheckOptions {
  readonly raft: Pick<RawNode, "status">;
  readonly client: Pick<LogClient, "needsStandbySupport" | "hasStandbySupport">;
  readonly isEtcd: (id: NodeId) => boolean;
  readonly logger: Logger;
}

/**
 * Keeps etcd and releases without standbys from joining a cluster that has one. They would reject membership changes
 * that the others apply. They refuse format 3, so such a process has an empty log, or is an etcd whose member went back
 * to etcd before it learned of the standby. The leader ignores a process until it has shown its release.
 */
export class ReleaseCheck {
  readonly #options: ReleaseCheckOptions;
  readonly #peers = new Map<NodeId, { state: "unchecked" | "checking" | "refused" }>();

  constructor(options: ReleaseCheckOptions) {
    this.#options = options;
  }

  onPeerProcess(peer: NodeId, mayBeEmpty: boolean): void {
    this.#peers.delete(peer);
    if (mayBeEmpty && this.#peers.size < MAX_UNCHECKED_PEERS) this.#peers.set(peer, { state: "unchecked" });
  }

  /** Checks whether a message from this peer must be dropped before it reaches Raft. */
  shouldDrop(peer: NodeId): boolean {
    const { raft, client, isEtcd } = this.#options;
    if (!this.#peers.has(peer) || !client.needsStandbySupport(peer)) return false;
    const match = raft.status().progress.get(peer)?.match;
    // An etcd may have inherited the progress of a Kvorum process.
    return match === 0 || (match !== undefined && isEtcd(peer));
  }

  /** Followers check too, so that a new leader need not wait. */
  tick(): void {
    const { client, logger } = this.#options;
    for (const [peer, check] of this.#peers) {
      if (check.state !== "unchecked" || !client.needsStandbySupport(peer)) continue;
      check.state = "checking";
      client.hasStandbySupport(peer).then(
        (isSupported) => {
          check.state = "refused";
          if (!isSupported) logger.error(REFUSAL_MESSAGE, { "remote-peer-id": hexId(peer) });
          else if (this.#peers.get(peer) === check) this.#peers.delete(peer);
        },
        () => (check.state = "unchecked"),
      );
    }
  }
}
