import { hexId, type NodeId } from "../../base/ids.ts";
import type { Logger } from "../../ports/logger.ts";
import { isKvorumOnlyEntry } from "../../proto/kvorum-only.ts";
import type { Entry } from "../../proto/raft-message.ts";

const WITHHELD_MESSAGE =
  "a member runs etcd, which cannot apply a membership change that it lacks. It gets a snapshot once the other members " +
  "have completed that change. If they have no quorum without it, start it with Kvorum again until it has caught up";

/**
 * Tells Raft which entries a follower cannot apply because it runs etcd. A member can go back to etcd at any restart, and
 * this member learns that only from the new process. Until then the transport keeps such entries from it.
 */
export class EtcdPeers {
  readonly #isEtcd: (id: NodeId) => boolean;
  readonly #logger: Logger;
  /** The members whose current process has been logged. */
  readonly #logged = new Set<NodeId>();

  constructor(isEtcd: (id: NodeId) => boolean, logger: Logger) {
    this.#isEtcd = isEtcd;
    this.#logger = logger;
  }

  readonly cannotApply = (id: NodeId, entry: Entry): boolean => {
    if (!isKvorumOnlyEntry(entry) || !this.#isEtcd(id)) return false;
    if (!this.#logged.has(id)) this.#logger.warn(WITHHELD_MESSAGE, { "remote-peer-id": hexId(id) });
    this.#logged.add(id);
    return true;
  };

  onPeerProcess(id: NodeId): void {
    this.#logged.delete(id);
  }
}
