import { Option, type Command } from "commander";
import { isFault } from "../../kube/kube-error.ts";
import { backupKind, clusterKind, restoreKind } from "../../kube/kvorum-kinds.ts";
import { parseSnapshotKey } from "../../types/backup/backup-layout.ts";
import { BACKUP_NAME_MAX, type EtcdBackup } from "../../types/backup/etcd-backup.ts";
import { predecessors } from "../../types/backup/predecessors.ts";
import { ancestorsOf } from "../../types/cluster/ancestors.ts";
import { CLUSTER_NAME_MAX, type EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import type { EtcdRestore } from "../../types/restore/etcd-restore.ts";
import { findCondition } from "../../types/condition.ts";
import { API_VERSION } from "../../types/kind.ts";
import { finalBackupName } from "../../types/names.ts";
import { addChangeFlags, makeChange, timestampedName, type ChangeFlags, type Write } from "../change.ts";
import { chooseStore } from "../choose-store.ts";
import { requireActive, type Progress } from "../follow.ts";
import { relativeTime } from "../output.ts";
import { PluginError } from "../plugin-error.ts";
import { parsePoint, describePoint, type PointInTime } from "../point-in-time.ts";
import { settingLines } from "../add-standby/merge-settings.ts";
import { portableSettings } from "../portable-settings.ts";
import { printAftermath, standbyConsequence, wayBack } from "../replaced-data.ts";
import { restoreProgress } from "../restore-progress.ts";
import { restoreTemplate } from "../restore-template.ts";
import type { OpenSession, Session } from "../session.ts";
import { warnIfStale } from "../status/stale-status.ts";

export const RESTORE_NAME_MAX = 63;
export const NO_BUMP_HELP = "start the new cluster at the snapshot's revision, and keep its history";
const RESTORED_SUFFIX = "-restored";
/** The operator's messages refer to fields of the objects, and this command sets those fields from its flags. */
const SOURCE_FLAGS_ADVICE =
  "This command names the source with --source-namespace, --source-uid and --source-cluster-id";
const NOT_SAVED_ADVICE =
  "With this command, --replaced-store saves the data in another store, and --discard-writes deletes it without a snapshot";

interface Flags extends ChangeFlags {
  readonly backup?: string;
  readonly to?: PointInTime;
  readonly store?: string;
  readonly sourceNamespace?: string;
  readonly sourceUid?: string;
  readonly sourceClusterId?: string;
  readonly into?: string;
  readonly inPlace?: true;
  readonly replacedStore?: string;
  readonly discardWrites?: true;
  readonly size?: string;
  readonly bumpRevision?: boolean;
}

/** Registers `kubectl kvorum restore CLUSTER`. */
export function addRestore(program: Command, open: OpenSession): void {
  const command = program
    .command("restore")
    .description("restore a backup of a cluster, into a new cluster or in place")
    .argument("<cluster>", "the cluster that was backed up; it need not exist")
    .option("--backup <name>", "the EtcdBackup to restore (default: the newest)")
    .addOption(new Option("--store <name>", "restore the newest backup in this EtcdBackupStore").conflicts("backup"))
    .addOption(
      new Option(
        "--to <point>",
        "restore this moment from the archive: a time (RFC 3339), a duration such as 10m, a revision, or latest",
      )
        .argParser((text) => parsePoint(text, Date.now()))
        .conflicts("backup"),
    )
    .addOption(
      new Option("--source-namespace <name>", "the namespace that the cluster had, if it is another one").conflicts(
        "backup",
      ),
    )
    .addOption(
      new Option("--source-uid <uid>", "the cluster's UID, if several clusters have had its name").conflicts("backup"),
    )
    .option("--source-cluster-id <hex>", "with --to, the cluster ID, if the cluster has had several")
    .option("--into <name>", `the name of the new cluster (default: CLUSTER${RESTORED_SUFFIX})`)
    .option("--size <quantity>", "the volume size of the new cluster (default: that of the original)")
    .option("--bump-revision", "make the revision jump, so that the original's clients list again (default)")
    .option("--no-bump-revision", NO_BUMP_HELP)
    .addOption(new Option("--in-place", "replace the cluster's current data").conflicts(["into", "size"]))
    .option("--replaced-store <name>", "with --in-place, the store that saves the current data (default: the backup's)")
    .addOption(
      new Option("--discard-writes", "with --in-place, delete the current data without a snapshot").conflicts(
        "replacedStore",
      ),
    );
  addChangeFlags(command).action(async (name: string, flags: Flags) => restore(await open(), name, flags));
}

async function restore(session: Session, name: string, flags: Flags): Promise<void> {
  if (flags.sourceClusterId !== undefined && !flags.to)
    throw new PluginError("--source-cluster-id chooses a part of the archive: add --to, or remove it");
  if (flags.inPlace && flags.bumpRevision === false)
    throw new PluginError("the revision always jumps in a restore in place: remove --no-bump-revision or --in-place");
  const replacedData = await replacedDataField(session, name, flags);
  const inPlaceCluster = flags.inPlace && (await session.cluster(name));
  if (inPlaceCluster) {
    await warnIfStale(session, inPlaceCluster);
    requireActive(inPlaceCluster);
  }
  const backup = await chooseBackup(session, name, flags);
  const { source, store, writes } = await buildRestoreSource(session, name, flags, backup);
  const original = inPlaceCluster ?? (await findOriginalCluster(session, name, flags));
  const target = inPlaceCluster
    ? { clusterName: name, inPlace: true, ...(replacedData && { replacedData }) }
    : {
        clusterName: await chooseClusterName(session, name, flags.into),
        template: restoreTemplate(original && forThisNamespace(session, original), backup, flags.size),
        ...(flags.bumpRevision !== undefined && { bumpRevision: flags.bumpRevision }),
      };
  const metadata = session.key(timestampedName(target.clusterName, RESTORE_NAME_MAX));
  const object = { apiVersion: API_VERSION, kind: restoreKind.kind, metadata, spec: { ...target, source } };
  await makeChange(session, flags, {
    cluster: original,
    writes: [...writes, { kind: restoreKind, object }],
    ...(inPlaceCluster && {
      dataLossWarning: [
        describeReplacement(inPlaceCluster, flags.to ?? backup, flags.backup !== undefined),
        flags.discardWrites
          ? "No snapshot is taken of the current data, so it is lost."
          : `The current data is first saved in the EtcdBackupStore ${flags.replacedStore ?? store}, so you can bring it back.`,
        ...standbyConsequence(session, inPlaceCluster),
      ].join("\n"),
    }),
    progress: async () => withAdvice(session, await session.client.get(restoreKind, metadata)),
  });
}

/** Returns the EtcdRestore's `spec.replacedData`, if a flag sets it. */
async function replacedDataField(session: Session, name: string, flags: Flags): Promise<object | undefined> {
  const { replacedStore, discardWrites, inPlace } = flags;
  if (replacedStore === undefined && !discardWrites) return undefined;
  if (!inPlace)
    throw new PluginError("--replaced-store and --discard-writes concern a cluster's current data: add --in-place");
  if (discardWrites) return { discard: true };
  return { storeRef: { name: await chooseStore(session, name, replacedStore, "--replaced-store") } };
}

/** Returns the progress of an EtcdRestore. Its last message names the flags that help, or the way back. */
async function withAdvice(session: Session, current: EtcdRestore): Promise<Progress> {
  const { spec, status } = current;
  const cluster = await session.client.find(clusterKind, session.key(spec.clusterName));
  const progress = restoreProgress(current, cluster);
  const { state, message } = progress;
  if (state === "Failed" && findCondition(status?.conditions, "Failed")?.reason === "ReplacedDataNotSaved")
    return { state, message: `${message}. ${NOT_SAVED_ADVICE}` };
  if (state === "Failed" && (await hasSearchFailed(session, current)))
    return { state, message: `${message}. ${SOURCE_FLAGS_ADVICE}` };
  if (state !== "Done" || !spec.inPlace || !cluster) return progress;
  printAftermath(session, cluster);
  const saved = status?.replacedData;
  return { state, message: saved ? `${message}\n${wayBack(session, spec.clusterName, saved)}` : message };
}

/** Returns the cluster that was backed up, if it still exists and the user may read it. */
async function findOriginalCluster(session: Session, name: string, flags: Flags): Promise<EtcdCluster | undefined> {
  const { sourceNamespace: namespace = session.namespace, sourceUid } = flags;
  const cluster = await session.client.find(clusterKind, { namespace, name }).catch((error: unknown) => {
    if (namespace === session.namespace || !isFault(error, "Forbidden")) throw error;
    session.printNote(`warning: you may not read ${namespace}/${name}, so the new cluster gets the default settings`);
  });
  return cluster && (sourceUid ?? cluster.metadata.uid) === cluster.metadata.uid ? cluster : undefined;
}

/** Omits the settings that belong to the original cluster's namespace, if that is another one, and tells the user. */
function forThisNamespace(session: Session, original: EtcdCluster): EtcdCluster {
  const { namespace } = original.metadata;
  if (namespace === session.namespace) return original;
  const { cluster, omitted } = portableSettings(original);
  if (omitted.length > 0) {
    const advice = "To set them, edit the output of --dry-run and apply it";
    session.printNote(
      `warning: the new cluster does not get these settings, which belong to the namespace ${namespace}: ${omitted.join(", ")}. ${advice}`,
    );
  }
  const lines = settingLines(restoreTemplate(cluster, undefined));
  session.printNote([`The new cluster runs with these settings from the namespace ${namespace}:`, ...lines].join("\n"));
  return cluster;
}

/** Checks whether a restore failed because the store has no backup or archive that matches its source. */
async function hasSearchFailed(session: Session, { spec: { source }, status }: EtcdRestore): Promise<boolean> {
  const backup = (source.backupRef ? await session.list(backupKind) : []).find(
    ({ metadata }) => metadata.name === source.backupRef?.name,
  );
  const reason = findCondition((source.latest ? status : backup?.status)?.conditions, "Failed")?.reason;
  return reason === "BackupNotFound" || reason === "TargetNotCovered" || reason === "SeveralClusters";
}

/**
 * Returns the EtcdRestore's source, and any objects to create for it. For a point in time, an EtcdBackup first rebuilds
 * a snapshot from the archive of the cluster's changes. The EtcdRestore waits for that backup.
 *
 * The newest EtcdBackup only names the store. A lost cluster may have no EtcdBackups left, so the operator searches.
 */
async function buildRestoreSource(
  session: Session,
  cluster: string,
  { to, store, backup: named, sourceNamespace: namespace, sourceUid: clusterUID, sourceClusterId: clusterID }: Flags,
  backup: EtcdBackup | undefined,
): Promise<{ readonly source: object; readonly store: string; readonly writes: readonly Write[] }> {
  if (backup && named !== undefined)
    return { source: { backupRef: { name: backup.metadata.name } }, store: backup.spec.storeRef.name, writes: [] };
  const storeRef = { name: backup && !to ? backup.spec.storeRef.name : await chooseStore(session, cluster, store) };
  if (!to) {
    // A copy of an EtcdBackup may come from another namespace.
    const stored = parseSnapshotKey(backup?.status?.key ?? "")?.namespace ?? session.namespace;
    const latest = {
      storeRef,
      clusterName: cluster,
      namespace: stored === session.namespace ? namespace : stored,
      clusterUID,
    };
    return { source: { latest }, store: storeRef.name, writes: [] };
  }
  const metadata = session.key(timestampedName(`${cluster}-rebuilt`, BACKUP_NAME_MAX));
  const spec = { clusterRef: { name: cluster }, storeRef, fromArchive: { ...to, namespace, clusterUID, clusterID } };
  const object = { apiVersion: API_VERSION, kind: backupKind.kind, metadata, spec };
  return {
    source: { backupRef: { name: metadata.name } },
    store: storeRef.name,
    writes: [{ kind: backupKind, object }],
  };
}

/** Returns the EtcdBackup that --backup names, or else the newest one, unless a flag says where to search. */
async function chooseBackup(session: Session, cluster: string, flags: Flags): Promise<EtcdBackup | undefined> {
  if ((flags.store ?? flags.sourceNamespace ?? flags.sourceUid) !== undefined) return undefined;
  const completedBackups = (await session.list(backupKind)).filter(({ metadata, status }) => {
    return (status?.phase === "Completed" || status?.phase === "Verified") && !metadata.deletionTimestamp;
  });
  if (flags.backup !== undefined) {
    const named = completedBackups.find(({ metadata }) => metadata.name === flags.backup);
    if (named) return named;
    throw new PluginError(`there is no completed EtcdBackup ${flags.backup}: "kubectl get etcdbackups" lists them`);
  }
  const candidates = completedBackups
    .filter((backup) => backup.spec.clusterRef.name === cluster && hasEveryWrite(backup))
    .toSorted((a, b) => Date.parse(b.status?.completedAt ?? "") - Date.parse(a.status?.completedAt ?? ""));
  if (!flags.to) await requireOneStore(session, candidates);
  return candidates[0];
}

/** Refuses to choose if an unrelated cluster has its backups only in another store, where the operator does not search. */
async function requireOneStore(session: Session, newestFirst: readonly EtcdBackup[]): Promise<void> {
  const [newest] = newestFirst;
  if (!newest) return;
  const { clusterRef, storeRef } = newest.spec;
  const cluster = await session.client.find(clusterKind, session.key(clusterRef.name));
  const byUid = Map.groupBy(newestFirst, ({ status }) => status?.clusterUID ?? "");
  const clusters = [...byUid].map(([uid, backups]) => {
    // The manifests may record an origin that only the store shows, so a jump of the revision proves nothing here.
    const ancestors = (cluster?.metadata.uid === uid ? ancestorsOf(cluster) : undefined) ?? [];
    const manifests = backups.toReversed().map(({ status: { clusterID = "", startedAt = "", revision = 0 } = {} }) => {
      return { clusterID, startedAt, revision, ancestors };
    });
    return { uid, backups, manifests, latest: manifests.at(-1) };
  });
  const searched = clusters.filter(({ backups }) => backups.some(({ spec }) => spec.storeRef.name === storeRef.name));
  const related = new Set(searched.flatMap((heir) => [heir, ...predecessors(heir, clusters)]));
  const other = clusters.find((candidate) => !related.has(candidate))?.backups[0];
  if (!other) return;
  const choices = [other, newest].map(
    ({ metadata, status }) =>
      `--backup ${metadata.name} (taken at ${status?.completedAt ?? ""}, revision ${String(status?.revision)})`,
  );
  throw new PluginError(
    `several clusters of this name have backups in different stores: pass ${choices.join(", or ")}`,
  );
}

/**
 * Checks whether a backup has every write that was acknowledged before it was taken. A backup that was rebuilt from the
 * archive does not qualify. A backup of a specific member or volume may lack writes, so it qualifies only if it is the
 * final backup of a deleted cluster and has no `status.logTrouble`. That field gives the reason why the latest writes
 * may be missing.
 */
function hasEveryWrite({ metadata, spec, status }: EtcdBackup): boolean {
  const isFinal = metadata.name === finalBackupName(spec.clusterRef.name, status?.clusterUID ?? "");
  if (spec.fromArchive) return false;
  return spec.member === undefined || (isFinal && status?.logTrouble === undefined);
}

async function chooseClusterName(session: Session, original: string, into: string | undefined): Promise<string> {
  const name = into ?? original.slice(0, CLUSTER_NAME_MAX - RESTORED_SUFFIX.length) + RESTORED_SUFFIX;
  if (await session.client.find(clusterKind, session.key(name)))
    throw new PluginError(`the EtcdCluster ${name} exists: choose another name with --into, or pass --in-place`);
  return name;
}

function describeReplacement(
  { metadata: { name }, status }: EtcdCluster,
  backup: EtcdBackup | PointInTime | undefined,
  isNamed: boolean,
): string {
  const outage = `${name} is unavailable during the restore.`;
  if (backup && !("spec" in backup))
    return `This returns ${name} to ${describePoint(backup)}, without any later write. ${outage}`;
  if (!backup)
    return `This replaces the data of ${name} with the store's newest backup, without any later write. ${outage}`;
  const { revision = 0, startedAt = "", clusterID } = backup.status ?? {};
  const sourceCluster = backup.spec.clusterRef.name;
  const backupDescription = `EtcdBackup ${backup.metadata.name} of ${sourceCluster}, taken at ${startedAt} (${relativeTime(startedAt, Date.now())})`;
  const newerRevisions = (status?.highestRevision ?? 0) - revision;
  const difference =
    clusterID === status?.clusterID
      ? `It lacks every write after revision ${String(revision)}${newerRevisions > 0 ? ` (at least ${String(newerRevisions)} revisions)` : ""}.`
      : "That backup has another cluster ID.";
  const source = isNamed
    ? backupDescription
    : `the store's newest backup. The newest one known here is ${backupDescription}`;
  return `This replaces the data of ${name} with ${source}. ${difference} ${outage}`;
}
