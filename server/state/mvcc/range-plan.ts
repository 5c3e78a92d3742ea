import type { Compatibility } from "../../lib/base/compatibility.ts";
import { DomainError } from "../../lib/base/domain-error.ts";
import type { Revision } from "../../lib/base/ids.ts";
import type { Slices } from "../../lib/base/slices.ts";
import { sortInSlices } from "../../lib/base/sort-in-slices.ts";
import {
  RangeRequest_SortOrder as SortOrder,
  RangeRequest_SortTarget as SortTarget,
} from "../../lib/proto/gen/rpc_pb.js";
import type { RangeRequest, ResponseHeader } from "../../lib/proto/gen/rpc_pb.js";
import { hasRevisionBounds, isWithinRevisionBounds } from "../../lib/proto/revision-bounds.ts";
import type { Fetching } from "./fetching.ts";
import { SLICE_KEYS, VersionCollector } from "./version-collector.ts";
import type { HistoryIndex } from "./key-history.ts";
import { keyRange } from "./key-range.ts";
import type { KeyVersion } from "./key-version.ts";
import { withoutValue } from "./record-codec.ts";
import { revisionHeader } from "./response-header.ts";
import { SMALL_BYTES } from "../../lib/memory/client-limits.ts";
import { sortByValue } from "./sort-by-value.ts";

/** A live view of the store for range reads. `planRange` checks the view again after each pause. */
export interface RangeView {
  readonly compatibility: Compatibility;
  readonly index: HistoryIndex;
  readonly currentRevision: Revision;
  readonly compactRevision: Revision;
  /**
   * The revision up to which compaction has started removing versions from the index. A read at an older revision
   * cannot continue.
   */
  readonly cleanedRevision: Revision;
  /** Counts a range read. */
  countRange(): void;
}

/** The parts of a range response other than its records. With these, the records can be sent without being decoded. */
export interface RangeFrame {
  /** Undefined in all chunks of a streamed range but the last. */
  readonly header: ResponseHeader | undefined;
  readonly count: number;
  /** Removes the fields that were not requested from a record. Undefined if records are sent unchanged. */
  readonly strip: ((record: Uint8Array) => Uint8Array) | undefined;
  /** Whether more keys match than the limit allows. */
  readonly more: boolean;
  /**
   * Fetches the records of `neededVersions`, sorts them and drops those beyond the limit. Undefined if they are already
   * sorted and limited.
   */
  readonly sortAndLimit:
    ((batches: Iterable<Fetching<readonly Uint8Array[]>>) => Fetching<readonly Uint8Array[]>) | undefined;
}

/** The plan for a range response: the versions whose records must be fetched, and the frame around them. */
export interface RangePlan {
  readonly neededVersions: readonly KeyVersion[];
  readonly frame: RangeFrame;
}

/** The estimated memory of one version in a plan, which counts against the memory budget for responses. */
export const VERSION_BYTES = 100;

/** Returns the most that `planRange` allocates before it first reserves memory. */
export function unreservedPlanBytes(request: RangeRequest): number {
  return request.rangeEnd.length > 0 ? Math.min(maxVersionsNeeded(request), SLICE_KEYS) * VERSION_BYTES : 0;
}

/**
 * Finds the versions that a range response needs, pausing every few thousand keys. At each pause it yields the number
 * of bytes to reserve for the newly collected versions. Writes during the pauses do not affect the result. Throws a
 * "compacted" or "future-revision" error. From the first pause on, the caller can pin the store to prevent compactions
 * from passing the read's revision.
 */
export function* planRange(view: RangeView, request: RangeRequest): Fetching<RangePlan> {
  view.countRange();
  const currentRevision = view.currentRevision;
  const revision = readRevision(view, Number(request.revision));
  const collector = new VersionCollector(revision, maxVersionsNeeded(request), revisionFilter(request));
  let rest = collector.visit(view.index, keyRange(request.key, request.rangeEnd));
  for (let reservedCount = 0; rest;) {
    const bytes = (collector.versions.length - reservedCount) * VERSION_BYTES;
    if (bytes > SMALL_BYTES) reservedCount = collector.versions.length;
    yield bytes > SMALL_BYTES ? bytes : undefined;
    collector.versions = yield* pruneToLimit(collector.versions, request);
    if (revision < view.cleanedRevision) throw new DomainError("compacted");
    rest = collector.visit(view.index, rest);
  }
  return yield* finishPlan(collector, request, currentRevision, recordStripper(request));
}

/**
 * Resolves the revision of a read, where 0 or less means the current one. Throws if it is compacted or in the future.
 */
export function readRevision(view: RangeView, requestedRevision: Revision): Revision {
  if (requestedRevision > view.currentRevision) throw new DomainError("future-revision");
  const revision = requestedRevision <= 0 ? view.currentRevision : requestedRevision;
  if (revision < view.compactRevision) throw new DomainError("compacted");
  return revision;
}

/** Returns the function that strips the records of a keys-only range, or undefined for other ranges. */
export function recordStripper({ keysOnly }: RangeRequest): RangeFrame["strip"] {
  return keysOnly ? withoutValue : undefined;
}

/** Returns the function that sorts and limits the records of a range sorted by value, or undefined for other ranges. */
function recordSorter(request: RangeRequest): RangeFrame["sortAndLimit"] {
  if (request.sortTarget !== SortTarget.VALUE) return undefined;
  const direction = request.sortOrder === SortOrder.DESCEND ? "descending" : "ascending";
  return (batches) => sortByValue(batches, direction, rangeLimit(request));
}

/** Returns the maximum number of keys in the response. */
export function rangeLimit({ limit }: RangeRequest): number {
  return limit > 0n ? Number(limit) : Infinity;
}

/** Returns the maximum number of versions to collect for the response. */
function maxVersionsNeeded(request: RangeRequest): number {
  if (request.countOnly) return 0;
  // One version beyond the limit shows whether there are more. With a sort order or a filter, all versions must be
  // examined.
  return request.sortOrder !== SortOrder.NONE || hasRevisionBounds(request) ? Infinity : rangeLimit(request) + 1;
}

function* finishPlan(
  { versions, count }: VersionCollector,
  request: RangeRequest,
  currentRevision: Revision,
  strip: RangeFrame["strip"],
): Slices<RangePlan> {
  const limit = rangeLimit(request);
  const sortedVersions = yield* sortVersions(versions, request);
  const more = sortedVersions.length > limit;
  const isByValue = request.sortTarget === SortTarget.VALUE;
  // When sorting by value, all records must be fetched to determine which are beyond the limit.
  const neededVersions = more && !isByValue ? sortedVersions.slice(0, limit) : sortedVersions;
  const frame: RangeFrame = {
    header: revisionHeader(currentRevision),
    count,
    strip,
    more,
    sortAndLimit: recordSorter(request),
  };
  return { neededVersions, frame };
}

/** Returns the test for the bounds on revisions, or undefined if the request has none. */
export function revisionFilter(request: RangeRequest): ((version: KeyVersion) => boolean) | undefined {
  if (!hasRevisionBounds(request)) return undefined;
  return ({ main, createRevision }) => isWithinRevisionBounds(request, { modRevision: main, createRevision });
}

/**
 * Drops the versions that cannot be within the limit, once they make up at least half of the collected versions. A
 * request for the newest of a million keys therefore does not hold all of them in memory. One version beyond the limit
 * is kept to show that there are more. Ties stay in key order.
 */
function* pruneToLimit(versions: KeyVersion[], request: RangeRequest): Slices<KeyVersion[]> {
  const keepCount = rangeLimit(request) + 1;
  if (versions.length < 2 * keepCount || request.sortTarget === SortTarget.VALUE) return versions;
  if (request.sortTarget !== SortTarget.KEY) return (yield* sortVersions(versions, request)).slice(0, keepCount);
  return request.sortOrder === SortOrder.DESCEND ? versions.slice(-keepCount) : versions.slice(0, keepCount);
}

/**
 * Sorts versions as requested, unless the sort target is the value. The index returns keys in ascending order. For
 * other targets, sort order NONE also means ascending.
 */
export function* sortVersions(versions: readonly KeyVersion[], request: RangeRequest): Slices<readonly KeyVersion[]> {
  const isDescending = request.sortOrder === SortOrder.DESCEND;
  const sortBy = (field: (version: KeyVersion) => number): Slices<readonly KeyVersion[]> =>
    sortInSlices(versions, (a, b) => (isDescending ? field(b) - field(a) : field(a) - field(b)));
  switch (request.sortTarget) {
    case SortTarget.KEY:
      return isDescending ? versions.toReversed() : versions;
    case SortTarget.VERSION:
      return yield* sortBy((version) => version.version);
    case SortTarget.CREATE:
      return yield* sortBy((version) => version.createRevision);
    case SortTarget.MOD:
      return yield* sortBy((version) => version.main);
    case SortTarget.VALUE:
    default:
      // Values are sorted after they are fetched. The service rejects other targets.
      return versions;
  }
}
