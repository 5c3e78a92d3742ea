import { ExplainedError } from "../base/explained-error.ts";
import { messageOf } from "../base/message-of.ts";

/**
 * A failed file operation, for example on a full disk or on a file that is missing, forbidden, locked or unreadable.
 * The message names the operation and the path, and `cause` holds the system's error. A failed write or sync is never
 * retried.
 *
 * If a limit was reached, the message includes the remedy, so that an administrator can act on the last log line.
 */
export class DiskError extends ExplainedError {
  override readonly name = "DiskError";
  readonly operation: string;
  readonly path: string;
  /** The system's error code, such as ENOSPC, or undefined if there is none. */
  readonly code: string | undefined;

  constructor(operation: string, path: string, cause: unknown) {
    const code = errorCode(cause);
    const advice = code === undefined ? undefined : ADVICE.get(code);
    super(`${operation} ${path}: ${messageOf(cause)}${advice === undefined ? "" : `; ${advice}`}`, { cause });
    this.operation = operation;
    this.path = path;
    this.code = code;
  }

  /** Whether the disk is full, which is the only failure that may be temporary. */
  get isFull(): boolean {
    return this.code !== undefined && DISK_FULL_CODES.has(this.code);
  }
}

/** The codes for a full disk and for an exhausted user quota. */
const DISK_FULL_CODES: ReadonlySet<string> = new Set(["ENOSPC", "EDQUOT"]);
const DISK_FULL_ADVICE =
  "the disk is full: free up disk space and restart this member, which keeps every write that it " +
  'acknowledged. If "df" shows free space, check "df -i" for exhausted inodes and remove files';
const ADVICE: ReadonlyMap<string, string> = new Map([
  ...[...DISK_FULL_CODES].map((code) => [code, DISK_FULL_ADVICE] as const),
  [
    "EMFILE",
    'this process has reached its open file limit: raise the limit ("ulimit -n", or LimitNOFILE= in systemd) and restart it',
  ],
]);

/** Recovery advice for a cluster that has no other member, and whose WAL is lost or damaged. */
export const SINGLE_MEMBER_ADVICE =
  "For a single-member cluster, restore from a snapshot or from the member's store (\"etcdutl snapshot " +
  'restore DATA-DIR --skip-hash-check --data-dir NEW"), which lacks the last writes unless the member was stopped cleanly';

const REPLACE_ADVICE =
  "restore an intact copy of the data directory, or remove the member and add it again with empty directories";

/** Recovery advice for a damaged WAL. */
export const WAL_DAMAGE_ADVICE = `${REPLACE_ADVICE}. ${SINGLE_MEMBER_ADVICE}`;

/** Recovery advice for a damaged store. */
export const DAMAGE_ADVICE =
  `${REPLACE_ADVICE}. For a single-member cluster, restore from a snapshot, or salvage what can be read ` +
  '("etcdutl snapshot restore DATA-DIR --salvage --data-dir NEW")';

/**
 * Creates the ENOSPC error for an operation that fails early in order to leave the remaining disk space to the WAL and
 * the store.
 */
export function noSpaceError(): Error {
  return Object.assign(new Error("not enough free disk space"), { code: "ENOSPC" });
}

/** The code of the error for a lock that another process holds. */
export const LOCK_HELD = "ELOCKED";

/** Creates the error for an operation on a store that has been closed. */
export function storeClosedError(operation: string, path: string): DiskError {
  return new DiskError(operation, path, new Error("the store is closed"));
}

function errorCode(cause: unknown): string | undefined {
  if (!(cause instanceof Error) || !("code" in cause)) return undefined;
  return typeof cause.code === "string" ? cause.code : undefined;
}
