import { compareBytes } from "../../lib/base/bytes.ts";
import { keyUnits } from "../../lib/base/pace.ts";
import { packIntoSlabs } from "../../lib/base/slab.ts";
import type { Slices } from "../../lib/base/slices.ts";
import { sortInSlices } from "../../lib/base/sort-in-slices.ts";
import type { Fetching } from "./fetching.ts";
import { recordValue } from "./record-codec.ts";

interface Candidate {
  readonly record: Uint8Array;
  readonly value: Uint8Array;
}

/**
 * Fetches records, and returns the first `limit` of them in the order of their values. Ties keep their order. A record
 * that cannot be within the limit is dropped as it arrives.
 */
export function* sortByValue(
  batches: Iterable<Fetching<readonly Uint8Array[]>>,
  direction: "ascending" | "descending",
  limit: number,
): Fetching<readonly Uint8Array[]> {
  const sign = direction === "descending" ? -1 : 1;
  let candidates: Candidate[] = [];
  let lastValue: Uint8Array | undefined;
  const mayBeWithinLimit = (record: Uint8Array): boolean =>
    !lastValue || sign * compareBytes(recordValue(record), lastValue) < 0;
  for (const batch of batches) {
    for (const record of packIntoSlabs((yield* batch).filter(mayBeWithinLimit)))
      candidates.push({ record, value: recordValue(record) });
    if (candidates.length < 2 * limit) continue;
    candidates = yield* firstByValue(candidates, sign, limit);
    lastValue = candidates.at(-1)?.value;
  }
  return (yield* firstByValue(candidates, sign, limit)).map(({ record }) => record);
}

function* firstByValue(candidates: readonly Candidate[], sign: number, limit: number): Slices<Candidate[]> {
  const sorted = yield* sortInSlices(
    candidates,
    (a, b) => sign * compareBytes(a.value, b.value),
    ({ value }) => keyUnits(value.length),
  );
  return sorted.slice(0, limit);
}
