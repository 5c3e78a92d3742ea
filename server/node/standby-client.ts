import type { NodeId } from "../base/ids.ts";
import type { Recovered } from "../data-dir/recovered.ts";
import type { StandbyClient } from "../ports/log.ts";
import type { PeerCalls } from "../ports/network.ts";

/** A call may have to open a connection to the other site first. */
const CALL_TIMEOUT_MS = 3000;

/** Creates the callbacks with which the log protects a standby and its cluster. */
export function standbyClient(
  { selfId, replica, hasHadStandby, divergence }: Recovered,
  calls: PeerCalls,
): StandbyClient {
  const member = (id: NodeId) => replica.machine.membership.member(id);
  return {
    divergence,
    isStandby() {
      const self = member(selfId);
      return self?.isStandby === true && self.isLearner;
    },
    appliedTerms: () => replica.machine.terms.upTo(replica.machine.consistentIndex),
    needsStandbySupport(id) {
      const { membership } = replica.machine;
      if (!membership.hasSeenStandby && !hasHadStandby) return false;
      // A new member may also get the entries of a standby that has since been removed.
      const peer = member(id);
      return peer !== undefined && (peer.name === "" || membership.members.some(({ isStandby }) => isStandby));
    },
    hasStandbySupport: async (id) =>
      (await calls.version(member(id)?.peerUrls ?? [], CALL_TIMEOUT_MS)).standby === true,
  };
}
