import { must } from "../../lib/base/assert.ts";
import type { Pace } from "../../lib/base/pace.ts";
import type { Deferred } from "./deferred.ts";
import type { Fetching, SizedRevision } from "./fetching.ts";

/** The waiting responses fetch their records as soon as those reach one of these limits. */
const MAX_RECORDS = 256;
const MAX_BYTES = 256 * 1024;

/** A response that waits for its first records. */
interface Waiting<T> {
  readonly position: number;
  readonly work: Fetching<T>;
  readonly revisions: readonly SizedRevision[];
}

/**
 * Builds independent responses. They begin in order, and the first records of many come in one fetch, because a trip to
 * the store costs ten times as much as a small record.
 */
export function* resolveAll<T>(parts: readonly Deferred<T>[], pace: Pace): Fetching<T[]> {
  const results: (T | undefined)[] = [];
  let waiting: Waiting<T>[] = [];
  let [records, bytes] = [0, 0];
  for (const part of parts) {
    if (pace.shouldYield()) yield;
    if ("value" in part) {
      results.push(part.value);
      continue;
    }
    const work = part.make();
    let step = work.next();
    while (!step.done && typeof step.value !== "object") step = work.next(yield step.value);
    results.push(step.done ? step.value : undefined);
    if (step.done) continue;
    const revisions = step.value as readonly SizedRevision[];
    waiting.push({ position: results.length - 1, work, revisions });
    records += revisions.length;
    for (const { rowBytes = 0 } of revisions) bytes += rowBytes;
    if (records < MAX_RECORDS && bytes < MAX_BYTES) continue;
    yield* finish(waiting, results);
    [waiting, records, bytes] = [[], 0, 0];
  }
  if (waiting.length > 0) yield* finish(waiting, results);
  return results as T[];
}

function* finish<T>(waiting: readonly Waiting<T>[], results: (T | undefined)[]): Fetching<void> {
  const records = must(yield waiting.flatMap(({ revisions }) => revisions), "the requested records are returned");
  let next = 0;
  for (const { position, work, revisions } of waiting) {
    let step = work.next(records.slice(next, (next += revisions.length)));
    while (!step.done) step = work.next(yield step.value);
    results[position] = step.value;
  }
}
