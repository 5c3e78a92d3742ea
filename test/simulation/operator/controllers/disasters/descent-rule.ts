import { isDeepStrictEqual } from "node:util";
import { BrokenRule } from "./broken-rule.ts";
import { SITES } from "./disaster-moves.ts";

/** Checks that `status.lineage` and `status.lastFailover` tell where the data of `status.clusterID` has come from. */
export class DescentRule {
  /** The true descent of each seed. */
  #descents = new Map();
  #simulation;
  #moves;

  constructor(simulation, moves) {
    this.#simulation = simulation;
    this.#moves = moves;
  }

  check(seeds) {
    for (const seed of seeds) this.#descents.set(seed, this.#descentOf(seed));
    for (const site of SITES) {
      const { metadata, status } = this.#moves.cluster(site) ?? {};
      if (status?.clusterID === undefined) continue;
      const { causes = [undefined, "Create"], ...truth } = this.#find(metadata.uid, status.clusterID) ?? {};
      const { cause, parent: { member: _member, ...parent } = {} } = status.lineage ?? {};
      if (!truth.isInDoubt && !isDeepStrictEqual(status.lastFailover, truth.lastFailover))
        throw wrong(site, status.lastFailover, truth.lastFailover);
      if (!causes.includes(cause)) throw wrong(site, cause, causes);
      if (status.lineage?.parent && !isDeepStrictEqual(parent, truth.parent)) throw wrong(site, parent, truth.parent);
    }
  }

  #descentOf({ site, clusterUid, recovery, isPromoted, source: { raft, clusterID, revision } }) {
    const parent = { clusterID, revision };
    if (!recovery) return { causes: ["Restore"], parent };
    // In the middle of a switchover, both sites vote.
    if (raft.isSwitching) return { causes: ["Failover", "Recovery"], parent, isInDoubt: true };
    const wasPrimary = raft.voters.some(({ peerUrl }) => new URL(peerUrl).hostname.startsWith(`${site}-`));
    if (wasPrimary) return { ...this.#find(clusterUid, clusterID), causes: ["Recovery"], parent };
    // A site that promotes a kept copy of the standby's data is a primary already.
    const hasFailedOver = this.#descents.keys().some((seed) => seed.site === site);
    const causes = isPromoted && hasFailedOver ? ["Failover", "Recovery"] : ["Failover"];
    return { causes, parent, lastFailover: { formerClusterID: clusterID, revision } };
  }

  /** Returns the descent of a cluster that this EtcdCluster has started from a seed. */
  #find(uid, clusterId) {
    const { rafts } = this.#simulation.members;
    const isMatch = ({ clusterUid, incarnation }) =>
      clusterUid === uid && rafts.get(incarnation)?.clusterId === clusterId;
    return this.#descents.get(this.#descents.keys().find(isMatch));
  }
}

function wrong(site, reported, truth) {
  return new BrokenRule("descent", `${site} reports ${JSON.stringify(reported)} instead of ${JSON.stringify(truth)}`);
}
