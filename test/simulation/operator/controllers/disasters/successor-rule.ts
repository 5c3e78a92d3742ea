import { BrokenRule, GRACE_ROUNDS } from "./broken-rule.ts";
import { otherSite, SITES } from "./disaster-moves.ts";

/**
 * Checks that a site stops when it sees its successor serve, and does not serve as a primary again on the same volumes
 * until the other site follows it. If both sites fail over during one cut of the link, neither is the other's successor.
 */
export class SuccessorRule {
  #moves;
  /** By site: the claims that it had when its standby failed over, and for how many rounds it has seen the result. */
  #replaced = new Map();
  #roundsStopped = new Map();
  #failedOverInCut = new Set();

  constructor(moves) {
    this.#moves = moves;
  }

  /** Call it when a failover gets its permit in this site. */
  onFailover(name) {
    const disks = this.#moves.disks(otherSite(name));
    const voters = disks.filter(({ raft, memberId }) => raft?.find(memberId)?.isLearner === false);
    this.#replaced.set(otherSite(name), { disks: voters, clusterId: voters[0]?.raft.clusterId, roundsSeen: 0 });
    this.#replaced.delete(name);
    if (this.#failedOverInCut.has(otherSite(name))) this.#replaced.clear();
    this.#failedOverInCut.add(name);
    this.#roundsStopped.clear();
  }

  check() {
    if (!this.#moves.isCut) this.#failedOverInCut.clear();
    for (const name of SITES) {
      const replaced = this.#replaced.get(name);
      const cluster = this.#moves.cluster(name);
      if (!replaced || cluster?.spec.ignoreSuccessor !== undefined) continue;
      const rival = cluster && this.#moves.visiblePrimary(otherSite(name));
      const isSeen = rival && rival.clusterId !== replaced.clusterId;
      if (replaced.roundsSeen <= GRACE_ROUNDS) replaced.roundsSeen = isSeen ? replaced.roundsSeen + 1 : 0;
      const hasSeen = replaced.roundsSeen > GRACE_ROUNDS;
      const raft = this.#moves.primaryOf(name);
      if (raft && this.#moves.isFollowing(otherSite(name), raft)) this.#replaced.delete(name);
      const isOnOldVolume = this.#moves.disks(name).some((disk) => disk.raft === raft && replaced.disks.includes(disk));
      if (raft && isOnOldVolume && this.#roundsStopped.get(name) > GRACE_ROUNDS)
        throw new BrokenRule("successor", `${name} serves again, although it has seen its successor`);
      const mustStop = isSeen && raft?.clusterId === replaced.clusterId && isOnOldVolume && !cluster.spec.paused;
      replaced.roundsBeside = mustStop ? (replaced.roundsBeside ?? 0) + 1 : 0;
      if (replaced.roundsBeside > GRACE_ROUNDS)
        throw new BrokenRule("successor", `${name} still serves, although it sees its successor`);
      this.#roundsStopped.set(name, raft || !hasSeen ? 0 : (this.#roundsStopped.get(name) ?? 0) + 1);
    }
  }
}
