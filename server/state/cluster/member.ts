import type { NodeId } from "../../lib/base/ids.ts";

/** A member's entry in the cluster's replicated membership. */
export interface Member {
  readonly id: NodeId;
  readonly peerUrls: readonly string[];
  readonly isLearner: boolean;
  /** Empty until the member has published its attributes. */
  readonly name: string;
  readonly clientUrls: readonly string[];
  /** The voter that this learner will replace. The learner may share that voter's peer URLs until then. */
  readonly replaces: NodeId | undefined;
  /**
   * Set for a voter that a joint configuration is removing or demoting. It stays a voter until the cluster leaves the
   * joint configuration, because its vote may be needed.
   */
  readonly isLeaving?: true;
  /**
   * Set for a member of the standby: a learner that serves clients as a follower does, and that only a switchover
   * promotes. A leaving voter with this mark becomes such a learner.
   */
  readonly isStandby?: true;
}

/** The cluster-wide downgrade job. */
export interface DowngradeInfo {
  readonly isEnabled: boolean;
  readonly targetVersion: string;
}
