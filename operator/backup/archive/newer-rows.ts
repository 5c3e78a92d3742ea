import { encodeRevision } from "../../../server/storage/backend/revision.ts";
import { asBuffer } from "../../../server/lib/base/bytes.ts";
import { decodeRecord } from "../../../server/state/mvcc/record-codec.ts";
import type { DiskFile } from "../../../server/lib/ports/disk.ts";
import type { ChangedKeys } from "../../../server/storage/snapshot/changed-keys.ts";
import type { SnapshotRow } from "../../../server/storage/snapshot/snapshot-file.ts";
import { withoutUnreadableFiles } from "./catalog.ts";
import { segmentChain } from "./coverage.ts";
import type { RestorePoint } from "./resolve-target.ts";
import type { Segment } from "./segment-format.ts";
import type { StoredSegment } from "./segment-name.ts";
import { readSegment, type SegmentStore } from "./segment-store.ts";
import { UnreadableFilesError } from "./unreadable-files.ts";

const SEGMENTS_IN_FLIGHT = 3;
/** The size of a row's header on disk. The header holds the lengths of the key and the record, which follow it. */
const ROW_HEADER_BYTES = 5;

/**
 * Collects the rows (versions of keys) that were written after a base backup and are still current at a target
 * revision.
 *
 * The rows come from the archive's files, which are called segments. The segments are read newest first, so the first
 * row found for a key is the one to keep. Only those rows are written to disk, and memory holds one fingerprint for
 * each changed key.
 */
export class NewerRows {
  /** The granted TTLs, in seconds, of the leases that the retained rows refer to. An unknown TTL is 0. */
  readonly leases = new Map<bigint, number>();
  /** The revision of the users and roles, as recorded in the segment that contains the target revision. */
  authRevision: number | undefined;
  readonly #file: DiskFile;
  readonly #changedKeys: ChangedKeys;
  /** The location of each segment's rows in the file, newest first. */
  readonly #chunks: { readonly position: number; readonly length: number }[] = [];
  #position = 0;

  constructor(file: DiskFile, changed: ChangedKeys) {
    this.#file = file;
    this.#changedKeys = changed;
  }

  /**
   * Reads the segments from `baseRevision` to the target. If any are corrupt, throws one error that lists all of them.
   */
  async read(segmentStore: SegmentStore, { catalog, revision }: RestorePoint, baseRevision: number): Promise<void> {
    const chain = segmentChain(withoutUnreadableFiles(catalog).segments, baseRevision, revision);
    const fetchSegment = (segment: StoredSegment): Promise<Segment | Error> =>
      readSegment(segmentStore, segment).catch((error: unknown) => error as Error);
    const prefetched = chain.slice(-SEGMENTS_IN_FLIGHT).map(fetchSegment);
    const damaged = new Map<string, string>();
    for (const [index, stored] of [...chain.entries()].toReversed()) {
      const segment = await prefetched.pop();
      segmentStore.dependencies.countBytes?.(stored.size);
      const nextToPrefetch = chain[index - SEGMENTS_IN_FLIGHT];
      if (nextToPrefetch) prefetched.unshift(fetchSegment(nextToPrefetch));
      if (segment instanceof UnreadableFilesError && segment.code === "Damaged")
        for (const [key, cause] of segment.causes) damaged.set(key, cause);
      else if (segment instanceof Error) throw segment;
      else if (segment) await this.#writeCurrentRows(segment, chain[index - 1]?.last ?? baseRevision, revision);
    }
    if (damaged.size > 0) throw new UnreadableFilesError("Damaged", damaged);
  }

  /** Yields the retained rows in revision order. */
  async *rowBatches(): AsyncGenerator<readonly SnapshotRow[]> {
    for (const { position, length } of this.#chunks.toReversed()) {
      const chunk = await this.#file.read(position, length);
      const bytes = asBuffer(chunk);
      const rows: SnapshotRow[] = [];
      for (let offset = 0; offset < length;) {
        const recordOffset = offset + ROW_HEADER_BYTES + bytes.readUInt8(offset);
        const end = recordOffset + bytes.readUInt32BE(offset + 1);
        rows.push({
          bucket: "key",
          key: bytes.subarray(offset + ROW_HEADER_BYTES, recordOffset),
          value: bytes.subarray(recordOffset, end),
        });
        offset = end;
      }
      yield rows;
    }
  }

  async #writeCurrentRows({ header, rows }: Segment, afterRevision: number, target: number): Promise<void> {
    this.authRevision ??= header.authRevision;
    const buffers: Uint8Array[] = [];
    for (const row of [...rows()].toReversed()) {
      const { main, sub, isTombstone, record } = row;
      if (main <= afterRevision || main > target) continue;
      const { key, lease } = decodeRecord(record);
      if (!this.#changedKeys.setIfAbsent(key, row)) continue;
      // Keep a deletion only if it is at the target revision. A compaction does the same, for watchers that start at
      // that revision.
      if (isTombstone && main < target) continue;
      if (lease !== 0n && !this.leases.has(lease)) this.leases.set(lease, 0);
      const revisionKey = encodeRevision(main, sub, isTombstone);
      const lengths = Buffer.allocUnsafe(ROW_HEADER_BYTES);
      lengths.writeUInt32BE(record.length, lengths.writeUInt8(revisionKey.length));
      buffers.push(record, revisionKey, lengths);
    }
    // Fill in unknown TTLs. The archiver may have missed a lease's TTL for a newer segment, but recorded it in this
    // segment.
    for (const [id, seconds] of Object.entries(header.leases))
      if (this.leases.get(BigInt(id)) === 0) this.leases.set(BigInt(id), seconds);
    const chunk = Buffer.concat(buffers.toReversed());
    await this.#file.write([chunk], this.#position);
    this.#chunks.push({ position: this.#position, length: chunk.length });
    this.#position += chunk.length;
  }
}
