import type { Revision } from "../../lib/base/ids.ts";
import type { RangeRequest } from "../../lib/proto/gen/rpc_pb.js";
import { newCacheAllowance, type Fetching, type RecordCache } from "./fetching.ts";
import { VersionCollector } from "./version-collector.ts";
import { keyRange, type KeyRange } from "./key-range.ts";
import { RECORD_OVERHEAD_BYTES, recordBytes, type KeyVersion } from "./key-version.ts";
import { buildRangeResponse, type RangeWireResponse } from "./range-wire-response.ts";
import { rangeLimit, readRevision, recordStripper, type RangeView } from "./range-plan.ts";
import { revisionHeader } from "./response-header.ts";

/**
 * The maximum size of the records in one chunk, unless a single record is larger. Many clients reject messages above 4
 * MiB.
 */
const CHUNK_BYTES = 1024 * 1024;
/** A stream has two chunks in flight, each as stored records and as an encoded message. */
const CHUNK_COPIES = 2;
const MAX_STREAM_BYTES = 2 * CHUNK_COPIES * CHUNK_BYTES;

/** Returns the memory that a stream of this range would need now. It looks at one slice of the index. */
export function streamBytes(view: RangeView, request: RangeRequest): number {
  if (request.countOnly) return 0;
  let bytes = 0;
  const revision = readRevision(view, Number(request.revision));
  const collector = new VersionCollector(
    revision,
    Math.min(rangeLimit(request), CHUNK_BYTES / RECORD_OVERHEAD_BYTES),
    undefined,
    (version) => {
      bytes += recordBytes([version]);
    },
  );
  const rest = collector.visit(view.index, keyRange(request.key, request.rangeEnd));
  return (rest && !collector.isComplete) || bytes >= CHUNK_BYTES ? MAX_STREAM_BYTES : CHUNK_COPIES * bytes;
}

/**
 * Reads a range in chunks, in key order and at a single revision. It scans the index in time slices, and holds the
 * versions of only about one slice at a time. Only the last chunk carries the header, `more` and `count`. From the
 * first chunk to the last, the caller must hold a pin, which prevents compactions from deleting the records.
 */
export class RangeChunks {
  readonly #view: RangeView;
  readonly #cache: RecordCache;
  readonly #request: RangeRequest;
  readonly #startRevision: Revision;
  /** Holds the versions that have been found but not yet assigned to a chunk. */
  readonly #collector: VersionCollector;
  readonly #cacheAllowance = newCacheAllowance();
  #remainingRange: KeyRange | undefined;
  #sentCount = 0;
  #isDone = false;

  /** Throws a "compacted" or "future-revision" error. */
  constructor(view: RangeView, cache: RecordCache, request: RangeRequest) {
    view.countRange();
    this.#view = view;
    this.#cache = cache;
    this.#request = request;
    this.#startRevision = view.currentRevision;
    const revision = readRevision(view, Number(request.revision));
    this.#collector = new VersionCollector(revision, request.countOnly ? 0 : rangeLimit(request));
    this.#remainingRange = keyRange(request.key, request.rangeEnd);
  }

  get isDone(): boolean {
    return this.#isDone;
  }

  /** Plans the next chunk. There is always at least one. A chunk may be read while later ones are being planned. */
  *next(): Fetching<{ readonly read: Fetching<RangeWireResponse> }> {
    const collector = this.#collector;
    // Keys beyond the limit must be counted before the last chunk, and some versions must remain for that chunk.
    while (
      this.#remainingRange &&
      (collector.isComplete || collector.versions.length < 2 || recordBytes(collector.versions) <= CHUNK_BYTES)
    ) {
      this.#remainingRange = collector.visit(this.#view.index, this.#remainingRange);
      if (this.#remainingRange) yield;
    }
    const request = this.#request;
    const neededVersions = this.#takeChunk();
    this.#isDone = collector.versions.length === 0 && !this.#remainingRange;
    this.#sentCount += neededVersions.length;
    const header = this.#isDone ? revisionHeader(this.#startRevision) : undefined;
    const count = this.#isDone ? collector.count : 0;
    const more = count > this.#sentCount && !request.countOnly;
    const frame = {
      header,
      more,
      count,
      strip: recordStripper(request),
      sortAndLimit: undefined,
    };
    return { read: buildRangeResponse(this.#cache, { neededVersions, frame }, this.#cacheAllowance) };
  }

  /** Removes and returns the versions for one chunk. */
  #takeChunk(): readonly KeyVersion[] {
    const { versions } = this.#collector;
    let length = 0;
    let bytes = 0;
    for (const version of versions) {
      bytes += recordBytes([version]);
      if (length > 0 && bytes > CHUNK_BYTES) break;
      length++;
    }
    return versions.splice(0, length);
  }
}
