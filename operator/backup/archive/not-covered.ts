import { JobError } from "../job/job-error.ts";
import type { Catalog } from "./catalog.ts";
import { latestCatalog, restorableWindows } from "./coverage.ts";
import type { Mark } from "./segment-format.ts";

/**
 * Returns the error for a revision that cannot be restored from the archive. The message names the nearest revisions
 * that can be restored.
 */
export function revisionNotCoveredError(catalogs: readonly Catalog[], revision: number): JobError {
  const boundaries = catalogs.flatMap(restorableWindows).flatMap(({ first, last }) => [first, last]);
  const reason = `no backup and unbroken archive lead to ${revisionText(revision)}`;
  return notCoveredError(catalogs, reason, nearestValues(boundaries, revision).map(revisionText));
}

/**
 * Returns the error for a time that cannot be restored from the archive. The message names the nearest times that can
 * be restored.
 *
 * `marks` are the known marks near `timeMs`. A mark records the cluster's revision at a point in time.
 */
export function timeNotCoveredError(
  catalogs: readonly Catalog[],
  reason: string,
  timeMs: number,
  marks: readonly (readonly [Catalog, Mark])[] = [],
): JobError {
  const windows = new Map(catalogs.map((catalog) => [catalog, restorableWindows(catalog)]));
  const boundaries = [...windows.values()]
    .flat()
    .flatMap(({ times, untimed }) => (times ? [times, ...untimed] : []))
    .flatMap(({ fromMs, toMs }) => [fromMs, toMs]);
  const restorableMarkTimes = marks.flatMap(([catalog, [ms, revision]]) =>
    windows.get(catalog)?.some(({ first, last }) => first <= revision && revision <= last) ? [ms] : [],
  );
  const times = nearestValues([...boundaries, ...restorableMarkTimes], timeMs);
  // If no later time can be restored, also suggest the last restorable revision. The newest writes may have no mark
  // yet, and can then be restored only by revision.
  const latest = times.some((ms) => ms > timeMs) ? undefined : latestCatalog(catalogs);
  const lastRevisionTexts = ((latest && windows.get(latest)) ?? []).slice(-1).map(({ last }) => revisionText(last));
  return notCoveredError(catalogs, reason, [...times.map((ms) => new Date(ms).toISOString()), ...lastRevisionTexts]);
}

/** Returns the largest of `values` below `value` and the smallest above it, if they exist. */
function nearestValues(values: readonly number[], value: number): readonly number[] {
  const sorted = values.toSorted((a, b) => a - b);
  return [sorted.findLast((candidate) => candidate < value), sorted.find((candidate) => candidate > value)].filter(
    (candidate) => candidate !== undefined,
  );
}

function revisionText(revision: number): string {
  return `revision ${String(revision)}`;
}

function notCoveredError(catalogs: readonly Catalog[], reason: string, points: readonly string[]): JobError {
  const nearest =
    points.length === 0
      ? "nothing can be restored until the store has a backup of this cluster"
      : `the nearest that can be restored ${points.length === 1 ? "is" : "are"} ${points.join(" and ")}`;
  return new JobError("TargetNotCovered", `${reason}; ${nearest}${describeUnreadableFiles(catalogs)}`);
}

/**
 * Returns a sentence about the files that cannot be read, with a leading period. Returns an empty string if there are
 * none.
 */
export function describeUnreadableFiles(catalogs: readonly Catalog[]): string {
  const causes = new Set(catalogs.flatMap(({ skipped }) => skipped));
  const files = catalogs.flatMap(({ unreadable }) => [...unreadable]);
  const [key, cause] = files.at(-1) ?? [];
  const example = key === undefined ? [...causes].at(-1) : `${key}: ${cause?.message ?? ""}`;
  if (example === undefined) return "";
  const count = causes.size + files.length;
  return count === 1
    ? `. One file cannot be read: ${example}`
    : `. ${String(count)} files cannot be read, among them ${example}`;
}
