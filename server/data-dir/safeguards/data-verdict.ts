import { hexId, type Index, type Term } from "../../base/ids.ts";
import { SINGLE_MEMBER_ADVICE } from "../../ports/disk-error.ts";
import { separateWalFolder, type LogIdentity, type StoreIdentity } from "./identity-marker.ts";
import { isSameMember } from "../permits/permitted-member.ts";
import type { WalMarker, WalSurvey } from "../wal-survey.ts";

/** A log as it was found; without a mark an earlier release made it. */
export interface FoundLog {
  readonly identity: LogIdentity | undefined;
  readonly contents: WalSurvey;
}

/** The newest store as it was found; without a mark an earlier release made it. */
export interface FoundStore {
  readonly folder: string;
  readonly identity: StoreIdentity | undefined;
  /** What its name says: the index of the snapshot that it came as, or 0. */
  readonly indexInName: Index;
}

/** What lies where a member is to start. */
export interface DataSurvey {
  readonly root: string;
  /** A member of ours has begun to use the data dir. */
  readonly isPrepared: boolean;
  readonly walFolder: string;
  readonly log: FoundLog | undefined;
  readonly store: FoundStore | undefined;
  /** Another folder that holds the log to which the store belongs. */
  readonly logElsewhere: string | undefined;
}

/** What a start does with what it has found. */
export type DataVerdict =
  /** Nothing has ever been kept here: a member begins. */
  | { readonly kind: "begin" }
  /** Log and store are one member's: it goes on, if their positions fit, too. */
  | { readonly kind: "resume"; readonly log: FoundLog; readonly store: FoundStore | undefined }
  | Refusal;

/** The start ends, and everything stays as it is. */
export interface Refusal {
  readonly kind: "refuse";
  /** What was found, and what to do. */
  readonly reason: string;
}

/**
 * Decides from log and store whether they are one member's. docs/server/data-directory.md lists the cases under "Startup checks".
 * `judgePositions` compares their positions. A first start makes the log, then the store, then writes the first entry: so a
 * store without its log has lost it, and a log that holds nothing proves that the store beside it was never used.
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
  const { hasBegun, markers } = log.contents;
  // Etcd may be writing it just now.
  if (!log.identity && !isPrepared) {
    return refuse(
      `the WAL in ${walFolder} belongs to etcd or to a member with a different data directory. Set ` +
        "--data-dir to that member's directory, or choose a different --wal-dir. To import data from etcd, " +
        "restore a snapshot",
    );
  }
  if (!hasBegun) return { kind: "begin" };
  // Earlier releases did not sync the name of their first store: a log that is still whole fills another one.
  if (!log.identity && markers.every(({ index }) => index === 0)) return { kind: "resume", log, store: undefined };
  return refuse(
    `the WAL in ${walFolder} belongs to ${describeMember(log.contents)}, but its store is missing: mount the ` +
      "store's volume, or set --data-dir to its directory. If the store is lost, remove the member and add it " +
      "again with empty directories",
  );
}

function walLocationAdvice({ logElsewhere }: DataSurvey, identity: StoreIdentity | undefined): string {
  if (logElsewhere !== undefined) return `the store's WAL is in ${logElsewhere}; start with --wal-dir=${logElsewhere}`;
  const last = separateWalFolder(identity);
  const previousLocation = last === undefined ? "" : ` (previously ${last})`;
  return (
    `mount the WAL's volume, or set --wal-dir to its directory${previousLocation}. If the WAL is lost, remove the ` +
    `member and add it again with empty directories. ${SINGLE_MEMBER_ADVICE}`
  );
}

/** How a store stands to the log that it belongs to. */
export type PositionVerdict =
  /** The log goes on from the marker. */
  | { readonly kind: "fits"; readonly marker: WalMarker }
  /** The store came as a snapshot, and a crash came before the log knew of it. */
  | { readonly kind: "installed"; readonly marker: WalMarker }
  | Refusal;

/** Decides whether a store that has applied up to a position goes with the log. */
export function checkLogPositions(
  { contents }: FoundLog,
  store: FoundStore,
  { index, term }: { readonly index: Index; readonly term: Term },
): PositionVerdict {
  const { markers, firstIndex, lastIndex } = contents;
  const marker = markers.findLast((candidate) => candidate.index <= index && candidate.index >= firstIndex);
  // Whatever a marker names was in the store before: one that is empty is another one.
  if (!marker || (index === 0 && markers.some((later) => later.index > 0))) {
    return refuse(
      `the store ${store.folder} ends at entry ${String(index)}, before the start of its WAL, so it is an ` +
        "older copy; restore the store that belongs with this WAL",
    );
  }
  const termInLog = marker.index === index ? marker.term : contents.termAt(index);
  if (termInLog === term) return { kind: "fits", marker };
  const isFreshSnapshot = store.identity ? index === store.identity.bornAt : store.indexInName > 0;
  if (isFreshSnapshot && index > 0) return { kind: "installed", marker };
  return refuse(
    index > lastIndex
      ? `the WAL ends at entry ${String(lastIndex)}, but the store ${store.folder} ends at entry ` +
          `${String(index)}, so the WAL is an older copy; restore the WAL that belongs with this store`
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
