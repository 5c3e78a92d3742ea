import { incarnationOf } from "#/operator/types/cluster/incarnation.ts";
import { BrokenRule } from "./broken-rule.ts";
import { SITES } from "./disaster-moves.ts";

/** Checks what may happen to the copies of an acknowledged write. It judges by the disks, whatever has deleted them. */
export class CopyRules {
  #simulation;
  #moves;
  #judged = new Set();

  constructor(simulation, moves) {
    this.#simulation = simulation;
    this.#moves = moves;
  }

  /** Without a person's consent, the operator's deletion of a volume leaves two other copies of each of its writes. */
  check() {
    for (const name of SITES) {
      for (const { metadata } of this.#moves.claims(name)) {
        if (metadata.deletionTimestamp === undefined || this.#judged.has(metadata.uid)) continue;
        this.#judged.add(metadata.uid);
        if (this.#moves.lostClaims.has(metadata.uid) || this.#hasConsent(name)) continue;
        const others = SITES.flatMap((site) => this.#moves.disks(site));
        const copies = (write) => others.filter(({ history = [] }) => history.includes(write)).length;
        const { history = [] } = this.#simulation.members.disks.get(metadata.uid) ?? {};
        const left = Math.min(...history.map(copies));
        if (left === 0) throw new BrokenRule("last copy", `the operator deletes ${metadata.name}`);
        if (left === 1) throw new BrokenRule("second copy", `one copy is left without ${metadata.name}`);
      }
    }
  }

  /** A primary at rest, whose members all run, has its size. */
  wrongSize(name) {
    const [raft, cluster] = [this.#moves.primaryOf(name), this.#moves.cluster(name)];
    if (!raft || !this.#isUndisturbed(name) || raft.voters.length === cluster.spec.replicas) return undefined;
    const own = this.#moves.disks(name).filter((disk) => disk.raft === raft);
    if (raft.voters.some(({ id }) => !own.some(({ memberId }) => memberId === id))) return undefined;
    return `${name} stays at ${raft.voters.length} voters: ${this.#moves.condition(name, "Ready").message}`;
  }

  /** If neither site serves, a site that has lost its members' volumes, but still has an earlier copy, offers that. */
  deadEnd(name) {
    const cluster = this.#moves.cluster(name);
    if (!this.#isUndisturbed(name) || SITES.some((site) => this.#moves.primaryOf(site))) return undefined;
    if (cluster.status.seeding?.snapshot) return undefined;
    const disks = this.#moves.disks(name).filter(({ history = [] }) => history.length > 0);
    const isEarlier = ({ incarnation }) =>
      incarnation !== incarnationOf(cluster) && incarnation.startsWith(cluster.metadata.uid);
    const { status, reason, message } = this.#moves.condition(name, "RecoveryPossible");
    const canRun = ({ claimUid }) => !this.#simulation.environment.crashing.has(claimUid);
    if (!disks.some(canRun) || !disks.every(isEarlier) || status === "True") return undefined;
    const hasAdvice = ["PartnerIsPrimary", "RecoveryBlocked", "RestoreBlocked"].some((blocked) =>
      [reason, this.#moves.condition(name, "Ready").reason].includes(blocked),
    );
    return hasAdvice ? undefined : `${name} has a copy, but says "${message}"`;
  }

  /** A restore in place and a recovery through a store replace every volume, and one member has only one. */
  #hasConsent(name) {
    const { spec, status } = this.#moves.cluster(name) ?? {};
    return status?.seeding?.snapshot !== undefined || spec?.replicas === 1;
  }

  #isUndisturbed(name) {
    const cluster = this.#moves.cluster(name);
    const isSilent = this.#simulation.members.hiddenFromOperator.values().some((pod) => pod.startsWith(name));
    return cluster?.status?.conditions && !cluster.spec.paused && !isSilent && !this.#moves.hasStoppedMember(name);
  }
}
