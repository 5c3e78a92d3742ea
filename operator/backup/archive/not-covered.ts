import { JobError } from "../job-error.ts";
import type { Catalog } from "./catalog.ts";
import { baseFor, latestOf, windowsOf } from "./coverage.ts";
import type { Mark } from "./segment-format.ts";

/** The refusal of a revision. It names the nearest revisions that can be restored. */
export function revisionNotCovered(catalogs: readonly Catalog[], revision: number): JobError {
  const ends = catalogs.flatMap(windowsOf).flatMap(({ first, last }) => [first, last]);
  const why = `no backup and unbroken archive lead to ${revisionText(revision)}`;
  return refusal(catalogs, why, around(ends, revision).map(revisionText));
}

/** The refusal of a time. It names the nearest times that can be restored. `marks` are those that are known near it. */
export function timeNotCovered(
  catalogs: readonly Catalog[],
  why: string,
  timeMs: number,
  marks: readonly (readonly [Catalog, Mark])[] = [],
): JobError {
  const ends = catalogs
    .flatMap(windowsOf)
    .flatMap(({ times, untimed }) => (times ? [times, ...untimed] : []))
    .flatMap(({ fromMs, toMs }) => [fromMs, toMs]);
  const marked = marks.flatMap(([catalog, [ms, revision]]) => (baseFor(catalog, revision) ? [ms] : []));
  const times = around([...ends, ...marked], timeMs);
  // The last writes of a window may have no mark yet, and only their revision restores them.
  const latest = times.some((ms) => ms > timeMs) ? undefined : latestOf(catalogs);
  const last = (latest ? windowsOf(latest).slice(-1) : []).map((window) => revisionText(window.last));
  return refusal(catalogs, why, [...times.map((ms) => new Date(ms).toISOString()), ...last]);
}

/** The nearest value on each side. */
function around(values: readonly number[], value: number): readonly number[] {
  const sorted = values.toSorted((a, b) => a - b);
  return [sorted.findLast((each) => each < value), sorted.find((each) => each > value)].filter(
    (each) => each !== undefined,
  );
}

function revisionText(revision: number): string {
  return `revision ${String(revision)}`;
}

function refusal(catalogs: readonly Catalog[], why: string, points: readonly string[]): JobError {
  const nearest =
    points.length === 0
      ? "nothing can be restored until the store has a backup of this cluster"
      : `the nearest that can be restored ${points.length === 1 ? "is" : "are"} ${points.join(" and ")}`;
  return new JobError("TargetNotCovered", `${why}; ${nearest}${unreadableText(catalogs)}`);
}

/** A sentence about the files that were left out, with a leading period. It is empty if there are none. */
export function unreadableText(catalogs: readonly Catalog[]): string {
  const causes = new Set(catalogs.flatMap(({ skipped }) => skipped));
  const files = catalogs.flatMap(({ unreadable }) => [...unreadable]);
  const [key, cause] = files.at(-1) ?? [];
  const example = key === undefined ? [...causes].at(-1) : `${key}: ${cause ?? ""}`;
  if (example === undefined) return "";
  const count = causes.size + files.length;
  return count === 1
    ? `. One file cannot be read: ${example}`
    : `. ${String(count)} files cannot be read, among them ${example}`;
}
