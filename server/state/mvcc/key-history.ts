import type { ByteString } from "../../lib/base/byte-string.ts";
import type { Revision } from "../../lib/base/ids.ts";
import type { KeyRange } from "./key-range.ts";
import type { KeyVersion } from "./key-version.ts";

/** Read access to the versions of one key. */
export interface KeyHistory {
  readonly key: ByteString;
  readonly keyLength: number;
  /** Whether the key exists, meaning that its newest version is not a tombstone. */
  readonly isAlive: boolean;
  /** The create revision of the newest version. */
  readonly createRevision: Revision;
  /** The version number of the newest version. */
  readonly version: number;
  /** Copies the key to an offset, and returns the offset after it. */
  copyKey(into: Uint8Array, offset: number): number;
  newest(): KeyVersion;
  isAliveAt(revision: Revision): boolean;
  /**
   * Returns the newest version at or before the revision, which may be a tombstone. Returns undefined if there is none.
   */
  at(revision: Revision): KeyVersion | undefined;
}

/** Read access to all keys, in order. */
export interface HistoryIndex {
  get(key: ByteString): KeyHistory | undefined;
  /**
   * Visits at most `limit` keys, including deleted ones. Returns the rest of the range, or undefined at its end. The
   * visitor must not modify the index or retain the history, which may be the same object on every visit.
   */
  scan(range: KeyRange, limit: number, visit: (history: KeyHistory) => void): KeyRange | undefined;
}
