import { ExplainedError } from "../base/explained-error.ts";
import { messageOf } from "../base/message-of.ts";

/**
 * A file operation failed: full, missing, refused, held by another process, unreadable. It names what was done
 * to which path; the cause carries the system's words. A failed write or sync is never retried.
 * Of a limit that was reached it also says what to do: whoever reads the last line can mend that at once.
 */
export class DiskError extends ExplainedError {
  override readonly name = "DiskError";
  readonly operation: string;
  readonly path: string;
  /** The system's short name of the failure, such as ENOSPC; undefined where it has none. */
  readonly code: string | undefined;

  constructor(operation: string, path: string, cause: unknown) {
    const code = errorCode(cause);
    const advice = code === undefined ? undefined : ADVICE.get(code);
    super(`${operation} ${path}: ${messageOf(cause)}${advice === undefined ? "" : `; ${advice}`}`, { cause });
    this.operation = operation;
    this.path = path;
    this.code = code;
  }

  /** There is no room: the one failure that may pass. */
  get isFull(): boolean {
    return this.code !== undefined && DISK_FULL_CODES.has(this.code);
  }
}

/** No block is left, or none for this user. */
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

/** What those need who have no other member. */
export const SINGLE_MEMBER_ADVICE =
  "For a single-member cluster, restore from a snapshot or from the member's store (\"etcdutl snapshot " +
  'restore DATA-DIR --data-dir NEW")';

/** What to do with a log or a store that is not whole. */
export const DAMAGE_ADVICE =
  "restore an intact copy of the data directory, or remove the member and add it again with empty directories. " +
  SINGLE_MEMBER_ADVICE;

function errorCode(cause: unknown): string | undefined {
  if (!(cause instanceof Error) || !("code" in cause)) return undefined;
  return typeof cause.code === "string" ? cause.code : undefined;
}
