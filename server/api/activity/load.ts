import type { ByteString } from "../../lib/base/byte-string.ts";

/** In the ranking of keys, this many bytes weigh as much as one operation, so that a large list outranks many gets. */
export const BYTES_PER_OPERATION = 16 * 1024;

/** Longer keys and user names are cut off, so that every row has a bounded size. */
export const MAX_NAME_LENGTH = 200;

export interface Caller {
  readonly user: string;
  readonly address: string;
}

export type KeyOperation = "write" | "read" | "list";

/** What a row of a ranking counts: a client, an operation on a key or a prefix, or both. */
export interface Subject {
  readonly caller?: Caller;
  readonly operation?: KeyOperation;
  readonly key?: ByteString;
}

/** The amounts that a subject has caused. */
export class Load {
  readonly subject: Subject;
  /** Decides the row's rank, and whether it stays in its sketch. */
  weight = 0;
  samples = 0;
  count = 0;
  receivedBytes = 0;
  sentBytes = 0;
  threadUs = 0;
  rateLimitUs = 0;
  unreadUs = 0;
  watches = 0;

  constructor(subject: Subject) {
    this.subject = subject;
  }

  /** Adds another load of the same subject. */
  add(other: Load): void {
    this.weight += other.weight;
    this.samples += other.samples;
    this.count += other.count;
    this.receivedBytes += other.receivedBytes;
    this.sentBytes += other.sentBytes;
    this.threadUs += other.threadUs;
    this.rateLimitUs += other.rateLimitUs;
    this.unreadUs += other.unreadUs;
    this.watches += other.watches;
  }
}

export function callerOf(user: string, address: string): Caller {
  // A slice would keep the whole name in memory.
  return { user: user.length > MAX_NAME_LENGTH ? user.slice(0, MAX_NAME_LENGTH).split("").join("") : user, address };
}

/** Returns a string that differs for any two subjects of one ranking. */
export function subjectId({ caller, operation, key = "" }: Subject): string {
  const target = `${operation ?? ""} ${String(key.length)} ${key}`;
  return caller ? `${target}${caller.address} ${caller.user}` : target;
}
