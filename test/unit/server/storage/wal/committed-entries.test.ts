import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { Entry } from "#/server/lib/proto/raft-message.ts";
import { CommittedEntries } from "#/server/storage/wal/committed-entries.ts";
import type { WalItem } from "#/server/storage/wal/wal-contents.ts";

function entry(index: number, term: number): Entry {
  return { type: 0, term, index, data: Uint8Array.of(term) };
}

interface Result {
  readonly entries: readonly string[];
  readonly gaps: readonly string[];
  readonly lost: unknown;
  readonly uncommitted: number;
}

function collect(items: readonly WalItem[], after = 0): Result {
  const entries: string[] = [];
  const gaps: string[] = [];
  const committed = new CommittedEntries(
    {
      entry: ({ index, term }) => entries.push(`${index}.${term}`),
      gap: (from, to) => gaps.push(`${from}-${to}`),
    },
    after,
  );
  for (const item of items) committed.visit(item);
  const lost = committed.finish();
  return { entries, gaps, lost, uncommitted: committed.uncommitted.length };
}

const entryItem = (index: number, term: number): WalItem => ({ kind: "entry", entry: entry(index, term) });
const commitItem = (index: number): WalItem => ({
  kind: "hard-state",
  hardState: { term: 9, vote: 0n, commit: index },
});
const snapshotItem = (index: number): WalItem => ({
  kind: "snapshot",
  snapshot: { index, term: 1, confState: undefined },
});

test("an entry that was replaced before it was committed is not emitted", () => {
  const items = [entryItem(1, 1), entryItem(2, 1), entryItem(3, 1), commitItem(1), entryItem(2, 2), commitItem(2)];
  expect(collect(items)).toEqual({ entries: ["1.1", "2.2"], gaps: [], lost: undefined, uncommitted: 0 });
});

test("entries that are still uncommitted at the end of the log are not emitted", () => {
  expect(collect([entryItem(1, 1), entryItem(2, 1), commitItem(1)])).toMatchObject({
    entries: ["1.1"],
    uncommitted: 1,
  });
});

test("a gap is reported for a snapshot beyond the log, but not for one within it", () => {
  const items = [
    entryItem(1, 1),
    commitItem(1),
    snapshotItem(1),
    entryItem(2, 1),
    snapshotItem(7),
    entryItem(8, 3),
    commitItem(8),
  ];
  expect(collect(items)).toEqual({ entries: ["1.1", "8.3"], gaps: ["2-7"], lost: undefined, uncommitted: 0 });
});

test("an initial gap is reported if the log's first entries were deleted", () => {
  expect(collect([commitItem(4), entryItem(5, 1), commitItem(5)])).toMatchObject({ entries: ["5.1"], gaps: ["1-4"] });
});

test("committed entries that are missing from the log are reported as lost", () => {
  expect(collect([entryItem(1, 1), commitItem(3)]).lost).toEqual({ from: 2, to: 3 });
});

test("only entries after the given index are emitted", () => {
  expect(collect([entryItem(1, 1), entryItem(2, 1), commitItem(2), entryItem(3, 1), commitItem(3)], 2).entries).toEqual(
    ["3.1"],
  );
});

const step = fc.record({ back: fc.nat(3), count: fc.integer({ min: 1, max: 4 }), commits: fc.nat(4) });

test("the committed prefix of the final log is emitted, regardless of which entries were overwritten", async () => {
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 20 }), (steps) => {
      const items: WalItem[] = [];
      let log: string[] = [];
      let committed = 0;
      for (const [term, { back, count, commits }] of steps.entries()) {
        log = log.slice(0, Math.max(committed, log.length - back));
        for (let i = 0; i < count; i++) {
          log.push(`${log.length + 1}.${term}`);
          items.push(entryItem(log.length, term));
        }
        committed = Math.min(committed + commits, log.length);
        items.push(commitItem(committed));
      }
      const result = collect(items);
      expect(result.entries).toEqual(log.slice(0, committed));
      expect(result.gaps).toEqual([]);
      expect(result.uncommitted).toBe(log.length - committed);
    }),
  );
});
