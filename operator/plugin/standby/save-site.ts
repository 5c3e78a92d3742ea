import { randomBytes } from "node:crypto";
import { deleteObject } from "../../kube/delete-object.ts";
import { backupKind, clusterKind } from "../../kube/kvorum-kinds.ts";
import { inheritedFrom, withInheritedMetadata } from "../../resources/inherited-metadata.ts";
import { isKeptClaim } from "../../resources/storage/claim-record.ts";
import { compareSnapshots, containsLog, type SnapshotPosition } from "../../types/backup/snapshot-position.ts";
import { isStored, judgeSnapshot } from "../../types/backup/snapshot-verdict.ts";
import { BACKUP_NAME_MAX, type EtcdBackup } from "../../types/backup/etcd-backup.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { wasBootstrapped } from "../../types/cluster/incarnation.ts";
import { findCondition } from "../../types/condition.ts";
import { API_VERSION } from "../../types/kind.ts";
import { claimName, LABELS, ordinalOfClaim, ordinalOfPod, podName } from "../../types/names.ts";
import { backupProgress } from "../commands/backup.ts";
import { follow, labeled, reread } from "../follow.ts";
import { PluginError } from "../plugin-error.ts";
import type { SavedData } from "../replaced-data.ts";
import { fence } from "./fence.ts";
import type { Site } from "./partner-site.ts";
import { siteClaims, type SiteClaim } from "./remove-site.ts";

/** One run of `saveSite`. */
interface Saving extends Site {
  readonly store: string;
  /** The start of its backups' names. */
  readonly prefix: string;
  readonly timeoutMs: number | undefined;
}

/** Returns the claims that may hold data. The others have no volume, or were made for a site that has never had data. */
export function claimsWithData(cluster: EtcdCluster, claims: readonly SiteClaim[]): readonly SiteClaim[] {
  const isNew = !wasBootstrapped(cluster) && !cluster.spec.bootstrap;
  return claims.filter(({ metadata: { labels, deletionTimestamp }, status }) => {
    const isEmpty = status?.phase === "Pending" || (isNew && labels?.[LABELS.clusterUid] === cluster.metadata.uid);
    return !isEmpty && deletionTimestamp === undefined;
  });
}

/** Returns the error for a site whose data cannot be saved. */
export function notSavedError(name: string, cause: string): PluginError {
  const ways = "To save them in another store, pass --store. To delete them without a snapshot, pass --discard-writes";
  return new PluginError(`${name} keeps its volumes, because they have no whole snapshot: ${cause}. ${ways}`);
}

/**
 * Saves the data of a site's volumes in a store. Returns the snapshots that stay, the most advanced one first.
 *
 * A revision does not prove that the primary has a volume's writes, because a site that has come back from older volumes
 * uses revisions again. So every volume with data is read.
 */
export async function saveSite(site: Site, store: string, timeoutMs?: number): Promise<readonly SavedData[]> {
  const { session, cluster } = site;
  const suffix = `-replaced-${randomBytes(4).toString("hex")}`;
  const base = cluster.metadata.name.slice(0, BACKUP_NAME_MAX - `${suffix}-v99`.length);
  const saving = { ...site, store, prefix: base + suffix, timeoutMs };
  const claims = claimsWithData(cluster, await siteClaims(session, cluster.metadata.name));
  const ofMember = await backUpRunningMember(saving);
  const ofVolumes = await whileStopped(site, () => backUpVolumes(saving, claims));
  const kept = new Set(claims.filter(isKeptClaim).map(({ metadata }) => metadata.name));
  const isOfKeptCopy = ({ spec }: EtcdBackup): boolean => kept.has(`data-${spec.member ?? ""}`);
  const all = [...ofVolumes, ...ofMember];
  const ordered = all
    .filter((backup) => isStored(judgeSnapshot(backup)))
    .toSorted((a, b) => compareSnapshots(positionOf(b), positionOf(a)));
  // A kept copy may have another history under the same cluster ID.
  const needed = ordered.filter(
    (backup, rank) =>
      isOfKeptCopy(backup) || !ordered.slice(0, rank).some((other) => !isOfKeptCopy(other) && contains(other, backup)),
  );
  for (const { metadata } of needed)
    await session.client.mergePatch(backupKind, session.key(metadata.name), { spec: { deletionPolicy: "Retain" } });
  for (const backup of all)
    if (!needed.includes(backup)) await deleteObject(session.client, backupKind, backup, "same-object");
  return needed.map(({ metadata, status }) => ({ backup: metadata.name, revision: status?.revision ?? 0 }));
}

/** Shows that the store works before any member stops. A member that gives no snapshot still has its volume read. */
async function backUpRunningMember(saving: Saving): Promise<readonly EtcdBackup[]> {
  const { metadata, status } = saving.cluster;
  const pods = new Set((await saving.session.pods(metadata.name)).map((pod) => pod.metadata.name));
  const member = status?.members?.find(({ name, phase, damage }) => phase === "Running" && !damage && pods.has(name));
  if (!member) return [];
  return [await backUp(saving, ordinalOfPod(metadata.name, member.name) ?? 0, "Member")];
}

/** A member's snapshot lacks the end of its log, so the members stop. They start again if `action` fails. */
async function whileStopped<T>(site: Site, action: () => Promise<T>): Promise<T> {
  const { session, cluster } = site;
  const { name } = cluster.metadata;
  if ((await session.pods(name)).length === 0) return action();
  await fence(site);
  try {
    return await action();
  } catch (error) {
    if (!cluster.spec.paused)
      await session.client.mergePatch(clusterKind, session.key(name), { spec: { paused: false } });
    throw error;
  }
}

/** The backups run one at a time, because a store on a volume may support only one Job at once. */
async function backUpVolumes(saving: Saving, claims: readonly SiteClaim[]): Promise<readonly EtcdBackup[]> {
  const backups: EtcdBackup[] = [];
  for (const { metadata } of claims)
    backups.push(await backUp(saving, ordinalOfClaim(saving.cluster.metadata.name, metadata.name) ?? 0, "Volume"));
  return backups;
}

/** Takes one backup. Its snapshot goes with the object until it is known to be needed. */
async function backUp(saving: Saving, ordinal: number, source: "Member" | "Volume"): Promise<EtcdBackup> {
  const { session, cluster, store, prefix, timeoutMs } = saving;
  const { name } = cluster.metadata;
  const fromVolume = source === "Volume";
  const member = podName(name, ordinal);
  const metadata = {
    ...session.key(`${prefix}-${fromVolume ? "v" : ""}${String(ordinal)}`),
    labels: { [LABELS.cluster]: name, [LABELS.replacedData]: "true" },
  };
  const spec = { clusterRef: { name }, member, fromVolume, storeRef: { name: store }, deletionPolicy: "Delete" };
  const object = { apiVersion: API_VERSION, kind: backupKind.kind, metadata, spec };
  let backup = await session.client.create(backupKind, withInheritedMetadata(object, inheritedFrom(cluster.spec)));
  const subject = fromVolume ? claimName(name, ordinal) : member;
  const poll = async () => {
    backup = await reread(session, backupKind, backup);
    const progress = backupProgress(backup);
    const { state, message } = progress;
    const verdict = judgeSnapshot(backup);
    const reason = findCondition(backup.status?.conditions, "Failed")?.reason;
    // A backup waits for a member that has stopped running.
    const waitsFor = findCondition(backup.status?.conditions, "Complete")?.reason;
    const hasNoData = fromVolume ? verdict === "Empty" : (state === "Failed" ? reason : waitsFor) === "NoHealthyMember";
    if (hasNoData) return { state: "Done", message: `${subject} has no data to give` } as const;
    const label = `EtcdBackup ${metadata.name} of ${subject}`;
    if (!fromVolume || (verdict !== "Partial" && verdict !== "Unreadable")) return labeled(label, progress);
    const advice = `To give up only this volume, run "kubectl delete pvc ${subject}"`;
    return labeled(label, { state: "Failed", message: `${backup.status?.message ?? message}. ${advice}` });
  };
  try {
    session.printNote(await follow(session, poll, timeoutMs));
  } catch (error) {
    throw error instanceof PluginError ? notSavedError(name, error.message) : error;
  }
  return backup;
}

function contains(outer: EtcdBackup, inner: EtcdBackup): boolean {
  const areWhole = [outer, inner].every((backup) => judgeSnapshot(backup) === "Whole");
  return areWhole && containsLog(positionOf(outer), positionOf(inner));
}

function positionOf({
  status: { clusterID, revision = 0, raftTerm = 0, raftIndex = 0 } = {},
}: EtcdBackup): SnapshotPosition {
  return { clusterId: clusterID, revision, raftTerm, raftIndex };
}
