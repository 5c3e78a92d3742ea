import { join } from "node:path";
import { must } from "../base/assert.ts";
import { crc32c } from "../base/crc32c.ts";
import { NO_NODE, type Index, type Term } from "../base/ids.ts";
import { messageOf } from "../base/message-of.ts";
import type { Disk, DiskFile } from "../ports/disk.ts";
import type { Logger } from "../ports/logger.ts";
import { decodeMessage, encodeMessage } from "../proto/raft-codec.ts";
import { MessageType, type Entry } from "../proto/raft-message.ts";
import { limitEntries } from "../raft/limit-entries.ts";
import { makeMessage } from "../raft/make-message.ts";
import type { MemoryStorage } from "../raft/memory-storage.ts";

/** Entries are written and read in chunks of this size, which equals the size limit of an append message. */
const CHUNK_BYTES = 1024 * 1024;
const READ_AHEAD_CHUNKS = 4;
/** The size of the read cache, which is enough for six followers at different positions. */
const MAX_CACHED_CHUNKS = 6 * READ_AHEAD_CHUNKS;
/** The backlog grows only while this much disk space is free, so that space remains for the WAL and the store. */
const MIN_FREE_BYTES = 256 * 1024 * 1024;

/** The location of the backlog's files. Leftover files are deleted at startup. */
export interface BacklogSpace {
  readonly disk: Disk;
  readonly folder: string;
  readonly hasFreeSpace: (bytes: number) => Promise<boolean>;
}

export interface LogBacklogOptions extends BacklogSpace {
  readonly log: MemoryStorage;
  readonly logger: Logger;
  /** Called when a read from disk has finished, so that the caller of `entries` can try again. */
  readonly onLoaded: () => void;
}

/** One backlog file. It holds the entries from `after + 1` up to and including `last`. */
interface Segment {
  readonly path: string;
  readonly after: Index;
  readonly last: Index;
  /** The index at which each term begins, from `after` on. */
  readonly terms: { readonly index: Index; readonly term: Term }[];
  readonly chunks: Chunk[];
  bytes: number;
}

interface Chunk {
  readonly first: Index;
  readonly position: number;
  readonly bytes: number;
  readonly crc: number;
}

/**
 * Stores applied entries that a leader has moved from memory to temporary files, for followers that are receiving a
 * snapshot. These entries directly precede the in-memory log. The files are never synced, because losing them only
 * means that a follower needs another snapshot.
 */
export class LogBacklog {
  readonly #options: LogBacklogOptions;
  /** The entries of recently read chunks. A chunk that is still being read maps to an empty list. */
  readonly #cache = new Map<Chunk, readonly Entry[]>();
  #segments: readonly Segment[] = [];

  constructor(options: LogBacklogOptions) {
    this.#options = options;
  }

  /**
   * The index of the first entry. Undefined if the backlog is empty, or if a gap separates it from the in-memory log.
   */
  get firstIndex(): Index | undefined {
    const newest = this.#segments.at(-1);
    if (!newest || newest.last + 1 < this.#options.log.firstIndex()) return undefined;
    return must(this.#segments[0]).after + 1;
  }

  get bytes(): number {
    return this.#segments.reduce((sum, { bytes }) => sum + bytes, 0);
  }

  term(index: Index): Term | undefined {
    return this.#findSegment(index + 1)?.terms.findLast((start) => start.index <= index)?.term;
  }

  /**
   * Returns entries like `Storage.entries`. If they are not cached, it starts to read them from disk and returns an
   * empty list.
   */
  entries(lo: Index, hi: Index, maxSize: number): readonly Entry[] | undefined {
    const segment = this.#findSegment(lo);
    if (!segment) return undefined;
    const chunkIndex = segment.chunks.findLastIndex(({ first }) => first <= lo);
    const chunk = must(segment.chunks[chunkIndex]);
    const cached = this.#cache.get(chunk) ?? [];
    for (const next of segment.chunks.slice(chunkIndex, chunkIndex + READ_AHEAD_CHUNKS))
      if (!this.#cache.has(next)) void this.#load(segment, next);
    return limitEntries(cached.slice(lo - chunk.first, hi - chunk.first), maxSize);
  }

  /**
   * Copies the entries up to `last` from the in-memory log to a new file. The caller then compacts the in-memory log.
   * Calls must not overlap.
   */
  async extendTo(last: Index): Promise<void> {
    const { disk, folder, log, hasFreeSpace } = this.#options;
    if (this.firstIndex === undefined) this.dropUpTo(Infinity);
    const after = log.firstIndex() - 1;
    const path = join(folder, `${last.toString(16).padStart(16, "0")}.backlog`);
    const terms = [{ index: after, term: must(log.term(after)) }];
    const segment: Segment = { path, after, last, terms, chunks: [], bytes: 0 };
    if (!(await hasFreeSpace(MIN_FREE_BYTES))) throw new Error("the disk is almost full");
    try {
      await useAndClose(await disk.open(path, "create"), (file) => this.#write(file, segment));
    } catch (error) {
      this.#remove(path);
      throw error;
    }
    this.#segments = [...this.#segments, segment];
  }

  /** Deletes the files that hold nothing after `index`. */
  dropUpTo(index: Index): void {
    for (const { path, last } of this.#segments) if (last <= index) this.#remove(path);
    this.#segments = this.#segments.filter(({ last }) => last > index);
    if (this.#segments.length === 0) this.#cache.clear();
  }

  #findSegment(index: Index): Segment | undefined {
    if (index < (this.firstIndex ?? Infinity)) return undefined;
    return this.#segments.find(({ last }) => index <= last);
  }

  /**
   * Writes a segment's entries in batches. Each batch is at least one chunk, and holds twice as many entries as were
   * appended to the log during the previous write, so that copying is faster than the clients' writes.
   */
  async #write(file: DiskFile, segment: Segment): Promise<void> {
    const { log } = this.#options;
    const { after, last, terms, chunks } = segment;
    let previousLastIndex = log.lastIndex();
    for (let first = after + 1; first <= last;) {
      const batchEnd = Math.min(last, first + 2 * Math.max(0, log.lastIndex() - previousLastIndex));
      previousLastIndex = log.lastIndex();
      const position = segment.bytes;
      const buffers: Uint8Array[] = [];
      while (first <= batchEnd) {
        const entries = log.entries(first, last + 1, CHUNK_BYTES);
        if (!entries) throw new Error("a snapshot has replaced the log");
        for (const { index, term } of entries) if (term !== terms.at(-1)?.term) terms.push({ index, term });
        const encoded = encodeMessage(makeMessage({ type: MessageType.App, to: NO_NODE, entries }));
        chunks.push({ first, position: segment.bytes, bytes: encoded.length, crc: crc32c(encoded) });
        buffers.push(encoded);
        segment.bytes += encoded.length;
        first += entries.length;
      }
      await file.write(buffers, position);
    }
  }

  async #load(segment: Segment, chunk: Chunk): Promise<void> {
    const { disk, logger, onLoaded } = this.#options;
    if (this.#cache.size >= MAX_CACHED_CHUNKS) this.#cache.delete(must(this.#cache.keys().next().value));
    this.#cache.set(chunk, []);
    try {
      const encoded = await useAndClose(await disk.open(segment.path, "read"), (file) =>
        file.read(chunk.position, chunk.bytes),
      );
      if (crc32c(encoded) !== chunk.crc) throw new Error(`checksum mismatch in ${segment.path}`);
      if (this.#cache.has(chunk)) this.#cache.set(chunk, decodeMessage(encoded).entries);
    } catch (error) {
      if (!this.#segments.includes(segment)) return;
      logger.warn("failed to read the Raft log backlog", { error: messageOf(error) });
      this.dropUpTo(segment.last);
    }
    onLoaded();
  }

  #remove(path: string): void {
    const { disk, logger } = this.#options;
    disk.remove(path).catch((error: unknown) => {
      logger.warn("failed to remove a Raft log backlog file", { error: messageOf(error) });
    });
  }
}

async function useAndClose<T>(file: DiskFile, use: (file: DiskFile) => Promise<T>): Promise<T> {
  try {
    return await use(file);
  } finally {
    await file.close();
  }
}
