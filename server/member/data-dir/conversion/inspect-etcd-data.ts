import { join } from "node:path";
import { must } from "../../../lib/base/assert.ts";
import type { Compatibility } from "../../../lib/base/compatibility.ts";
import { hexId, type Term } from "../../../lib/base/ids.ts";
import {
  formatMinorVersion,
  IMPLICIT_STORAGE_VERSION,
  isOlderVersion,
  opensDataOf,
  type MinorVersion,
} from "../../../lib/base/minor-version.ts";
import type { Member } from "../../../state/cluster/member.ts";
import type { Disk } from "../../../lib/ports/disk.ts";
import type { ConfState } from "../../../lib/proto/raft-message.ts";
import { receivedDatabaseName } from "../../../storage/snapshot/snap-file.ts";
import { readLogTail, type LogTail, type ShortLog } from "../../../storage/wal/log-tail.ts";
import { walExists } from "../../../storage/wal/wal.ts";
import { EMPTY_CONF_STATE } from "../bootstrap/first-start.ts";
import type { DataFolder } from "../data-folder.ts";
import { isPrepared } from "../format-file.ts";
import { etcdDatabasePath, hasEtcdDatabase } from "../safeguards/etcd-guard.ts";
import { readLogIdentity } from "../safeguards/identity-marker.ts";
import { surveyWal, type WalIdentity, type WalSurvey } from "../wal-survey.ts";
import { continuedLog } from "./continued-log.ts";
import { compatibilityFor, dataRelease, isCompatibilityName } from "./data-release.ts";
import { cannotConvert, ETCD_DAMAGE_ADVICE, explainEtcdDamage } from "./etcd-data-error.ts";
import { readEtcdDatabase, type EtcdDatabase } from "./etcd-database.ts";
import { etcdMembers, isJustRestored } from "./etcd-members.ts";
import type { EtcdFiles } from "./read-snap-file.ts";
import { checkV2Data } from "./v2-data.ts";

/**
 * etcd applies one batch of committed entries while it writes them to its WAL, so a kill can leave the database ahead.
 * A batch has at most 1 MiB, and an entry at least 16 bytes.
 */
const MAX_ENTRIES_AHEAD_OF_WAL = (1024 * 1024) / 16;

/** The state from which etcd itself would continue. */
export interface EtcdData {
  readonly identity: WalIdentity;
  readonly database: EtcdDatabase;
  /** The members at the database's position. */
  readonly members: readonly Member[];
  readonly log: ShortLog;
  readonly release: MinorVersion;
}

/** A directory of etcd, and how to read it. */
export interface EtcdSource extends EtcdFiles {
  /** Whether data of etcd's v2 API may be dropped (--v2-deprecation=write-only-skip-check). */
  readonly dropsV2Data: boolean;
}

/** Checks whether a data directory is etcd's. One that both servers have written is not. */
export async function isEtcdDataDir(disk: Disk, folder: DataFolder): Promise<boolean> {
  return !(await isPrepared(disk, folder)) && (await hasEtcdDatabase(disk, folder));
}

/**
 * Reads a directory of etcd, apart from its records, and changes nothing. Throws a DataFolderError with the remedy if it
 * is damaged, or if no compatibility mode supports it.
 */
export async function inspectEtcdData(source: EtcdSource): Promise<EtcdData> {
  try {
    return await readEtcdData(source);
  } catch (error) {
    throw explainEtcdDamage(source.folder, error);
  }
}

/**
 * Returns the mode that keeps the version of the data. There is none for etcd 3.5. It normally reads only the WAL's
 * segments after the database, so a directory that passes may still be refused by `inspectEtcdData`.
 */
export async function readKeptMode(source: EtcdSource): Promise<string | undefined> {
  // After a failure, the full inspection finds the cause and the remedy.
  const release = (await readRelease(source).catch(() => undefined)) ?? (await inspectEtcdData(source)).release;
  const name = formatMinorVersion(release);
  return isCompatibilityName(name) ? name : undefined;
}

/** Throws unless a member in this mode may take over the data. */
export function checkMode(folder: DataFolder, { release }: EtcdData, { release: mode }: Compatibility): void {
  if (opensDataOf(mode, release)) return;
  const remedy = isOlderVersion(mode, release)
    ? `start without --compatibility, or first downgrade the cluster ("etcdctl downgrade")`
    : `taking it over is an upgrade, so start with --compatibility=${compatibilityFor(release)}`;
  throw cannotConvert(folder, `it belongs to etcd ${formatMinorVersion(release)}: ${remedy}`);
}

/** Returns undefined if the WAL has a snapshot beyond `db`, in which case another file may be the database. */
async function readRelease({ disk, folder }: EtcdSource): Promise<MinorVersion | undefined> {
  const database = await readEtcdDatabase(disk, etcdDatabasePath(folder));
  const { index } = database.applied;
  const tail = await readLogTail(disk, folder.wal, index);
  return tail.lastIndex > index + tail.entries.length ? undefined : supportedRelease(folder, database, tail);
}

async function readEtcdData(source: EtcdSource): Promise<EtcdData> {
  const { disk, folder } = source;
  const survey = await surveyEtcdWal(source);
  const database = await currentDatabase(source, survey);
  const { index } = database.applied;
  const tail = await readLogTail(disk, folder.wal, index);
  const release = supportedRelease(folder, database, tail);
  const term = isJustRestored(survey, database) ? must(survey.termAt(index)) : appliedTerm(folder, database, tail);
  if (database.machine.storageVersion.storedVersion === undefined && !source.dropsV2Data)
    await checkV2Data(source, survey);
  const members = await etcdMembers(source, survey, database);
  const confState = index === 0 ? undefined : confStateOf(members);
  const identity = { selfId: survey.selfId, clusterId: survey.clusterId };
  const log = continuedLog(folder, identity, { index, term, confState }, tail);
  return { identity, database, members, log, release };
}

async function surveyEtcdWal({ disk, folder }: EtcdSource): Promise<WalSurvey> {
  if (!(await walExists(disk, folder.wal))) {
    const remedy = (await hasNoData(disk, folder))
      ? "the database has no data, as after a failed attempt to join a cluster: empty the directory, and start again"
      : `"etcdutl snapshot restore ${etcdDatabasePath(folder)} --skip-hash-check --data-dir NEW" creates a new ` +
        "cluster from the database";
    throw cannotConvert(
      folder,
      `its WAL is not in ${folder.wal}: mount the WAL's volume, or set --wal-dir as for etcd. If there is no WAL, ${remedy}`,
    );
  }
  const identity = await readLogIdentity(disk, folder.wal);
  if (!identity) return surveyWal(disk, folder.wal);
  throw cannotConvert(
    folder,
    `the WAL in ${folder.wal} belongs to the Kvorum member ${hexId(identity.selfId)}: set --data-dir to that ` +
      "member's directory, or --wal-dir to the WAL that etcd wrote with this one",
  );
}

/** etcd creates its database before it asks its peers for the cluster, and its WAL only afterwards. */
async function hasNoData(disk: Disk, folder: DataFolder): Promise<boolean> {
  const database = await readEtcdDatabase(disk, etcdDatabasePath(folder)).catch(() => undefined);
  return database?.applied.index === 0 && !database.hasRecords && database.machine.membership.members.length === 0;
}

/**
 * Returns `db`, unless etcd was killed between recording a snapshot from its leader and installing it (etcd
 * storage/backend.go: RecoverSnapshotBackend).
 */
async function currentDatabase({ disk, folder }: EtcdSource, { markers }: WalSurvey): Promise<EtcdDatabase> {
  const database = await readEtcdDatabase(disk, etcdDatabasePath(folder));
  const snapshotIndex = markers.at(-1)?.index ?? 0;
  if (database.applied.index >= snapshotIndex) return database;
  const path = join(folder.snapshots, receivedDatabaseName(snapshotIndex));
  const received = (await disk.exists(path)) ? await readEtcdDatabase(disk, path) : undefined;
  if (received && received.applied.index >= snapshotIndex) return received;
  throw cannotConvert(
    folder,
    `${database.path} ends at entry ${String(database.applied.index)}, before the WAL's snapshot at ` +
      `${String(snapshotIndex)}, so it is an older copy: put back the database that belongs with this WAL, or ` +
      ETCD_DAMAGE_ADVICE,
  );
}

function supportedRelease(folder: DataFolder, database: EtcdDatabase, { entries }: LogTail): MinorVersion {
  // Records without any version were not written by 3.6 or later. Without records, the version is not set yet.
  const release =
    dataRelease(database.machine, entries) ?? (database.hasRecords ? IMPLICIT_STORAGE_VERSION : { major: 3, minor: 6 });
  if (isOlderVersion(release, IMPLICIT_STORAGE_VERSION)) {
    throw cannotConvert(
      folder,
      `it belongs to etcd ${formatMinorVersion(release)}: first upgrade the cluster to etcd 3.5, one minor release ` +
        'at a time, or move its data with "etcdctl snapshot save" and "etcdutl snapshot restore"',
    );
  }
  if (isCompatibilityName(compatibilityFor(release))) return release;
  throw cannotConvert(
    folder,
    `it belongs to etcd ${formatMinorVersion(release)}, which is newer than this release supports: use a newer ` +
      'Kvorum, or first downgrade the cluster ("etcdctl downgrade")',
  );
}

/** Returns the term of the database's last entry, after checking that the WAL can belong to the database. */
function appliedTerm(folder: DataFolder, { path, applied }: EtcdDatabase, tail: LogTail): Term {
  const { index, term } = applied;
  const isCommitted = index <= tail.hardState.commit;
  // A database that etcd 3.5 took over from 3.4 gets its term only with a later write.
  if (term === 0 && tail.term !== undefined && isCommitted) return tail.term;
  const advice = `put back the WAL that belongs with it, or ${ETCD_DAMAGE_ADVICE}`;
  if (isCommitted && tail.term !== term) {
    const terms = `term ${String(tail.term)} in the WAL and term ${String(term)} in ${path}`;
    throw cannotConvert(folder, `entry ${String(index)} has ${terms}: ${advice}`);
  }
  if (index - tail.lastIndex <= MAX_ENTRIES_AHEAD_OF_WAL && term > 0) return term;
  throw cannotConvert(
    folder,
    `the WAL ends at entry ${String(tail.lastIndex)}, but ${path} at entry ${String(index)}: ${advice}`,
  );
}

/** After a restore, the row `confState` still describes the old cluster. */
function confStateOf(members: readonly Member[]): ConfState {
  const ids = (isLearner: boolean): bigint[] =>
    members.filter((member) => member.isLearner === isLearner).map(({ id }) => id);
  return { ...EMPTY_CONF_STATE, voters: ids(false), learners: ids(true) };
}
