import type { Compatibility } from "../base/compatibility.ts";
import { compareBytes } from "../base/bytes.ts";
import { DomainError } from "../base/domain-error.ts";
import type { Revision } from "../base/ids.ts";
import { keyUnits } from "../base/pace.ts";
import type { Slices } from "../base/slices.ts";
import { sortInSlices } from "../base/sort-in-slices.ts";
import { RangeRequest_SortOrder as SortOrder, RangeRequest_SortTarget as SortTarget } from "../proto/gen/rpc_pb.js";
import type { RangeRequest, ResponseHeader } from "../proto/gen/rpc_pb.js";
import { hasRevisionBounds, isWithinRevisionBounds } from "../proto/revision-bounds.ts";
import type { Fetching } from "./fetching.ts";
import { VersionCollector } from "./version-collector.ts";
import type { HistoryIndex } from "./key-history.ts";
import { keyRange } from "./key-range.ts";
import type { KeyVersion } from "./key-version.ts";
import { recordValue, withoutValue, withoutValueAndLease } from "./record-codec.ts";
import { revisionHeader } from "./response-header.ts";

/** What a range reads from, as it is now: a plan in slices looks again after each pause. */
export interface RangeView {
  readonly compatibility: Compatibility;
  readonly index: HistoryIndex;
  readonly currentRevision: Revision;
  readonly compactRevision: Revision;
  /** How far compactions have come with the index: a read at an older revision cannot go on. */
  readonly cleanedRevision: Revision;
  /** A range is read from it. */
  countRange(): void;
}

/** All of a range's answer but the records: whoever has these needs not decode them to send them. */
export interface RangeFrame {
  /** Undefined in a piece that others follow. */
  readonly header: ResponseHeader | undefined;
  readonly count: number;
  /** Takes from a record what was not asked for; undefined: nothing. */
  readonly strip: ((record: Uint8Array) => Uint8Array) | undefined;
  /** Whether there are more keys than the limit lets through. */
  readonly more: boolean;
  /** Puts the records of `needs` in their order and leaves out those beyond the limit; undefined if they are so already. */
  readonly arrange: ((records: readonly Uint8Array[]) => Slices<readonly Uint8Array[]>) | undefined;
}

/** A range as it will be answered: a frame, and the records that go into it. */
export interface RangePlan {
  readonly neededVersions: readonly KeyVersion[];
  readonly frame: RangeFrame;
}

/** The memory that a version takes in a plan. */
const VERSION_BYTES = 100;

/**
 * Plans a range, with a pause after every some thousand keys; what is written meanwhile is not seen. Throws compacted or
 * future-revision. A pin held from the first pause on keeps compactions from overtaking it.
 */
export function* planRange(view: RangeView, request: RangeRequest): Fetching<RangePlan> {
  view.countRange();
  const currentRevision = view.currentRevision;
  const revision = readRevision(view, Number(request.revision));
  const collector = new VersionCollector(revision, maxVersionsNeeded(request), revisionFilter(request));
  let rest = collector.visit(view.index, keyRange(request.key, request.rangeEnd));
  for (let reservedCount = 0; rest;) {
    const unreservedCount = Math.max(0, collector.versions.length - reservedCount);
    reservedCount += unreservedCount;
    yield unreservedCount * VERSION_BYTES;
    collector.versions = yield* pruneToLimit(collector.versions, request);
    if (revision < view.cleanedRevision) throw new DomainError("compacted");
    rest = collector.visit(view.index, rest);
  }
  return yield* finishPlan(collector, request, currentRevision, recordStripper(view, request));
}

/** The revision that a read means, if it can be read. */
export function readRevision(view: RangeView, requestedRevision: Revision): Revision {
  if (requestedRevision > view.currentRevision) throw new DomainError("future-revision");
  const revision = requestedRevision <= 0 ? view.currentRevision : requestedRevision;
  if (revision < view.compactRevision) throw new DomainError("compacted");
  return revision;
}

/** What a keys-only range does to its records. */
export function recordStripper(view: RangeView, { keysOnly, sortTarget }: RangeRequest): RangeFrame["strip"] {
  if (!keysOnly) return undefined;
  return view.compatibility.keysOnlyHasLease || sortTarget === SortTarget.VALUE ? withoutValue : withoutValueAndLease;
}

/** What a range that is sorted by value does to its records. */
export function recordSorter(request: RangeRequest): RangeFrame["arrange"] {
  return request.sortTarget === SortTarget.VALUE
    ? (records) => sortByValue(records, request, rangeLimit(request))
    : undefined;
}

/** How many keys may go out. */
export function rangeLimit({ limit }: RangeRequest): number {
  return limit > 0n ? Number(limit) : Infinity;
}

/** How many versions the answer can need. */
function maxVersionsNeeded(request: RangeRequest): number {
  if (request.countOnly) return 0;
  // One more than the limit tells whether there is more. With a sort order or a filter all are looked at.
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
  // Only their values tell which of them are beyond the limit.
  const neededVersions = more && !isByValue ? sortedVersions.slice(0, limit) : sortedVersions;
  const frame: RangeFrame = {
    header: revisionHeader(currentRevision),
    count,
    strip,
    more,
    arrange: recordSorter(request),
  };
  return { neededVersions, frame };
}

function revisionFilter(request: RangeRequest): ((version: KeyVersion) => boolean) | undefined {
  if (!hasRevisionBounds(request)) return undefined;
  return ({ main, createRevision }) => isWithinRevisionBounds(request, { modRevision: main, createRevision });
}

/**
 * Leaves out what can no longer come within the limit, once that is most of it: the newest key of a million is found without holding them
 * all. One more than the limit stays, to tell that there is more, and equals stay in the order of their keys.
 */
function* pruneToLimit(versions: KeyVersion[], request: RangeRequest): Slices<KeyVersion[]> {
  const keepCount = rangeLimit(request) + 1;
  if (versions.length < 2 * keepCount || request.sortTarget === SortTarget.VALUE) return versions;
  if (request.sortTarget !== SortTarget.KEY) return (yield* sortVersions(versions, request)).slice(0, keepCount);
  return request.sortOrder === SortOrder.DESCEND ? versions.slice(-keepCount) : versions.slice(0, keepCount);
}

/**
 * In the order that a request asks for, as far as that needs no values. The index gives keys in ascending order; by any other target
 * than the key NONE means ascending, too.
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
      // Sorted when the values are there. The service refuses other targets.
      return versions;
  }
}

function* sortByValue(
  records: readonly Uint8Array[],
  { sortOrder }: RangeRequest,
  limit: number,
): Slices<readonly Uint8Array[]> {
  const sign = sortOrder === SortOrder.DESCEND ? -1 : 1;
  const sortedRecords = yield* sortInSlices(
    records,
    (a, b) => sign * compareBytes(recordValue(a), recordValue(b)),
    ({ length }) => keyUnits(length),
  );
  return sortedRecords.slice(0, limit);
}
