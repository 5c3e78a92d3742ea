import type { ByteString } from "../../lib/base/byte-string.ts";
import type { Revision } from "../../lib/base/ids.ts";
import type { KeyBlock } from "./key-block.ts";
import type { KeyHistory } from "./key-history.ts";
import type { KeyVersion } from "./key-version.ts";

const NO_VERSIONS: readonly KeyVersion[] = [];

/**
 * A handle to the history of one key, whose data is stored in the key's block. The handle is valid until a key is added
 * to or removed from the index. New versions of existing keys do not invalidate it. A handle passed to a visitor is
 * valid only during that visit.
 */
export class KeyIndex implements KeyHistory {
  #block: KeyBlock;
  #slot: number;

  constructor(block: KeyBlock, slot: number) {
    this.#block = block;
    this.#slot = slot;
  }

  /** Points the handle at another key. */
  moveTo(block: KeyBlock, slot: number): this {
    this.#block = block;
    this.#slot = slot;
    return this;
  }

  /** The key. It is rebuilt from the block's bytes on every access. */
  get key(): ByteString {
    return this.#block.keyInSlot(this.#slot);
  }

  get keyLength(): number {
    return this.#block.keyLength(this.#slot);
  }

  get isAlive(): boolean {
    return !this.#block.isTombstone(this.#slot);
  }

  /** The create revision of the newest version. */
  get createRevision(): Revision {
    return this.#block.createRevision(this.#slot);
  }

  /** The version number of the newest version. */
  get version(): number {
    return this.#block.version(this.#slot);
  }

  copyKey(into: Uint8Array, offset: number): number {
    return this.#block.copyKey(this.#slot, 0, into, offset);
  }

  newest(): KeyVersion {
    return this.#block.newest(this.#slot);
  }

  /** Returns the versions in (after, revision], oldest first. */
  versionsBetween(after: Revision, revision: Revision): readonly KeyVersion[] {
    const { past } = this.#block;
    const main = this.#block.main(this.#slot);
    if (main <= after) return NO_VERSIONS;
    const versions: KeyVersion[] = [];
    if (past) {
      const count = past.countUpTo(this.#slot, revision);
      for (let ordinal = past.countUpTo(this.#slot, after); ordinal < count; ordinal++)
        versions.push(past.get(this.#slot, ordinal));
    }
    if (main <= revision) versions.push(this.newest());
    return versions;
  }

  /** Returns the number of versions after the revision. */
  countAfter(revision: Revision): number {
    if (this.#block.main(this.#slot) <= revision) return 0;
    const { past } = this.#block;
    return past ? 1 + past.count(this.#slot) - past.countUpTo(this.#slot, revision) : 1;
  }

  add(next: KeyVersion): void {
    this.#block.add(this.#slot, next);
  }

  /** Checks whether the key exists at the revision. */
  isAliveAt(revision: Revision): boolean {
    if (this.#block.main(this.#slot) <= revision) return this.isAlive;
    const { past } = this.#block;
    const count = past?.countUpTo(this.#slot, revision) ?? 0;
    return past !== undefined && count > 0 && !past.isTombstone(this.#slot, count - 1);
  }

  /**
   * Returns the newest version at or before the revision, which may be a tombstone. Returns undefined if there is none.
   */
  at(revision: Revision): KeyVersion | undefined {
    if (this.#block.main(this.#slot) <= revision) return this.newest();
    const { past } = this.#block;
    const count = past?.countUpTo(this.#slot, revision) ?? 0;
    return past && count > 0 ? past.get(this.#slot, count - 1) : undefined;
  }

  /**
   * Drops the versions that a compaction at `revision` makes unreachable, and appends them to `dropped`. These are all
   * versions older than the newest one at `revision`. That one is dropped too if it is a tombstone from before
   * `revision`. A tombstone at exactly `revision` stays until the next compaction, as in etcd since 3.5.16. Returns
   * false if no version remains, in which case the caller must remove the key.
   */
  compact(revision: Revision, dropped: KeyVersion[]): boolean {
    const { past } = this.#block;
    const main = this.#block.main(this.#slot);
    if (main <= revision) {
      this.#dropPast(past?.count(this.#slot) ?? 0, dropped);
      if (this.isAlive || main === revision) return true;
      dropped.push(this.newest());
      return false;
    }
    const count = past?.countUpTo(this.#slot, revision) ?? 0;
    if (!past || count === 0) return true;
    const isObsoleteTombstone = past.isTombstone(this.#slot, count - 1) && past.main(this.#slot, count - 1) < revision;
    this.#dropPast(isObsoleteTombstone ? count : count - 1, dropped);
    return true;
  }

  #dropPast(count: number, dropped: KeyVersion[]): void {
    const { past } = this.#block;
    if (!past || count === 0) return;
    for (let ordinal = 0; ordinal < count; ordinal++) dropped.push(past.get(this.#slot, ordinal));
    past.dropOldest(this.#slot, count);
  }
}
