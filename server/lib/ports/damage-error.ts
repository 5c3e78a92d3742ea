import type { ByteString } from "../base/byte-string.ts";
import { DomainError } from "../base/domain-error.ts";
import type { Revision } from "../base/ids.ts";
import { DAMAGE_ADVICE, DiskError } from "./disk-error.ts";

/** A longer key is cut off in reports. */
const MAX_KEY_BYTES = 1024;

/**
 * Proof that a file does not hold what the member wrote: a checksum is wrong, or the file is missing or too short. A
 * failed system call, a full disk and a newer format prove nothing, and are never reported as damage.
 */
export interface Damage {
  readonly file: string;
  readonly reason: string;
  /** The revision of the affected record, and its position among the changes of that revision. */
  readonly revision?: Revision | undefined;
  readonly subRevision?: number | undefined;
  /** The key of the affected record, as `printableKey` formats it. */
  readonly key?: string | undefined;
}

/** An operation has met damaged data. The message ends with the remedy. */
export class DamageError extends DiskError {
  readonly damage: Damage;
  /** The CRC-32C that the damaged record should have, if the store knows it. */
  readonly expectedCrc: number | undefined;

  constructor(operation: string, damage: Damage, expectedCrc?: number) {
    super(operation, damage.file, new Error(`${damage.reason}${recordName(damage)}: ${DAMAGE_ADVICE}`));
    this.damage = damage;
    this.expectedCrc = expectedCrc;
  }
}

/** Returns the damage that an error or one of its causes proves, if any. */
export function damageOf(error: unknown): Damage | undefined {
  if (error instanceof DamageError) return error.damage;
  return error instanceof Error ? damageOf(error.cause) : undefined;
}

/**
 * Checks whether a read has failed on the stored bytes that it asked for, so that the rest of the store stays usable.
 * A bad sector gives EIO, and a truncated table EINVAL. Neither proves damage, because a volume can give them for other
 * reasons.
 */
export function isUnreadable(error: unknown): error is DiskError {
  if (error instanceof DamageError) return true;
  if (!(error instanceof DiskError) || (error.code !== "EIO" && error.code !== "EINVAL")) return false;
  return error.operation === "read" || error.operation === "scan";
}

/** A handler of rejections for work that can do without unreadable data. It rethrows every other error. */
export function unlessUnreadable(error: unknown): undefined {
  if (!isUnreadable(error)) throw error;
}

/** A handler of rejections for a client's request. It turns unreadable data into the fault "damaged". */
export function failAsDamaged(error: unknown): never {
  throw isUnreadable(error) ? new DomainError("damaged") : error;
}

/** Returns a finding for a reader that may not know the names of keys. */
export function withoutKey(damage: Damage): Damage {
  return { ...damage, key: undefined };
}

/** Formats a key for a report. Backslashes, quotes and bytes outside printable ASCII appear as `\xNN`. */
export function printableKey(key: ByteString, maxBytes = MAX_KEY_BYTES): string {
  return key.slice(0, maxBytes).replaceAll(/[^ -~]|["\\]/g, escapeByte) + (key.length > maxBytes ? "..." : "");
}

function recordName({ key, revision }: Damage): string {
  if (revision === undefined) return "";
  return ` (${key === undefined ? "" : `key "${key}", `}revision ${String(revision)})`;
}

function escapeByte(byte: string): string {
  return `\\x${byte.charCodeAt(0).toString(16).padStart(2, "0")}`;
}
