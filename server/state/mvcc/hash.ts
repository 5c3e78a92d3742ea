import { must } from "../../lib/base/assert.ts";
import { equalBytes } from "../../lib/base/bytes.ts";
import { combineCrc32c, crc32c } from "../../lib/base/crc32c.ts";
import type { Revision } from "../../lib/base/ids.ts";
import { META } from "../../storage/backend/buckets.ts";
import type { Bucket } from "../../storage/backend/buckets.ts";
import { decodeRevision, REVISION_BYTES, TOMBSTONE_BYTES, writeRevision } from "../../storage/backend/revision.ts";
import { RevisionMap } from "./revision-map.ts";
import { Crc32cStream } from "../../lib/base/crc32c-stream.ts";
import type { Pointers } from "../../storage/backend/pointers.ts";

/** The input of a hash: the rows up to `revision` that remain after a compaction at `compactRevision`. */
export interface HashPoint {
  readonly revision: Revision;
  /** -1 if the store was never compacted. */
  readonly compactRevision: Revision;
}

/**
 * The number of maps in a `KeepSet`. The set is sharded because a Map is copied in full when it grows. With a million
 * entries, that would block the event loop.
 */
const SHARDS = 128;
/** The number of revisions per map entry, one bit each. It is chosen so that an entry fits in a V8 small integer. */
const BITS_PER_ENTRY = 30;

/**
 * The revisions that a compaction at a given revision would keep: the newest revision of each key, unless it is a
 * tombstone. Only revisions up to the store's compact revision are ever looked up, so later ones are not stored.
 */
export class KeepSet {
  readonly #compactRevision: Revision;
  readonly #shards = Array.from({ length: SHARDS }, () => new RevisionMap<number>());
  #isEmpty = true;

  constructor(compactRevision: Revision) {
    this.#compactRevision = compactRevision;
  }

  /** Whether `add` was never called. A call counts even if its revision was too new to be stored. */
  get isEmpty(): boolean {
    return this.#isEmpty;
  }

  has(main: Revision, sub: number): boolean {
    const [row, column, bit] = bitPosition(main, sub);
    return ((this.#shard(row).get(row, column) ?? 0) & bit) !== 0;
  }

  add(main: Revision, sub: number): void {
    this.#isEmpty = false;
    if (main > this.#compactRevision) return;
    const [row, column, bit] = bitPosition(main, sub);
    const shard = this.#shard(row);
    shard.set(row, column, (shard.get(row, column) ?? 0) | bit);
  }

  #shard(row: number): RevisionMap<number> {
    return must(this.#shards[row % SHARDS]);
  }
}

/**
 * Maps a revision to a bit in a map entry. Changes with sub revision 0 share an entry with those of neighboring main
 * revisions. Other changes share an entry with neighboring sub revisions of the same main revision.
 */
function bitPosition(main: Revision, sub: number): readonly [row: number, column: number, bit: number] {
  return sub === 0
    ? [Math.floor(main / BITS_PER_ENTRY), 0, 1 << (main % BITS_PER_ENTRY)]
    : [main, 1 + Math.floor(sub / BITS_PER_ENTRY), 1 << (sub % BITS_PER_ENTRY)];
}

export interface HashKvResult extends HashPoint {
  readonly hash: number;
}

export interface HashKvOptions extends HashPoint {
  /** The keep set for `revision`, not for the compact revision, as in etcd. */
  readonly keep: KeepSet;
}

/**
 * Computes HashKV as etcd does (storage/mvcc/hash.go). It is the CRC-32C of "key" and of every row in the bucket `key`,
 * up to the revision, that a compaction would have kept. Pass all rows in order, with keys that have no bucket prefix.
 */
export class HashKv {
  readonly #options: HashKvOptions;
  readonly #crc = new Crc32cStream();

  constructor(options: HashKvOptions) {
    this.#options = options;
    this.#crc.add(ascii("key"));
  }

  row(key: Uint8Array, value: Uint8Array): void {
    const { main, sub, isTombstone } = must(decodeRevision(key), "a row in the key bucket has a revision as its key");
    if (!this.#isIncluded(main, sub, isTombstone)) return;
    this.#crc.add(key);
    this.#crc.add(value);
  }

  /** Like `row`, but for records in value files. Their checksums and lengths give the same hash. */
  pointers(pointers: Pointers): void {
    const key = new Uint8Array(TOMBSTONE_BYTES);
    let crc = this.#crc.value;
    for (let index = 0; index < pointers.count; index++) {
      const [main, sub, isTombstone] = [pointers.main(index), pointers.sub(index), pointers.isTombstone(index)];
      if (!this.#isIncluded(main, sub, isTombstone)) continue;
      writeRevision(key, 0, main, sub, isTombstone);
      crc = crc32c(key, crc, 0, isTombstone ? TOMBSTONE_BYTES : REVISION_BYTES);
      crc = combineCrc32c(crc, pointers.crc(index), pointers.length(index));
    }
    this.#crc.value = crc;
  }

  result(): HashKvResult {
    const { revision, compactRevision } = this.#options;
    return { hash: this.#crc.value, revision, compactRevision };
  }

  #isIncluded(main: Revision, sub: number, isTombstone: boolean): boolean {
    const { revision, compactRevision, keep } = this.#options;
    if (main > revision) return false;
    if (main <= compactRevision && !keep.isEmpty && !keep.has(main, sub)) return false;
    return !(isTombstone && main === compactRevision);
  }
}

/** Rows that may legitimately differ between members, so the hash of replicated data excludes them. */
const LOCAL_META = [META.consistentIndex, META.term, META.storageVersion];

/**
 * Hashes all buckets: each bucket's name, then its keys and values, without lengths. Call `bucket` for every bucket in
 * order, including empty ones, before passing its rows. The scope "everything" matches `etcdutl snapshot status`. The
 * Hash RPC uses "replicated", which excludes member-local rows.
 */
export class BackendHash {
  readonly #isEverything: boolean;
  #bucket: Bucket | undefined;
  readonly #crc = new Crc32cStream();

  constructor(scope: "everything" | "replicated" = "replicated") {
    this.#isEverything = scope === "everything";
  }

  bucket(name: Bucket): void {
    this.#bucket = name;
    this.#crc.add(ascii(name));
  }

  row(key: Uint8Array, value: Uint8Array): void {
    if (!this.#isEverything && this.#bucket === "meta" && LOCAL_META.some((local) => equalBytes(local, key))) return;
    this.#crc.add(key);
    this.#crc.add(value);
  }

  result(): number {
    return this.#crc.value;
  }
}

/** The number of compaction hashes to keep, as in etcd. They are held only in memory. */
const MAX_HASHES = 10;

/** The hashes of recent compactions, newest last. Members compare them to detect corruption. */
export class CompactionHashes {
  #hashes: readonly HashKvResult[] = [];

  get(revision: Revision): HashKvResult | undefined {
    return this.#hashes.find((hash) => hash.revision === revision);
  }

  /** Returns the hashes, newest first. */
  list(): readonly HashKvResult[] {
    return this.#hashes.toReversed();
  }

  store(hash: HashKvResult): void {
    this.#hashes = [...this.#hashes, hash].slice(-MAX_HASHES);
  }
}

function ascii(text: string): Uint8Array {
  return Uint8Array.from(text, (character) => character.charCodeAt(0));
}
