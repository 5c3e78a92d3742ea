import { hexId, type Index, type Term } from "../../../lib/base/ids.ts";
import { DAMAGE_ADVICE, SINGLE_MEMBER_ADVICE, WAL_DAMAGE_ADVICE } from "../../../lib/ports/disk-error.ts";
import { separateWalFolder, type LogIdentity, type StoreIdentity } from "./identity-marker.ts";
import { isSameMember } from "../permits/permitted-member.ts";
import type { WalMarker, WalSurvey } from "../wal-survey.ts";

/**
 * A WAL that was found on disk. `identity` comes from the marker file that ties the WAL to its store. If there is no
 * such file, an earlier release created the WAL.
 */
export interface FoundLog {
  readonly identity: LogIdentity | undefined;
  readonly contents: WalSurvey;
}

/** The newest store that was found on disk. If it has no marker file, an earlier release created it. */
export interface FoundStore {
  readonly folder: string;
  readonly identity: StoreIdentity | undefined;
  /** The index in the folder's name. It is the index of the snapshot that the store was created from, or 0. */
  readonly indexInName: Index;
}

/** The WAL and the store that a member finds at startup. */
export interface DataSurvey {
  readonly root: string;
  /** Whether a Kvorum member has initialized the data directory. */
  readonly isPrepared: boolean;
  readonly walFolder: string;
  readonly log: FoundLog | undefined;
  readonly store: FoundStore | undefined;
  /** The folder in which the store's WAL was found, if that WAL is not in `walFolder`. */
  readonly alternateWalFolder: string | undefined;
}

/** The decision of the startup check. */
export type DataVerdict =
  /** No data has ever been stored here, so a new member bootstraps. */
  | { readonly kind: "begin" }
  /** The WAL and the store belong to the same member. The member resumes if their log positions also match. */
  | { readonly kind: "resume"; readonly log: FoundLog; readonly store: FoundStore | undefined }
  | Refusal;

/** The member must exit without changing anything. */
export interface Refusal {
  readonly kind: "refuse";
  /** A description of the problem and its remedy. */
  readonly reason: string;
}

/**
 * Decides whether the WAL and the store belong to one member. docs/server/data-directory.md lists the cases under
 * "Startup checks". `checkLogPositions` compares their positions.
 *
 * A first start creates the WAL, then the store, and then writes the first entry. A store without a WAL has therefore
 * lost it, and an empty WAL proves that its store was never used.
 */
export function checkDataIdentity(survey: DataSurvey): DataVerdict {
  const { log, store, walFolder } = survey;
  if (!log) return store ? refuseWithoutLog(survey, store) : { kind: "begin" };
  if (log.identity && !isSameMember(log.identity, log.contents)) {
    return refuse(
      `the WAL in ${walFolder} was written by ${describeMember(log.contents)}, but its marker file names ${describeMember(log.identity)}`,
    );
  }
  if (!store) return checkWithoutStore(survey, log);
  const { identity } = store;
  if (identity && !isSameMember(identity, log.contents)) {
    return refuse(
      `the store ${store.folder} belongs to ${describeMember(identity)}, but the WAL in ${walFolder} belongs to ` +
        `${describeMember(log.contents)}: give each member its own --data-dir and --wal-dir`,
    );
  }
  if (identity && identity.logId !== log.identity?.logId) {
    return refuse(
      `the WAL in ${walFolder} does not belong to the store ${store.folder}: ${walLocationAdvice(survey, identity)}`,
    );
  }
  return { kind: "resume", log, store };
}

function refuseWithoutLog(survey: DataSurvey, { folder, identity }: FoundStore): Refusal {
  return refuse(
    `the store ${folder} has lost its WAL, which is not in ${survey.walFolder}: ${walLocationAdvice(survey, identity)}`,
  );
}

function checkWithoutStore({ walFolder, isPrepared }: DataSurvey, log: FoundLog): DataVerdict {
  const { hasTerm, markers } = log.contents;
  // etcd may be writing this WAL right now.
  if (!log.identity && !isPrepared) {
    return refuse(
      `the WAL in ${walFolder} belongs to etcd or to a member with a different data directory. Set ` +
        "--data-dir to that member's directory, or choose a different --wal-dir. If etcd's database is lost, " +
        "remove the member and add it again with empty directories",
    );
  }
  if (!hasTerm) return { kind: "begin" };
  // Earlier releases did not sync the directory entry of their first store, so a crash could lose that store. It can be
  // rebuilt if the WAL still holds every entry.
  if (!log.identity && markers.every(({ index }) => index === 0)) return { kind: "resume", log, store: undefined };
  return refuse(
    `the WAL in ${walFolder} belongs to ${describeMember(log.contents)}, but its store is missing: mount the ` +
      "store's volume, or set --data-dir to its directory. If the store is lost, remove the member and add it " +
      "again with empty directories",
  );
}

function walLocationAdvice({ alternateWalFolder }: DataSurvey, identity: StoreIdentity | undefined): string {
  if (alternateWalFolder !== undefined)
    return `the store's WAL is in ${alternateWalFolder}; start with --wal-dir=${alternateWalFolder}`;
  const lastWalFolder = separateWalFolder(identity);
  const previousLocation = lastWalFolder === undefined ? "" : ` (previously ${lastWalFolder})`;
  return (
    `mount the WAL's volume, or set --wal-dir to its directory${previousLocation}. If the WAL is lost, remove the ` +
    `member and add it again with empty directories. ${SINGLE_MEMBER_ADVICE}`
  );
}

/** The result of comparing a store's position with its WAL. */
export type PositionVerdict =
  /** The store matches the WAL. Replay starts at `marker`, which is a snapshot record in the WAL. */
  | { readonly kind: "fits"; readonly marker: WalMarker }
  /** The store came from a snapshot, and the member crashed before it recorded that in the WAL. */
  | { readonly kind: "installed"; readonly marker: WalMarker }
  | Refusal;

/** Decides whether a store that has applied up to the given position matches the WAL. */
export function checkLogPositions(
  { contents }: FoundLog,
  store: FoundStore,
  { index, term }: { readonly index: Index; readonly term: Term },
): PositionVerdict {
  const { markers, firstIndex, lastIndex } = contents;
  const marker = markers.findLast((candidate) => candidate.index <= index && candidate.index >= firstIndex);
  // A snapshot marker is written only after the store holds its index, so an empty store cannot be the one that belongs
  // to this WAL.
  if (!marker || (index === 0 && markers.some((candidate) => candidate.index > 0))) {
    return refuse(
      `the store ${store.folder} ends at entry ${String(index)}, before the start of its WAL, so it is an ` +
        `older copy; restore the store that belongs with this WAL. If it is the only store, it is damaged: ${DAMAGE_ADVICE}`,
    );
  }
  const termInLog = marker.index === index ? marker.term : contents.termAt(index);
  if (termInLog === term) return { kind: "fits", marker };
  const isFreshSnapshot = store.identity ? index === store.identity.bornAt : store.indexInName > 0;
  if (isFreshSnapshot && index > 0) return { kind: "installed", marker };
  return refuse(
    index > lastIndex
      ? `the WAL ends at entry ${String(lastIndex)}, but the store ${store.folder} ends at entry ` +
          `${String(index)}, so the WAL is an older copy; restore the WAL that belongs with this store. ` +
          `If it is the only WAL, it is damaged: ${WAL_DAMAGE_ADVICE}`
      : `entry ${String(index)} has term ${String(termInLog)} in the WAL and term ${String(term)} in the store ` +
          `${store.folder}, so their histories have diverged; restore a WAL and a store that belong together`,
  );
}

function refuse(reason: string): Refusal {
  return { kind: "refuse", reason };
}

function describeMember({ selfId, clusterId }: Pick<LogIdentity, "selfId" | "clusterId">): string {
  return `member ${hexId(selfId)} of cluster ${hexId(clusterId)}`;
}
