import { sortInSlices } from "../../lib/base/sort-in-slices.ts";
import { packSubRevision, type RevisionKey } from "../../storage/backend/revision.ts";
import type { KeyVersion } from "./key-version.ts";

/** The revisions whose records are sorted together. With a packed sub revision, an offset among them fits into a number. */
const GROUP_REVISIONS = 4096;
const SUB_REVISIONS = 2 ** 32;

/** A record that a compaction deletes. */
export type DroppedRecord = RevisionKey & Pick<KeyVersion, "rowBytes">;

/**
 * Collects the records that a compaction drops in the order of their keys, and returns them in the order of their
 * revisions. The store then rewrites each pointer row once, and a tombstone never goes before the put that it hides. A
 * record takes two numbers here, which is less than it took in the key index.
 */
export class DroppedRecords {
  readonly #groups = new Map<number, { readonly positions: number[]; readonly rowBytes: number[] }>();

  add(version: KeyVersion): void {
    const number = Math.floor(version.main / GROUP_REVISIONS);
    const group = this.#groups.getOrInsertComputed(number, () => ({ positions: [], rowBytes: [] }));
    group.positions.push((version.main % GROUP_REVISIONS) * SUB_REVISIONS + packSubRevision(version));
    group.rowBytes.push(version.rowBytes);
  }

  /** Yields the records in slices of `nextCount()`. A slice is empty if the time has gone into sorting. */
  *inOrder(nextCount: () => number): Generator<readonly DroppedRecord[], void> {
    let slice: DroppedRecord[] = [];
    let count = nextCount();
    for (const [number, { positions, rowBytes }] of [...this.#groups].toSorted(([a], [b]) => a - b)) {
      this.#groups.delete(number);
      const sorting = sortInSlices(
        [...positions.keys()],
        (a, b) => (positions[a] as number) - (positions[b] as number),
      );
      // The first step sorts a short list completely, so that sparse groups share a slice.
      sorting.next();
      let step = sorting.next();
      for (; !step.done; step = sorting.next()) yield [];
      for (const index of step.value) {
        const position = positions[index] as number;
        const packedSub = position % SUB_REVISIONS;
        const main = number * GROUP_REVISIONS + Math.floor(position / SUB_REVISIONS);
        slice.push({
          main,
          sub: packedSub >>> 1,
          isTombstone: (packedSub & 1) === 1,
          rowBytes: rowBytes[index] as number,
        });
        if (slice.length < count) continue;
        yield slice;
        [slice, count] = [[], nextCount()];
      }
    }
    yield slice;
  }
}
