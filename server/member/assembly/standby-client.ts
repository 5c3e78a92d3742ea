import type { NodeId } from "../../lib/base/ids.ts";
import type { Recovered } from "../data-dir/recovered.ts";
import type { StandbyClient } from "../../lib/ports/log.ts";

/** Creates the callbacks with which the log protects a standby and its cluster. */
export function standbyClient({ selfId, replica, hasHadStandby, divergence }: Recovered): StandbyClient {
  const member = (id: NodeId) => replica.machine.membership.member(id);
  return {
    divergence,
    isStandby() {
      const self = member(selfId);
      return self?.isStandby === true && self.isLearner;
    },
    appliedTerms: () => replica.machine.terms.upTo(replica.machine.consistentIndex),
    mustRunKvorum(id) {
      const { membership } = replica.machine;
      if (!membership.hasSeenStandby && !hasHadStandby) return false;
      // A new member may also get the entries of a standby that has since been removed.
      const peer = member(id);
      return peer !== undefined && (peer.name === "" || membership.members.some(({ isStandby }) => isStandby));
    },
  };
}
