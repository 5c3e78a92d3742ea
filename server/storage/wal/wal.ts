import { dirname, join } from "node:path";
import { must } from "../../lib/base/assert.ts";
import { isZero } from "../../lib/base/bytes.ts";
import type { Index } from "../../lib/base/ids.ts";
import type { Disk, DiskFile } from "../../lib/ports/disk.ts";
import type { Entry, HardState } from "../../lib/proto/raft-message.ts";
import { RecordWriter, type WalSnapshot } from "./record.ts";
import { type LogEnd, replaySegments } from "./replay.ts";
import { SegmentFiles } from "./segment-files.ts";
import { segmentName, parseSegmentNames } from "./segment-name.ts";
import { PREPARED_FILE, SegmentPreparer } from "./segment-preparer.ts";
import { existingSegments, type LogPosition, neededSegments, WalCollector, type WalContents } from "./wal-contents.ts";
import { WalCursor } from "./wal-cursor.ts";
import { WalError } from "./wal-error.ts";

/**
 * The write-ahead log, in the file format of etcd's storage/wal package, so tools that read etcd's WAL can read ours.
 *
 * A folder holds segments named `<sequence>-<first index>.wal`. Each begins with the running CRC, the metadata and the
 * hard state. A new segment starts when the current one is full. A new log begins with the marker of an empty snapshot.
 * `record.ts` describes frames, and `replay.ts` describes corruption and torn tails.
 *
 * A failed write or sync is never retried, because the state of the disk is unknown afterwards. The current append and
 * all later ones reject, and the caller must exit the process.
 */

/** The size of a segment (etcd's SegmentSizeBytes). A batch is never split, so a segment may grow beyond it. */
export const SEGMENT_BYTES = 64 * 1000 * 1000;

/** The size at which a batch is closed. Further appends wait for the next write. */
const MAX_BATCH_BYTES = 8 * 1024 * 1024;

/**
 * The average batch size at which the log stops zero-filling.
 *
 * A small sync into new blocks takes several times as long as a sync into allocated blocks, because it must also write
 * file system metadata. In a segment that was not preallocated, the log therefore allocates blocks by writing zeros
 * ahead of the write offset. With large batches, that would write every block twice for little gain.
 */
const LARGE_BATCH_BYTES = 32 * 1024;
/** The weight of the latest batch in the moving average of batch sizes. */
const LATEST_BATCH_WEIGHT = 1 / 8;
/**
 * The number of average batches that one zero-fill allocates space for. It is large because each zero-fill costs a
 * sync.
 */
const ZERO_FILL_BATCHES = 64;
const MIN_ZERO_FILL_BYTES = 256 * 1024;

/** How many bytes of a segment are copied at a time. */
const COPY_STEP_BYTES = 1024 * 1024;

/** The records of one append. */
export interface WalAppend {
  readonly entries: readonly Entry[];
  readonly hardState?: HardState | undefined;
  /** Written before the entries, because a received snapshot replaces the log up to its index. */
  readonly snapshot?: WalSnapshot | undefined;
  /** Whether the records must be durable when the promise resolves. */
  readonly sync: boolean;
  /** Delays the write until the next append that is not deferred. Valid only for a hard state alone, without `sync`. */
  readonly isDeferred?: boolean;
}

/** The settings of a log. All have defaults. */
export interface WalOptions {
  readonly segmentBytes?: number | undefined;
}

interface PendingAppend {
  readonly append: WalAppend;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

/** The current segment and the write offset in it. */
interface Tail {
  readonly file: DiskFile;
  readonly offset: number;
}

/** The state of a log when it is opened for appending. */
interface InitialState {
  readonly metadata: Uint8Array;
  readonly hardState: HardState;
  readonly lastIndex: Index;
  readonly segments: SegmentFiles;
  readonly tail: Tail;
  readonly crc: number;
}

const EMPTY_STATE: HardState = { term: 0, vote: 0n, commit: 0 };

/** Whether the folder holds a log. */
export async function walExists(disk: Disk, folder: string): Promise<boolean> {
  return (await disk.exists(folder)) && parseSegmentNames(await disk.list(folder)).length > 0;
}

/** Deletes a log's segments, and leaves other files in the folder alone. */
export async function removeWal(disk: Disk, folder: string): Promise<void> {
  for (const { file } of parseSegmentNames(await disk.list(folder))) await disk.remove(join(folder, file));
  await disk.syncFolder(folder);
}

/** A write-ahead log that is open for appending, with group commit. */
export class Wal {
  readonly #disk: Disk;
  readonly #folder: string;
  readonly #segmentBytes: number;
  readonly #preparer: SegmentPreparer;
  readonly #metadata: Uint8Array;
  readonly #writer: RecordWriter;
  readonly #segments: SegmentFiles;
  #file: DiskFile;
  #offset: number;
  /** The offset up to which the segment's blocks are allocated. */
  #allocatedEnd = 0;
  #averageBatchBytes = 0;
  /** Whether data may have been written since the last sync. */
  #hasUnsyncedWrites = true;
  #hardState: HardState;
  #deferredHardState: HardState | undefined;
  #lastIndex: Index;
  #pendingAppends: PendingAppend[] = [];
  #writeLoop: Promise<void> | undefined;
  #failure: { readonly error: unknown } | undefined;

  private constructor(disk: Disk, folder: string, initialState: InitialState, options: WalOptions) {
    this.#disk = disk;
    this.#folder = folder;
    this.#segmentBytes = options.segmentBytes ?? SEGMENT_BYTES;
    this.#preparer = new SegmentPreparer(disk, folder, this.#segmentBytes);
    this.#metadata = initialState.metadata;
    this.#writer = new RecordWriter(initialState.crc);
    this.#segments = initialState.segments;
    this.#file = initialState.tail.file;
    this.#offset = initialState.tail.offset;
    this.#hardState = initialState.hardState;
    this.#lastIndex = initialState.lastIndex;
  }

  /**
   * Creates a log. The first segment is renamed into place only after its header is synced, so a crash leaves a
   * complete log or none. Other files in the folder are kept, because it may be a volume's mount point.
   */
  static async create(
    disk: Disk,
    folder: string,
    { metadata, ...options }: WalOptions & { readonly metadata: Uint8Array },
  ): Promise<Wal> {
    if (await walExists(disk, folder)) throw new WalError("a WAL already exists", folder);
    await disk.makeFolder(folder);
    const name = segmentName(0, 0);
    const writer = new RecordWriter(0);
    writer.crcRecord();
    writer.metadata(metadata);
    writer.snapshot({ index: 0, term: 0, confState: undefined });
    const tempPath = join(folder, PREPARED_FILE);
    await disk.remove(tempPath);
    const file = await disk.open(tempPath, "create");
    // A sparse file keeps the first start fast. Later segments are preallocated in the background.
    await file.truncate(options.segmentBytes ?? SEGMENT_BYTES);
    await file.write([writer.bytes], 0);
    await file.datasync();
    await file.close();
    await disk.rename(tempPath, join(folder, name.file));
    await disk.syncFolder(folder);
    await disk.syncFolder(dirname(folder));
    const tail = { file: await disk.open(join(folder, name.file), "existing"), offset: writer.length };
    const segments = await SegmentFiles.load(disk, folder, [name]);
    const initialState = { metadata, hardState: EMPTY_STATE, lastIndex: 0, segments, tail, crc: writer.crc };
    return new Wal(disk, folder, initialState, options);
  }

  /**
   * Opens a log for appending, and returns its contents after the snapshot `from`. A torn tail is truncated.
   * Corruption, a missing snapshot marker, a gap or a loss of committed entries throws a WalError and leaves the files
   * unchanged.
   */
  static async open(
    disk: Disk,
    folder: string,
    { from, ...options }: WalOptions & { readonly from: LogPosition },
  ): Promise<WalContents & { readonly wal: Wal }> {
    const live = await existingSegments(disk, folder);
    const needed = neededSegments(folder, live, from.index);
    const collector = new WalCollector(from);
    const end = await replaySegments(disk, folder, needed, collector.visit);
    const contents = collector.finish(folder);
    const last = must(needed.at(-1));
    // A segment's header is synced before its rename, so a missing header is corruption, not a torn write.
    if (end.offset === 0) throw new WalError("the segment header is missing", join(folder, last.file));
    if (end.isTorn) await saveBrokenCopy(disk, join(folder, last.file));
    const file = await openTail(disk, join(folder, last.file), end, options.segmentBytes ?? SEGMENT_BYTES);
    const { metadata, hardState } = contents;
    const tail = { file, offset: end.offset };
    const segments = await SegmentFiles.load(disk, folder, live);
    const initialState = { metadata, hardState, lastIndex: collector.lastIndex, segments, tail, crc: end.crc };
    const wal = new Wal(disk, folder, initialState, options);
    await wal.#preparer.discard();
    return { ...contents, wal };
  }

  /**
   * Appends records in call order. Appends that arrive during a write are batched into the next write, with a single
   * sync. Resolves once the records are written, and synced if `sync` is set.
   */
  append(append: WalAppend): Promise<void> {
    return new Promise((resolve, reject) => {
      if (this.#failure) return reject(this.#failure.error);
      this.#pendingAppends.push({ append, resolve, reject });
      this.#writeLoop ??= this.#runWriteLoop();
    });
  }

  /**
   * Releases the segments that a replay from the snapshot at `index` does not need (etcd's ReleaseLockTo and purge). It
   * retains those that hold entries from `keptFrom` on, and deletes the others.
   */
  releaseBelow(index: Index, keptFrom: Index = index): Promise<void> {
    return this.#segments.release(index, keptFrom);
  }

  /** Deletes the retained segments that hold no entry from `keptFrom` on. */
  dropRetained(keptFrom: Index): Promise<void> {
    return this.#segments.dropRetained(keptFrom);
  }

  get retainedBytes(): number {
    return this.#segments.retainedCount * this.#segmentBytes;
  }

  /** Estimates the size of the log from an entry on, and of its retained part. Undefined if that entry is deleted. */
  sizeFrom(index: Index): { readonly bytes: number; readonly retainedBytes: number } | undefined {
    const count = this.#segments.countFrom(index);
    if (!count) return undefined;
    const { firstIndex } = this.#segments.newest;
    const newestShare =
      index <= firstIndex ? 1 : Math.max(0, this.#lastIndex - index) / Math.max(1, this.#lastIndex - firstIndex);
    const bytes = count.sealed * this.#segmentBytes + newestShare * this.#offset;
    return { bytes, retainedBytes: count.retained * this.#segmentBytes };
  }

  /** Returns a reader of the committed entries from `first` on. */
  cursor(first: Index): WalCursor {
    return new WalCursor(this.#segments, first);
  }

  /** Waits for the pending appends, syncs them and closes the files. */
  async close(): Promise<void> {
    while (this.#writeLoop) await this.#writeLoop;
    const failure = this.#failure;
    this.#failure = { error: new WalError("the WAL is closed", this.#folder) };
    if (!failure) await this.#file.datasync();
    await this.#file.close();
    await this.#segments.settle();
    await this.#preparer.discard();
  }

  async #runWriteLoop(): Promise<void> {
    // Wait one microtask, so that everything the caller appends synchronously joins one batch.
    await Promise.resolve();
    let batch: PendingAppend[] = [];
    try {
      while (this.#pendingAppends.length > 0) {
        batch = this.#nextBatch();
        await this.#write(batch);
      }
    } catch (error) {
      this.#failure = { error };
      for (const { reject } of [...batch, ...this.#pendingAppends.splice(0)]) reject(error);
    } finally {
      this.#writeLoop = undefined;
    }
  }

  /** Encodes the waiting appends, up to MAX_BATCH_BYTES. */
  #nextBatch(): PendingAppend[] {
    let count = 0;
    this.#writer.clear();
    while (count < this.#pendingAppends.length && this.#writer.length < MAX_BATCH_BYTES)
      this.#encode(must(this.#pendingAppends[count++]).append);
    return this.#pendingAppends.splice(0, count);
  }

  #encode({ snapshot, entries, hardState, isDeferred }: WalAppend): void {
    if (isDeferred) {
      this.#deferredHardState = hardState ?? this.#deferredHardState;
      return;
    }
    // The deferred hard state goes first: a snapshot marker is valid only if the log shows its index as committed.
    if (this.#deferredHardState) this.#encodeState(this.#deferredHardState);
    if (snapshot) {
      this.#writer.snapshot(snapshot);
      this.#lastIndex = Math.max(this.#lastIndex, snapshot.index);
    }
    for (const entry of entries) this.#writer.entry(entry);
    this.#lastIndex = entries.at(-1)?.index ?? this.#lastIndex;
    if (hardState) this.#encodeState(hardState);
  }

  #encodeState(hardState: HardState): void {
    this.#writer.hardState(hardState);
    this.#hardState = hardState;
    this.#deferredHardState = undefined;
  }

  async #write(batch: readonly PendingAppend[]): Promise<void> {
    const { bytes } = this.#writer;
    const position = this.#offset;
    this.#offset += bytes.length;
    const isSegmentFull = this.#offset >= this.#segmentBytes;
    const shouldSync = isSegmentFull || batch.some(({ append }) => append.sync);
    if (shouldSync && !isSegmentFull && !this.#hasUnsyncedWrites) await this.#file.writeSynced(bytes, position);
    else {
      if (bytes.length > 0) await this.#file.write([bytes], position);
      if (isSegmentFull) await this.#file.truncate(this.#offset);
      if (shouldSync) await this.#file.datasync();
      this.#hasUnsyncedWrites = !shouldSync && (this.#hasUnsyncedWrites || bytes.length > 0);
    }
    for (const { resolve } of batch) resolve();
    if (isSegmentFull) return this.#startNextSegment();
    // Preallocate the next segment even if batches are large, because it keeps the log writable when the disk fills up.
    if (this.#offset > this.#segmentBytes / 2) this.#preparer.start();
    if (shouldSync) this.#averageBatchBytes += (bytes.length - this.#averageBatchBytes) * LATEST_BATCH_WEIGHT;
    if (this.#averageBatchBytes >= LARGE_BATCH_BYTES) return;
    if (this.#allocatedEnd - this.#offset < LARGE_BATCH_BYTES) await this.#zeroFillAhead();
  }

  async #zeroFillAhead(): Promise<void> {
    const from = Math.max(this.#allocatedEnd, this.#offset);
    const bytes = Math.max(MIN_ZERO_FILL_BYTES, Math.ceil(this.#averageBatchBytes) * ZERO_FILL_BATCHES);
    this.#allocatedEnd = Math.min(from + bytes, this.#segmentBytes);
    if (this.#allocatedEnd > from) await this.#file.fillHole(from, this.#allocatedEnd - from);
  }

  /**
   * Starts a new segment. It is renamed into place only after its header is synced, so a crash leaves it complete or
   * invisible.
   */
  async #startNextSegment(): Promise<void> {
    await this.#file.close();
    const name = segmentName(this.#segments.newest.sequence + 1, this.#lastIndex + 1);
    const writer = this.#writer;
    writer.clear();
    writer.crcRecord();
    writer.metadata(this.#metadata);
    if (!isEmptyHardState(this.#hardState)) writer.hardState(this.#hardState);
    const { file, path, isPreallocated } = await this.#preparer.take();
    await file.write([writer.bytes], 0);
    await file.datasync();
    await file.close();
    const finalPath = join(this.#folder, name.file);
    await this.#disk.rename(path, finalPath);
    await this.#disk.syncFolder(this.#folder);
    this.#file = await this.#disk.open(finalPath, "existing");
    this.#offset = writer.length;
    this.#allocatedEnd = isPreallocated ? this.#segmentBytes : 0;
    this.#segments.add(name);
  }
}

/**
 * Saves a copy of a segment with a torn tail as `<segment>.broken` for later inspection, as etcd does. It replaces the
 * earlier copies, which would otherwise take a segment's space for each power failure.
 */
async function saveBrokenCopy(disk: Disk, path: string): Promise<void> {
  const [folder, copy] = [dirname(path), `${path}.broken`];
  for (const name of await disk.list(folder)) if (name.endsWith(".wal.broken")) await disk.remove(join(folder, name));
  const [from, to] = [await disk.open(path, "read"), await disk.open(copy, "create")];
  try {
    const size = await from.size();
    await to.truncate(size);
    for (let offset = 0; offset < size; offset += COPY_STEP_BYTES) {
      const bytes = await from.read(offset, COPY_STEP_BYTES);
      // Unwritten space stays a hole in the copy.
      if (!isZero(bytes, 0, bytes.length)) await to.write([bytes], offset);
    }
    await to.datasync();
  } finally {
    await from.close();
    await to.close();
  }
}

/** Opens the last segment and zeroes it after its last good record, so that a torn write cannot mix with new frames. */
async function openTail(disk: Disk, path: string, end: LogEnd, segmentBytes: number): Promise<DiskFile> {
  const file = await disk.open(path, "existing");
  await file.truncate(end.offset);
  await file.truncate(Math.max(end.offset, segmentBytes));
  await file.datasync();
  return file;
}

function isEmptyHardState({ term, vote, commit }: HardState): boolean {
  return term === 0 && vote === 0n && commit === 0;
}
