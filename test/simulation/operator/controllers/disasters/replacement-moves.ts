import { parse } from "yaml";
import { ANNOTATIONS, LABELS } from "#/operator/types/names.ts";
import { BUCKET, etcdBackup, etcdBackupStore, etcdRestore } from "#/test/support/operator/operator-objects.ts";
import { DEFAULT_STORE } from "../simulated-stores.ts";
import { DisasterMoves } from "./disaster-moves.ts";
import { SimulatedArchiver } from "./simulated-archiver.ts";

const STORE_URLS = { s: DEFAULT_STORE, t: "s3://backups/other" };
const REPLACED_DATA = { Save: undefined, SaveElsewhere: { storeRef: { name: "t" } }, Discard: { discard: true } };

/** Adds the requests that replace a cluster's data, and what can go wrong with its stores and volumes meanwhile. */
export class ReplacementMoves extends DisasterMoves {
  /** The restores that were requested while the store for the replaced data was down or full, by UID. */
  restoresWithoutStore = new Map();
  #simulation;
  #objects = 0;
  #uncommittedWrites = 0;

  constructor(simulation, spec) {
    super(simulation, spec);
    this.#simulation = simulation;
    this.archiver = new SimulatedArchiver(simulation);
    simulation.objects.create("stores", etcdBackupStore({ s3: { ...BUCKET.s3, prefix: "other" } }, "t"));
  }

  write(name) {
    const result = super.write(name);
    this.archiver.follow(this.primaryOf(name));
    return result;
  }

  /** Stops the leader with entries that no other member gets, so that its log is the longest, but of an old term. */
  async stopLeader(name) {
    const raft = this.primaryOf(name);
    const running = raft?.voters.filter(({ id }) => this.#runningDisks(name).some(({ memberId }) => memberId === id));
    if (!raft || running.length - 1 <= raft.voters.length / 2) return false;
    const disk = this.disks(name).find(({ memberId }) => memberId === raft.leader);
    await this.stopPod(name, this.#ordinalOf(name, disk));
    const entries = Array.from({ length: 5 }, () => --this.#uncommittedWrites);
    return Object.assign(disk, { history: [...disk.history, ...entries], unappliedWrites: entries.length });
  }

  /** Lets only the pods with these ordinals run. They start after the others have stopped. */
  async runOnly(name, ...ordinals) {
    const { objects, environment } = this.#simulation;
    const stopped = this.claims(name).filter(({ metadata }) => !ordinals.includes(ordinalOf(metadata)));
    for (const { metadata } of stopped) {
      environment.crashing.add(metadata.uid);
      const pod = objects.find("pods", `${name}-${ordinalOf(metadata)}`);
      this.#simulation.members.processes.delete(this.#simulation.members.processOf(pod?.metadata.uid)?.ip);
    }
    for (const { metadata } of stopped) await this.stopPod(name, ordinalOf(metadata));
    for (const claim of this.claims(name).filter(({ metadata }) => ordinals.includes(ordinalOf(metadata))))
      environment.crashing.delete(claim.metadata.uid);
  }

  /** Loses the quorum before any member has applied the last write. */
  async crashAllBut(name, ...ordinals) {
    const raft = this.primaryOf(name);
    this.write(name);
    for (const disk of this.disks(name)) if (raft && disk.history === raft.history) disk.unappliedWrites = 1;
    await this.runOnly(name, ...ordinals);
  }

  /** Makes the longest log of a cluster without a quorum the one with the lowest revision. */
  lagBehindLog(name) {
    const [disk] = this.#runningDisks(name).toSorted((a, b) => (b.history?.length ?? 0) - (a.history?.length ?? 0));
    return (
      !this.primaryOf(name) &&
      disk?.history?.length > 1 &&
      Object.assign(disk, { unappliedWrites: disk.history.length - 1 })
    );
  }

  /** Takes the disk of a seed that has started, or damages its data. */
  failSeed(name, fault) {
    const { ordinal, permit, phase } = this.cluster(name).status.seeding ?? {};
    if (!permit?.started && !["Serve", "Retire"].includes(phase)) return false;
    if (fault === "Damaged")
      return this.#changeDisk(name, ordinal, { isDamaged: true, refusesToStart: true, isUnreadable: true });
    // The pod of a finished check would keep the claim.
    const { objects } = this.#simulation;
    for (const { metadata } of objects.list("jobs"))
      if (metadata.labels[LABELS.component] === "check") objects.delete("jobs", metadata.name);
    return this.loseDisk(name, ordinal);
  }

  /** Lists the ordinals that have a claim, with or without a kept copy. */
  ordinals(name, isKept = false) {
    const claims = this.claims(name).filter(
      ({ metadata }) => isKept === !!metadata.annotations?.[ANNOTATIONS.keptCopy],
    );
    return claims.map(({ metadata }) => ordinalOf(metadata));
  }

  /** Makes a volume unreadable for Jobs. */
  breakVolume(name, ordinal) {
    return this.#changeDisk(name, ordinal, { isUnreadable: true });
  }

  /** Makes a volume's snapshots lack its last writes. */
  tearLog(name, ordinal) {
    return this.#changeDisk(name, ordinal, { tornWrites: 2 });
  }

  /** Makes a volume's snapshots say that its data may be wrong. */
  corruptVolume(name, ordinal) {
    return this.#changeDisk(name, ordinal, { tornWrites: 0 });
  }

  /** Deletes the kept copies, as their runbook says. */
  releaseCopies(name) {
    const kept = this.ordinals(name, true);
    for (const ordinal of kept) this.loseDisk(name, ordinal);
    return kept.length > 0;
  }

  /** `outage` is "Down" or "Full". */
  breakStore(store, outage) {
    this.#simulation.environment.jobs.stores.outages.set(STORE_URLS[store], outage);
  }

  repairStores() {
    const { outages } = this.#simulation.environment.jobs.stores;
    return outages.size > 0 && outages.clear();
  }

  toggleArchiver(name) {
    this.archiver.isUp = !this.archiver.isUp;
    this.archiver.follow(this.primaryOf(name));
  }

  compact(name) {
    return this.primaryOf(name) !== undefined && this.archiver.onCompaction(this.primaryOf(name));
  }

  backUp(name) {
    return this.primaryOf(name) !== undefined && this.#createBackup({ clusterRef: { name } });
  }

  /** Restores in place. `source` is "First", "Latest" or "Archive", and `replacedData` a key of `REPLACED_DATA`. */
  restore(name, source = "First", replacedData = "Save") {
    return this.#createRestore(name, this.#source(name, source), REPLACED_DATA[replacedData]);
  }

  /** Runs the command that the plugin prints after a restore or a recovery. */
  undo(name) {
    const { backup } = this.cluster(name)?.status?.replacedData ?? {};
    return backup !== undefined && this.#createRestore(name, { backupRef: { name: backup } });
  }

  cancelRestores() {
    const { objects } = this.#simulation;
    const running = objects.list("restores").filter(({ status }) => !["Completed", "Failed"].includes(status?.phase));
    for (const { metadata } of running) objects.delete("restores", metadata.name);
    return running.length > 0;
  }

  /** Requests a recovery. `choice` is "Any" to name no member, or "Newest" or "Oldest" to name that running one. */
  recoverFrom(name, choice, store) {
    const { spec, status } = this.cluster(name);
    const ranked = (status.members ?? [])
      .filter(({ survivor }) => survivor)
      .toSorted((a, b) => a.survivor.rank - b.survivor.rank);
    const isBlocked = this.condition(name, "Progressing")?.reason === "RecoveryBlocked";
    if (status.quorumLostAt === undefined || (ranked.length === 0 && !isBlocked)) return false;
    const member = { Newest: ranked[0]?.name, Oldest: ranked.at(-1)?.name }[choice] ?? null;
    const [storeRef, attempt] = [store === undefined ? null : { name: store }, (spec.recovery?.attempt ?? 0) + 1];
    return this.#patchRecovery(name, { member, insteadOf: null, quorumLostAt: status.quorumLostAt, storeRef, attempt });
  }

  /** Writes the request that the condition RecoveryPossible spells out. */
  recoverAsAdvised(name) {
    const [, advice] = /set spec\.recovery: (\{.*\})/.exec(this.condition(name, "RecoveryPossible").message) ?? [];
    if (advice === undefined) return false;
    const attempt = (this.cluster(name).spec.recovery?.attempt ?? 0) + 1;
    const unset = { member: null, insteadOf: null, storeRef: null };
    return this.#patchRecovery(name, { ...unset, ...parse(advice.replace("STORE", "s")), attempt });
  }

  /** Deletes the volume of a seed that cannot be promoted, if the status says so. */
  releaseSeed(name) {
    const { message } = this.condition(name, "Progressing");
    const [, ordinal] = /cannot be promoted .*"kubectl delete pvc\/data-\w+-(\d+)/.exec(message) ?? [];
    return ordinal !== undefined && this.loseDisk(name, Number(ordinal));
  }

  /** Gives up the newer data that a blocked recovery names. */
  insist(name) {
    const newer = this.#newerMember(name);
    return newer !== undefined && this.#patchRecovery(name, { insteadOf: newer });
  }

  /** Gives up the data of a pod that does not exist. */
  mistype(name) {
    return this.cluster(name).spec.recovery !== undefined && this.#patchRecovery(name, { insteadOf: "typo" });
  }

  /** Lets a blocked recovery continue from the newer data that it names. */
  relent(name) {
    const isNamed = this.cluster(name).spec.recovery?.member !== undefined;
    return (
      isNamed && this.#newerMember(name) !== undefined && this.#patchRecovery(name, { member: null, insteadOf: null })
    );
  }

  #changeDisk(name, ordinal, fields) {
    const claim = this.#simulation.objects.find("claims", `data-${name}-${ordinal}`);
    const disk = this.#simulation.members.disks.get(claim?.metadata.uid);
    return disk?.raft !== undefined && Object.assign(disk, fields);
  }

  #newerMember(name) {
    return /insteadOf to ([\w,-]+)/.exec(this.condition(name, "Progressing")?.message)?.[1];
  }

  #patchRecovery(name, recovery) {
    this.#simulation.objects.patch("clusters", name, { spec: { recovery } });
  }

  #source(name, kind) {
    const storeRef = { name: "s" };
    if (kind === "Latest") return { latest: { storeRef, clusterName: name } };
    if (kind === "Archive")
      return { backupRef: { name: this.#createBackup({ clusterRef: { name }, fromArchive: {} }) } };
    return { backupRef: { name: "b1" } };
  }

  #createBackup(spec) {
    return this.#simulation.objects.create("backups", etcdBackup(spec, `b${++this.#objects}`)).metadata.name;
  }

  #createRestore(site, source, replacedData) {
    const { objects, environment } = this.#simulation;
    const spec = { clusterName: site, inPlace: true, source, ...(replacedData && { replacedData }) };
    const { uid } = objects.create("restores", etcdRestore(spec, `restore-${++this.#objects}`)).metadata;
    const sourceStore = source.backupRef && objects.find("backups", source.backupRef.name)?.spec.storeRef;
    const store = STORE_URLS[(replacedData?.storeRef ?? sourceStore)?.name ?? "s"];
    if (!replacedData?.discard && environment.jobs.stores.outages.has(store))
      this.restoresWithoutStore.set(uid, { site, store });
  }

  #runningDisks(name) {
    const running = [...this.#simulation.members.processes.values()].map(({ disk }) => disk);
    return this.disks(name).filter((disk) => running.includes(disk));
  }

  #ordinalOf(name, { claimUid }) {
    return ordinalOf(this.claims(name).find(({ metadata }) => metadata.uid === claimUid).metadata);
  }
}

function ordinalOf({ name }) {
  return Number(name.split("-").at(-1));
}
