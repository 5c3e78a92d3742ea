import { includesHistory } from "../simulated-replication.ts";
import { checkAttention } from "./attention-rule.ts";
import { BrokenRule, GRACE_ROUNDS } from "./broken-rule.ts";
import { CopyRules } from "./copy-rules.ts";
import { otherSite, SITES } from "./disaster-moves.ts";
import { SuccessorRule } from "./successor-rule.ts";

const ADVICE_TO_START = /set spec\.bootstrap\.adopt to|set spec\.recovery|restore a backup|remove spec\.partner until/;

/** Checks what the operators of two sites may do and say. It judges by the volumes and the members, not by the status. */
export class DisasterRules {
  #simulation;
  #moves;
  /** The claims that held a standby's member, each with its disk. */
  #standbyDisks = new Map();
  #replicas = new Map();
  #roundsWrong = new Map();
  /** The sites that served in the last round, and those that their operators have stopped while they served. */
  #serving = [];
  #selfStopped = new Set();
  #brokenByPermit;
  #copies;
  #successors;

  constructor(simulation, moves) {
    this.#simulation = simulation;
    this.#moves = moves;
    this.#copies = new CopyRules(simulation, moves);
    this.#successors = new SuccessorRule(moves);
    simulation.members.onPermit = ({ cluster, disk }, { mode }) => {
      const { role = "Primary" } = moves.cluster(cluster).status.partner ?? {};
      if (mode === "Restore" && role !== "Primary") this.#successors.onFailover(cluster);
      const isVoter = mode !== "Join" && (mode !== "Adopt" || disk.raft.find(disk.memberId)?.isLearner === false);
      const rival = this.#moves.visiblePrimary(otherSite(cluster));
      if (mode === "New" && this.#moves.disks(otherSite(cluster)).some(({ memberId }) => memberId !== undefined))
        this.#brokenByPermit = new BrokenRule("primary", `${cluster} starts empty, although its partner has data`);
      if (mode === "New" && moves.cluster(otherSite(cluster))?.status?.clusterID !== undefined)
        this.#brokenByPermit = new BrokenRule("primary", `${cluster} starts empty, although its partner has had data`);
      if (isVoter && rival && (mode !== "Adopt" || rival !== disk.raft))
        this.#brokenByPermit = new BrokenRule("primary", `${cluster} gets a permit to ${mode} beside a primary`);
    };
  }

  /** Call it after every round. */
  check() {
    if (this.#brokenByPermit) throw this.#brokenByPermit;
    this.#copies.check();
    this.#successors.check();
    this.#checkStops();
    for (const name of SITES) {
      this.#checkVolumes(name);
      this.#checkResume(name);
      this.#tolerate("advice", name, this.#wrongAdvice(name));
      this.#tolerate("status", name, this.#wrongStatus(name));
    }
  }

  /** Call it once nothing has changed for a while. */
  checkAtRest() {
    for (const name of SITES) {
      const [size, deadEnd] = [this.#copies.wrongSize(name), this.#copies.deadEnd(name)];
      if (size !== undefined) throw new BrokenRule("size", size);
      if (deadEnd !== undefined) throw new BrokenRule("dead end", deadEnd);
      checkAttention(this.#simulation, this.#moves, name);
    }
  }

  #checkVolumes(name) {
    const { status } = this.#moves.cluster(name) ?? {};
    const claims = this.#moves.claims(name);
    for (const { metadata } of claims) {
      const disk = this.#simulation.members.disks.get(metadata.uid);
      if (disk?.raft?.find(disk.memberId)?.isStandby) this.#standbyDisks.set(metadata.uid, disk);
      if (metadata.deletionTimestamp === undefined || !this.#standbyDisks.delete(metadata.uid)) continue;
      // A failover is a person's request to replace the volumes of the former incarnation.
      const isReplaced = status?.life !== undefined && status.life !== disk.incarnation;
      if (this.#moves.lostClaims.has(metadata.uid) || isReplaced) continue;
      const isRemoved = this.#moves.primaryOf(otherSite(name))?.removed.includes(disk.memberId);
      if (!isRemoved || disk.isDiverged) throw new BrokenRule("volume", `the operator deletes ${metadata.name}`);
    }
  }

  #checkStops() {
    for (const name of SITES) {
      const isStopped = this.#simulation.objects.find("statefulSets", name)?.spec.replicas === 0;
      if (!isStopped || this.#moves.condition(name, "Ready")?.reason !== "PartnerIsPrimary")
        this.#selfStopped.delete(name);
      else if (this.#serving.includes(name)) this.#selfStopped.add(name);
    }
    this.#serving = SITES.filter((name) => this.#moves.primaryOf(name));
    if (this.#selfStopped.size === SITES.length) throw new BrokenRule("successor", "the sites have stopped each other");
  }

  /** Voters start on their own volumes without a permit, so the operator must not give them pods. */
  #checkResume(name) {
    const { metadata, spec } = this.#simulation.objects.find("statefulSets", name) ?? {};
    const hasStarted = this.#replicas.get(metadata?.uid) === 0 && spec.replicas > 0;
    this.#replicas.set(metadata?.uid, spec?.replicas);
    const rival = this.#moves.visiblePrimary(otherSite(name));
    const cluster = this.#moves.cluster(name);
    const isVoter = ({ raft, memberId, incarnation }) =>
      incarnation === (cluster.status.life ?? cluster.metadata.uid) && raft?.find(memberId)?.isLearner === false;
    if (
      hasStarted &&
      rival &&
      this.#moves.disks(name).some((disk) => isVoter(disk) && disk.raft.clusterId !== rival.clusterId)
    )
      throw new BrokenRule("primary", `${name} resumes beside a primary`);
  }

  #wrongAdvice(name) {
    const { conditions = [] } = this.#moves.cluster(name)?.status ?? {};
    const advice = conditions.find(({ message }) => ADVICE_TO_START.test(message))?.message;
    if (advice === undefined) return undefined;
    const hasNoVoter = this.#moves.disks(name).every(({ raft, memberId }) => raft?.find(memberId)?.isLearner !== false);
    if (hasNoVoter && advice.includes("adopt") && !this.#moves.isCut) return undefined;
    if (this.#moves.visiblePrimary(otherSite(name))) return `beside a primary, ${name} says "${advice}"`;
    return this.#moves.isCut && !advice.includes("cannot see")
      ? `without its partner, ${name} says "${advice}"`
      : undefined;
  }

  #wrongStatus(name) {
    const { status, spec } = this.#moves.cluster(name) ?? {};
    if (!spec?.partner || !status) return undefined;
    const primaries = SITES.flatMap((site) => this.#moves.primaryOf(site) ?? []);
    const inSync = this.#moves.condition(name, "StandbyInSync");
    if (
      primaries.length === 2 &&
      this.#moves.visiblePrimary(otherSite(name)) &&
      this.#moves.visiblePrimary(name) &&
      !status.seeding
    )
      if (inSync?.reason !== "TwoPrimaries") return `${name} reports two primaries as ${inSync?.reason}`;
    const isApart = (disk) => primaries.some(({ history }) => !includesHistory(history, disk.history));
    const isCurrent = (site) => (disk) => {
      const cluster = this.#moves.cluster(site);
      return cluster && disk.incarnation === (cluster.status?.life ?? cluster.metadata.uid);
    };
    if (!SITES.some((site) => this.#moves.disks(site).filter(isCurrent(site)).some(isApart))) return undefined;
    if (inSync?.status === "True") return `${name} is in sync`;
    const { members } = this.#simulation;
    const isSeenApart = (process) =>
      process.cluster === name &&
      !members.hiddenFromOperator.has(process.podName) &&
      members.raftOf(process) &&
      isApart(process.disk);
    const isReported = ["PartnerDiverged", "TwoPrimaries"].includes(inSync?.reason);
    if (
      inSync &&
      !isReported &&
      this.#moves.visiblePrimary(otherSite(name)) &&
      members.processes.values().some(isSeenApart)
    )
      return `${name} reports its other history as ${inSync.reason}`;
    if (status.partner?.lagRevisions !== undefined) return `${name} has a lag of ${status.partner.lagRevisions}`;
    const { message } = this.#moves.condition(name, "RecoveryPossible");
    return message.includes("no recovery is needed") ? `${name} says "${message}"` : undefined;
  }

  #tolerate(rule, name, problem) {
    const key = `${rule} ${name}`;
    const rounds = problem === undefined ? 0 : (this.#roundsWrong.get(key) ?? 0) + 1;
    this.#roundsWrong.set(key, rounds);
    if (rounds > GRACE_ROUNDS) throw new BrokenRule(rule, problem);
  }
}
