import { META } from "../../../storage/backend/buckets.ts";
import type { RevisionKey } from "../../../storage/backend/revision.ts";
import { equalBytes } from "../../../lib/base/bytes.ts";
import { DomainError } from "../../../lib/base/domain-error.ts";
import type { Revision } from "../../../lib/base/ids.ts";
import { HashKv, KeepSet, type HashKvResult } from "../../../state/mvcc/hash.ts";
import type { DiskFile } from "../../../lib/ports/disk.ts";
import type { BboltReader } from "../../../storage/snapshot/bbolt-reader.ts";
import { ChangedKeys } from "../../../storage/snapshot/changed-keys.ts";
import { parseRevisionKey, userKey } from "../../../storage/snapshot/snapshot-file.ts";

/** The revisions of the last scheduled compaction and of the last finished one. Each is -1 if there has been none. */
interface Compactions {
  readonly scheduled: Revision;
  readonly finished: Revision;
}

/**
 * Computes the HashKV of a bbolt database without an index of its keys. Pass every row of the bucket `key` to `record`
 * in order, and then call `finish`, which reads the rows again.
 *
 * Up to the last finished compaction, each key has at most one row, so only keys with later rows need to be tracked.
 * Memory grows by about 24 bytes for each of those.
 */
export class DatabaseHasher {
  readonly #reader: BboltReader;
  readonly #file: DiskFile;
  readonly #changed = new ChangedKeys();
  readonly #compactRevision: Revision;
  readonly #finishedCompactRevision: Revision;
  /** The last revision that is hashed, or Infinity for the latest. */
  readonly #limit: Revision;
  #lastRevision: Revision = 0;

  private constructor(reader: BboltReader, file: DiskFile, { scheduled, finished }: Compactions, revision: Revision) {
    this.#reader = reader;
    this.#file = file;
    this.#compactRevision = Math.max(scheduled, finished);
    this.#finishedCompactRevision = finished;
    this.#limit = revision === 0 ? Infinity : revision;
  }

  /** Revision 0 means the latest revision. A negative revision precedes all rows, as in etcd's etcdutl. */
  static async open(reader: BboltReader, file: DiskFile, revision: Revision = 0): Promise<DatabaseHasher> {
    let [scheduled, finished] = [-1, -1];
    for await (const rows of reader.rows("meta"))
      for (const [key, value] of rows) {
        if (equalBytes(key, META.scheduledCompactRevision)) scheduled = parseRevisionKey(file, value).main;
        if (equalBytes(key, META.finishedCompactRevision)) finished = parseRevisionKey(file, value).main;
      }
    return new DatabaseHasher(reader, file, { scheduled, finished }, revision);
  }

  record(key: Uint8Array, value: Uint8Array): void {
    const revision = parseRevisionKey(this.#file, key);
    this.#lastRevision = revision.main;
    // If there has been no compaction, every row is included in the hash.
    if (this.#compactRevision < 0 || revision.main <= this.#finishedCompactRevision) return;
    if (revision.main <= this.#limit) this.#changed.set(userKey(this.#file, value), revision);
  }

  /** Throws a DomainError if the revision has been compacted, or lies in the future. */
  async finish(): Promise<HashKvResult> {
    const compactRevision = this.#compactRevision;
    const latest = Math.max(1, this.#lastRevision, compactRevision);
    const revision = this.#limit === Infinity ? latest : this.#limit;
    if (revision > 0 && revision < compactRevision) throw new DomainError("compacted");
    if (revision > latest) throw new DomainError("future-revision");
    const hasKeysToKeep = compactRevision >= 0 && (await this.#hasLiveKey());
    // The loop below skips the rows that a compaction would delete. `HashKv` is therefore given an empty set of revisions
    // to keep, which turns off its own filtering.
    const hash = new HashKv({ revision, compactRevision, keep: new KeepSet(compactRevision) });
    for await (const rows of this.#reader.rows("key"))
      for (const [key, value] of rows) if (!hasKeysToKeep || this.#isIncluded(key, value)) hash.row(key, value);
    return hash.result();
  }

  /** Checks whether any key exists at the hashed revision. The scan nearly always stops at the first row. */
  async #hasLiveKey(): Promise<boolean> {
    if (this.#changed.countLive() > 0) return true;
    for await (const rows of this.#reader.rows("key"))
      if (rows.some(([key, value]) => this.#isLive(parseRevisionKey(this.#file, key), value))) return true;
    return false;
  }

  /** A row up to the compaction revision is included only if it would survive a compaction at the hashed revision. */
  #isIncluded(key: Uint8Array, value: Uint8Array): boolean {
    const revision = parseRevisionKey(this.#file, key);
    return revision.main > this.#compactRevision || this.#isLive(revision, value);
  }

  /** Checks whether the row is the newest of its key at the hashed revision, and is not a deletion. */
  #isLive({ main, sub, isTombstone }: RevisionKey, value: Uint8Array): boolean {
    if (isTombstone || main > this.#limit) return false;
    const newest = this.#changed.get(userKey(this.#file, value));
    return newest === undefined || (newest.main === main && newest.sub === sub);
  }
}
