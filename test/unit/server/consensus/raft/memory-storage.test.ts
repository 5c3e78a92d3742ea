import * as fc from "fast-check";
import { expect, test } from "vitest";
import { EntryType, type Entry } from "#/server/lib/proto/raft-message.ts";
import { limitEntries } from "#/server/consensus/raft/limit-entries.ts";
import { MemoryStorage } from "#/server/consensus/raft/memory-storage.ts";

const confState = { voters: [1n], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };

/** A position between two indexes, as a fraction of the distance between them. */
const fraction = fc.double({ min: 0, max: 1, noNaN: true });
const action = fc.record({
  kind: fc.constantFrom("append", "append", "replace", "pack", "pack", "compact", "snapshot", "read", "read"),
  count: fc.constantFrom(1, 3, 40, 700),
  bytes: fc.constantFrom(undefined, 0, 5, 300, 8192, 8193),
  type: fc.constantFrom(EntryType.Normal, EntryType.Normal, EntryType.ConfChange),
  maxSize: fc.constantFrom(0, 1000, 100_000, Infinity),
  from: fraction,
  to: fraction,
});

function interpolate(low: number, high: number, ratio: number): number {
  return low + Math.round((high - low) * ratio);
}

function isEqual({ type, term, index, data }: Entry, other: Entry): boolean {
  const isSameData = data && other.data ? Buffer.compare(data, other.data) === 0 : data === other.data;
  return type === other.type && term === other.term && index === other.index && isSameData;
}

function areEqual(entries: readonly Entry[], expected: readonly Entry[]): boolean {
  return entries.length === expected.length && entries.every((entry, position) => isEqual(entry, expected[position]!));
}

test("moving applied entries into packed pages changes neither the log's contents nor the entries that were read earlier", async () => {
  await fc.assert(
    fc.property(fc.array(action, { maxLength: 40, size: "max" }), (actions) => {
      const log = new MemoryStorage();
      /** All entries by index, including the compacted ones. */
      const model: Entry[] = [{ type: EntryType.Normal, term: 0, index: 0, data: undefined }];
      const reads: [readonly Entry[], readonly Entry[]][] = [];
      let [base, applied] = [0, 0];
      for (const [term, { kind, count, bytes, type, maxSize, from, to }] of actions.entries()) {
        const last = model.length - 1;
        if (kind === "append" || kind === "replace") {
          const first = (model.length = (kind === "append" ? last : interpolate(applied, last, from)) + 1);
          for (let index = first; index < first + count; index++) {
            model.push({ type, term, index, data: bytes === undefined ? bytes : new Uint8Array(bytes).fill(index) });
          }
          log.append(model.slice(first));
        } else if (kind === "pack") log.pack((applied = interpolate(applied, last, from)));
        else if (kind === "compact") {
          log.compact((base = interpolate(base, last, from)));
          applied = Math.max(applied, base);
        } else if (kind === "snapshot") {
          model.push({ type, term, index: (base = applied = last + 1), data: undefined });
          log.applySnapshot({ data: undefined, metadata: { index: base, term, confState } });
        } else {
          const low = interpolate(base, last, from) + 1;
          const high = interpolate(low, last + 1, to);
          reads.push([log.entries(low, high, maxSize)!, limitEntries(model.slice(low, high), maxSize)]);
        }
        expect([log.firstIndex(), log.lastIndex()]).toEqual([base + 1, model.length - 1]);
        expect([log.term(base - 1), log.term(model.length)]).toEqual([undefined, undefined]);
        expect(model.slice(base).every((entry) => log.term(entry.index) === entry.term)).toBe(true);
        expect(model.slice(base + 1).every(({ index, data }) => log.dataBytes(index) === (data?.length ?? 0))).toBe(
          true,
        );
      }
      expect(reads.findIndex(([entries, expected]) => !areEqual(entries, expected))).toBe(-1);
    }),
  );
});
