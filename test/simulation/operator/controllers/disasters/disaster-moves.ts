import { incarnationOf } from "#/operator/types/cluster/incarnation.ts";
import { findCondition } from "#/operator/types/condition.ts";
import { LABELS } from "#/operator/types/names.ts";
import { etcdRestore } from "#/test/support/operator/operator-objects.ts";
import { replicate } from "../simulated-replication.ts";
import { createSite, partnerOf, requestSwitchover } from "../two-sites.ts";

export const SITES = ["x", "y"];
export const otherSite = (name) => partnerOf(name).name;

/** What can happen to two sites, and what a person can do about it. Each move returns false if it is not possible. */
export class DisasterMoves {
  isCut = false;
  /** The UIDs of the claims that a disaster or a person has deleted. */
  lostClaims = new Set();
  #copies = new Map(SITES.map((name) => [name, []]));
  #writes = 0;
  #restores = 0;
  #simulation;
  #spec;

  constructor(simulation, spec) {
    this.#simulation = simulation;
    this.#spec = { ...spec, deletionPolicy: "Retain" };
    simulation.beforeReconcile = () => {
      for (const raft of simulation.members.allRafts) raft.isCut = this.isCut;
    };
  }

  cluster(name) {
    return this.#simulation.objects.find("clusters", name);
  }

  condition(name, type) {
    return findCondition(this.cluster(name)?.status?.conditions, type);
  }

  claims(name) {
    return this.#simulation.objects.list("claims").filter(({ metadata }) => metadata.labels[LABELS.cluster] === name);
  }

  /** Returns the cluster in which this site's members are the serving voters, if there is one. */
  primaryOf(name) {
    const isOwn = ({ peerUrl }) => new URL(peerUrl).hostname.startsWith(`${name}-`);
    return this.#simulation.members.allRafts.find((raft) => raft.isServing && raft.voters.every(isOwn));
  }

  /** Returns that cluster if the other site's operator can see it. */
  visiblePrimary(name) {
    const { members } = this.#simulation;
    const raft = this.isCut ? undefined : this.primaryOf(name);
    const isSeen = (process) => members.raftOf(process) === raft && !members.hiddenFromOperator.has(process.podName);
    return raft && members.processes.values().some((process) => process.cluster === name && isSeen(process))
      ? raft
      : undefined;
  }

  /** Checks whether a running member of the site hears from this cluster's leader. */
  isFollowing(name, raft) {
    const { members } = this.#simulation;
    return members.processes
      .values()
      .some(
        (process) => process.cluster === name && members.raftOf(process) === raft && raft.serves(process.disk.memberId),
      );
  }

  /** Returns the disks of the claims that are not being deleted. */
  disks(name) {
    const staying = this.claims(name).filter(({ metadata }) => metadata.deletionTimestamp === undefined);
    return staying.flatMap(({ metadata }) => this.#simulation.members.disks.get(metadata.uid) ?? []);
  }

  /** Checks whether a volume of the site's current data is down. */
  hasStoppedMember(name) {
    const incarnation = incarnationOf(this.cluster(name));
    const isStopped = ({ claimUid }) => this.#simulation.environment.crashing.has(claimUid);
    return this.disks(name).some((disk) => isStopped(disk) && (disk.incarnation ?? incarnation) === incarnation);
  }

  write(name) {
    const raft = this.primaryOf(name);
    if (!raft) return false;
    raft.history = [...raft.history, ++this.#writes];
    return replicate(this.#simulation.members);
  }

  wait() {}

  toggleLink() {
    this.isCut = !this.isCut;
    this.#simulation.beforeReconcile();
  }

  /** Copies the site's claims with their volumes, as a backup of its namespace does. */
  copyVolumes(name) {
    const claims = this.claims(name).map((claim) => {
      return { claim, disk: { ...this.#simulation.members.disks.get(claim.metadata.uid) } };
    });
    const { raft } = claims.find(({ disk }) => disk.raft)?.disk ?? {};
    if (!raft || claims.some(({ disk }) => disk.raft !== raft)) return false;
    const { clusterId, removed, history, revisionOffset, switchovers } = raft;
    const state = { clusterId, removed, history, revisionOffset, switchovers, members: structuredClone(raft.members) };
    const isStandby = raft.find(claims[0].disk.memberId)?.isStandby;
    return this.#copies.get(name).push({ claims, state, followed: isStandby ? raft : undefined });
  }

  /** Brings the site back from a copy of its volumes, and applies its manifest. */
  async restoreVolumes(name, age) {
    const copies = this.#copies.get(name);
    if (copies.length === 0) return false;
    const { claims, state, followed } = copies[age % copies.length];
    await this.loseSite(name);
    const { members, objects } = this.#simulation;
    // A standby's copy catches up with its cluster, unless that now expects its members to vote.
    const canFollow = followed?.switchovers === state.switchovers;
    const raft = canFollow ? followed : Object.assign(members.newRaft(), structuredClone(state));
    for (const { claim, disk } of claims) {
      const { name: claimName, namespace, labels, annotations, finalizers } = claim.metadata;
      const metadata = { name: claimName, namespace, labels, annotations, finalizers };
      const { uid } = objects.create("claims", { ...claim, metadata }).metadata;
      objects.setStatus("claims", claimName, claim.status);
      members.disks.set(uid, { ...disk, claimUid: uid, raft });
    }
    return this.applyManifest(name);
  }

  async loseSite(name) {
    const { objects } = this.#simulation;
    await this.deleteSite(name);
    for (const { metadata } of objects.list("jobs"))
      if (metadata.labels[LABELS.cluster] === name) objects.delete("jobs", metadata.name);
    this.#deleteClaims(this.claims(name));
    await this.#settle();
  }

  /** Deletes the EtcdCluster without its operator's help, and keeps its claims. */
  async deleteSite(name) {
    const { objects } = this.#simulation;
    if (!this.cluster(name)) return false;
    objects.patch("clusters", name, { metadata: { finalizers: [] } });
    objects.delete("clusters", name);
    return this.#settle();
  }

  applyManifest(name) {
    return !this.cluster(name) && createSite(this.#simulation, name, this.#spec);
  }

  loseDisk(name, ordinal) {
    const { objects } = this.#simulation;
    const pod = `${name}-${ordinal}`;
    if (!objects.find("pods", pod) || !objects.find("claims", `data-${pod}`)) return false;
    this.#deleteClaims([objects.get("claims", `data-${pod}`)]);
    return objects.delete("pods", pod);
  }

  /** Loses every volume of a site, whose EtcdCluster stays. */
  loseDisks(name) {
    const lost = this.claims(name).filter(({ metadata }) => this.loseDisk(name, metadata.name.split("-").at(-1)));
    return lost.length > 0 && this.#settle();
  }

  /** Loses the disk of a primary that has only one voter, as it has just after a failover. */
  loseOnlyVoter(name) {
    const [voter, other] = this.primaryOf(name)?.voters ?? [];
    return voter !== undefined && !other && this.loseDisk(name, /-(\d+)\./.exec(voter.peerUrl)[1]);
  }

  /** Keeps a pod from running on its volume. */
  stopPod(name, ordinal) {
    const { objects, environment } = this.#simulation;
    const claim = objects.find("claims", `data-${name}-${ordinal}`);
    if (!claim || !objects.find("pods", `${name}-${ordinal}`)) return false;
    environment.crashing.add(claim.metadata.uid);
    objects.delete("pods", `${name}-${ordinal}`);
    return this.#settle();
  }

  startPods(name) {
    const { crashing } = this.#simulation.environment;
    return this.claims(name).filter(({ metadata }) => crashing.delete(metadata.uid)).length > 0;
  }

  async stopPods(name) {
    for (const { metadata } of this.claims(name)) await this.stopPod(name, metadata.name.split("-").at(-1));
  }

  /** Stops the site's running pods, and then starts the stopped ones. */
  async swapPods(name) {
    const { crashing } = this.#simulation.environment;
    const stopped = this.claims(name).filter(({ metadata }) => crashing.has(metadata.uid));
    if (stopped.length === 0) return false;
    await this.stopPods(name);
    for (const { metadata } of stopped) crashing.delete(metadata.uid);
    return true;
  }

  /** Makes a pod run without responding, for longer than the operator waits for such a pod. */
  async silencePod(name, ordinal) {
    const { members } = this.#simulation;
    members.hiddenFromOperator.add(`${name}-${ordinal}`);
    await this.#simulation.runRound();
    this.#simulation.passTime(700_000);
  }

  /** Makes a pod silent, and removes the members from the status, as a hibernation does. */
  async forgetMembers(name, ordinal) {
    if (!this.cluster(name)?.status) return false;
    await this.silencePod(name, ordinal);
    return this.#simulation.objects.setStatus("clusters", name, { members: [] });
  }

  endSilence() {
    return this.#simulation.members.hiddenFromOperator.size > 0 && this.#simulation.members.hiddenFromOperator.clear();
  }

  /** Stops the site's members as the runbook says, or lets the operator start them again. */
  toggleFence(name) {
    const { objects } = this.#simulation;
    if (!this.cluster(name) || !objects.find("statefulSets", name)) return false;
    const paused = !this.cluster(name).spec.paused;
    this.#patch(name, { paused });
    return !paused || objects.patch("statefulSets", name, { spec: { replicas: 0 } });
  }

  switchOver(name) {
    const { role, switchovers } = this.cluster(name)?.status?.partner ?? {};
    if (role !== "Standby" || this.condition(name, "SwitchoverPossible")?.status !== "True") return false;
    return requestSwitchover(this.#simulation, name, switchovers + 1);
  }

  /** Requests a failover or a recovery, whatever the status advises. */
  recover(name, hasStore) {
    const { quorumLostAt, members = [] } = this.cluster(name)?.status ?? {};
    const { name: member } =
      members.find(({ survivor }) => survivor?.rank === 1) ?? members.find(({ phase }) => phase === "Running") ?? {};
    if (quorumLostAt === undefined || member === undefined) return false;
    return this.#patch(name, {
      recovery: { member, quorumLostAt, storeRef: hasStore ? { name: "s" } : null, attempt: 1 },
    });
  }

  ignoreSuccessor(name, clusterId) {
    return this.#patch(name, { ignoreSuccessor: clusterId });
  }

  scale(name, replicas) {
    return this.#patch(name, { replicas });
  }

  withdraw(name) {
    return this.cluster(name)?.spec.recovery !== undefined && this.#patch(name, { recovery: null });
  }

  /** Requests the adoption of the retained claims, whatever the status advises. */
  adopt(name) {
    const adopt = this.claims(name)[0]?.metadata.labels[LABELS.clusterUid];
    const cluster = this.cluster(name);
    return (
      cluster !== undefined &&
      ![undefined, cluster.metadata.uid].includes(adopt) &&
      this.#patch(name, { bootstrap: { adopt } })
    );
  }

  restoreInPlace(name) {
    if (this.cluster(name)?.status?.clusterID === undefined) return false;
    this.#simulation.environment.jobs.stores.addForeign("old");
    const spec = { clusterName: name, inPlace: true, source: { snapshot: { storeRef: { name: "s" }, key: "old" } } };
    return this.#simulation.objects.create("restores", etcdRestore(spec, `r${++this.#restores}`));
  }

  /** Does what the site's status advises. */
  async followAdvice(name) {
    const [ready, recovery] = ["Ready", "RecoveryPossible"].map((type) => this.condition(name, type));
    if (!ready) return this.applyManifest(name);
    if (ready.message.includes("remove spec.recovery, and then")) return this.withdraw(name);
    if (ready.message.includes("set spec.bootstrap.adopt to")) return this.adopt(name);
    if (recovery.status === "True") return this.recover(name, recovery.message.includes("storeRef"));
    if (ready.reason === "PartnerDiverged" && this.primaryOf(otherSite(name))) return this.toggleFence(otherSite(name));
    if (ready.reason !== "PartnerIsPrimary") return false;
    await this.loseSite(name);
    return this.applyManifest(name);
  }

  #patch(name, spec) {
    this.#simulation.objects.patch("clusters", name, { spec });
  }

  #deleteClaims(claims) {
    for (const { metadata } of claims) {
      this.lostClaims.add(metadata.uid);
      this.#simulation.objects.delete("claims", metadata.name);
    }
  }

  /** Lets Kubernetes catch up while no operator runs. */
  async #settle() {
    while (this.#simulation.environment.step() !== undefined);
    await new Promise((resolve) => setImmediate(resolve));
  }
}
