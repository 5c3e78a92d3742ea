import type { Revision } from "../base/ids.ts";
import type { RangeRequest } from "../proto/gen/rpc_pb.js";
import { newCacheAllowance, type Fetching, type RecordCache } from "./fetching.ts";
import { VersionCollector } from "./version-collector.ts";
import { keyRange, type KeyRange } from "./key-range.ts";
import { recordBytes, type KeyVersion } from "./key-version.ts";
import { buildRangeResponse, type RangeWireResponse } from "./range-wire-response.ts";
import { recordSorter, rangeLimit, readRevision, sortVersions, recordStripper, type RangeView } from "./range-plan.ts";
import { revisionHeader } from "./response-header.ts";

/** Bytes of records in one piece, unless one alone has more: many clients take no message above 4 MiB. */
const CHUNK_BYTES = 1024 * 1024;

/**
 * A range in pieces, all at one revision, in the order of the keys. Only the versions of one slice of the index are held at a time. The
 * last piece says what is known in the end: header, `more` and `count`. Whoever reads them holds a pin from the first to the last.
 * A sort target counts only where all is in one piece, which etcd's own suite expects. etcd sorts each piece by it, and loses keys by that.
 */
export class RangeChunks {
  readonly #view: RangeView;
  readonly #cache: RecordCache;
  readonly #request: RangeRequest;
  readonly #startRevision: Revision;
  /** What is planned and has not gone out is in `versions`. */
  readonly #collector: VersionCollector;
  readonly #allowance = newCacheAllowance();
  #remainingRange: KeyRange | undefined;
  #sentCount = 0;
  #isDone = false;

  /** Throws compacted or future-revision. */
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

  /** Cuts off the next piece; there is at least one. It may be read while later ones are cut off. */
  *next(): Fetching<{ readonly read: Fetching<RangeWireResponse> }> {
    const collector = this.#collector;
    // What is behind the limit is counted before the last piece, and something has to be left for that.
    while (
      this.#remainingRange &&
      (collector.isComplete || collector.versions.length < 2 || recordBytes(collector.versions) <= CHUNK_BYTES)
    ) {
      this.#remainingRange = collector.visit(this.#view.index, this.#remainingRange);
      if (this.#remainingRange) yield;
    }
    const request = this.#request;
    const chunk = this.#takeChunk();
    this.#isDone = collector.versions.length === 0 && !this.#remainingRange;
    const isOnlyChunk = this.#isDone && this.#sentCount === 0;
    const neededVersions = isOnlyChunk ? yield* sortVersions(chunk, request) : chunk;
    this.#sentCount += neededVersions.length;
    const header = this.#isDone ? revisionHeader(this.#startRevision) : undefined;
    const count = this.#isDone ? collector.count : 0;
    const more = count > this.#sentCount && !request.countOnly;
    const frame = {
      header,
      more,
      count,
      strip: recordStripper(this.#view, request),
      arrange: isOnlyChunk ? recordSorter(request) : undefined,
    };
    return { read: buildRangeResponse(this.#cache, { neededVersions, frame }, this.#allowance) };
  }

  /** Takes what goes into one piece. */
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
