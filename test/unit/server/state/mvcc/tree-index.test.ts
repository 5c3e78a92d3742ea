import { deepStrictEqual } from "node:assert";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { keyUnits } from "#/server/lib/base/pace.ts";
import { runToCompletion } from "#/server/lib/base/slices.ts";
import type { KeyIndex } from "#/server/state/mvcc/key-index.ts";
import type { KeyRange } from "#/server/state/mvcc/key-range.ts";
import type { KeyVersion } from "#/server/state/mvcc/key-version.ts";
import { TreeIndex } from "#/server/state/mvcc/tree-index.ts";
import { searchSize } from "#/test/support/harness/test-seed.ts";

const ALL: KeyRange = { from: "", to: undefined, isSingle: false };

/** A reference model of the index: a map of version lists, whose keys are sorted on demand. */
class NaiveIndex {
  readonly #histories = new Map<string, KeyVersion[]>();

  keys({ from, to }: KeyRange): string[] {
    return [...this.#histories.keys()].filter((key) => key >= from && (to === undefined || key < to)).toSorted();
  }

  history(key: string): readonly KeyVersion[] {
    return this.#histories.get(key) ?? [];
  }

  add(key: string, version: KeyVersion): void {
    this.#histories.set(key, [...this.history(key), version]);
  }

  get aliveCount(): number {
    return [...this.#histories.values()].filter((versions) => versions.at(-1)?.isTombstone === false).length;
  }

  /** Compacts one key and returns the versions that were removed. */
  compact(key: string, revision: number): KeyVersion[] {
    const versions = this.history(key);
    const visibleIndex = versions.findLastIndex(({ main }) => main <= revision);
    const version = versions[visibleIndex];
    const isDeleted = version?.isTombstone === true && version.main < revision;
    const retained = versions.slice(Math.max(0, isDeleted ? visibleIndex + 1 : visibleIndex));
    if (retained.length > 0) this.#histories.set(key, retained);
    else this.#histories.delete(key);
    return versions.slice(0, versions.length - retained.length);
  }
}

/** The real index and the model. Both receive the same changes, at an increasing revision. */
class IndexPair {
  readonly index = new TreeIndex();
  readonly naive = new NaiveIndex();
  revision = 1;

  /** Writes a version to the index and the model. The revision advances by `leap`, which can take it beyond 32 bits. */
  write(key: string, isTombstone: boolean, leap = 1): void {
    this.revision += leap;
    const previous = this.naive.history(key).at(-1);
    const existing = this.index.get(key);
    deepStrictEqual(existing?.newest(), previous);
    const isNew = previous === undefined || previous.isTombstone;
    const version: KeyVersion = {
      main: this.revision,
      sub: this.revision % 5,
      isTombstone,
      createRevision: isTombstone ? 0 : isNew ? this.revision : previous.createRevision,
      version: isTombstone ? 0 : isNew ? 1 : previous.version + 1,
      rowBytes: this.revision % 1000,
    };
    this.index.add(key, existing, version);
    this.naive.add(key, version);
  }

  /**
   * Compacts the index and the model, and compares the removed versions. The index is compacted in slices of at most
   * `limit` keys.
   */
  compact(revision: number, limit: number): void {
    const dropped: KeyVersion[] = [];
    const keys = this.naive.keys(ALL);
    let from: string | undefined = "";
    while (from !== undefined) {
      const slice: KeyVersion[] = [];
      const next: string | undefined = this.index.compact(from, revision, limit, slice);
      const visited = keys.filter((key) => key >= (from as string) && (next === undefined || key < next));
      expect(visited.length).toBeLessThanOrEqual(limit);
      dropped.push(...slice);
      from = next;
    }
    expect(dropped).toEqual(keys.flatMap((key) => this.naive.compact(key, revision)));
  }

  /**
   * Compares all histories in the range with the model, at several revisions. Each scan stops once it has done `limit`
   * units of work. A key costs one unit, and a long key costs more.
   */
  check(range: KeyRange, limit: number): void {
    expect(this.index.aliveCount).toBe(this.naive.aliveCount);
    const keys: string[] = [];
    let rest: KeyRange | undefined = range;
    while (rest) {
      let [units, last] = [0, 0];
      rest = this.index.scan(rest, limit, (history) => {
        units += last = keyUnits(history.key.length);
        keys.push(history.key);
        this.checkHistory(history, history.key);
      });
      expect(units - last < limit && (rest === undefined || units >= limit)).toBe(true);
    }
    const expected = this.naive.keys(range);
    expect(keys).toEqual(expected);
    for (const key of expected) this.checkHistory(this.index.get(key), key);
  }

  /** Uses Node's assertion, because `expect` would take most of the time of these tests. */
  checkHistory(history: KeyIndex | undefined, key: string): void {
    const versions = this.naive.history(key);
    const newest = versions.at(-1);
    deepStrictEqual(
      [history?.newest(), history?.isAlive, history?.version, history?.createRevision],
      [newest, newest?.isTombstone === false, newest?.version, newest?.createRevision],
    );
    for (const revision of [0, ...versions.flatMap(({ main }) => [main - 1, main]), this.revision]) {
      const visible = versions.findLast(({ main }) => main <= revision);
      deepStrictEqual([history?.at(revision), history?.isAliveAt(revision)], [visible, visible?.isTombstone === false]);
    }
  }
}

const byte = fc.constantFrom("\0", "\x01", "a", "b", "/", "\xfe", "\xff");
const key = fc.oneof(
  {
    weight: 6,
    arbitrary: fc.integer({ min: 0, max: 500 }).map((n) => `/registry/pods/default/name-${String(n).padStart(5, "0")}`),
  },
  { weight: 3, arbitrary: fc.array(byte, { maxLength: 4 }).map((parts) => parts.join("")) },
  { weight: 2, arbitrary: fc.integer({ min: 0, max: 90 }).map((n) => `/registry/pods/${"x".repeat(n)}`) },
  { weight: 1, arbitrary: fc.tuple(byte, byte).map(([a, b]) => `${a}${"long".repeat(2560)}${b}`) },
);

type Step =
  | { readonly kind: "write"; readonly key: string; readonly isTombstone: boolean; readonly leap: number }
  | { readonly kind: "fill"; readonly start: number; readonly count: number; readonly stride: number }
  | { readonly kind: "clear"; readonly range: readonly [string, string] }
  | { readonly kind: "pack" }
  | { readonly kind: "compact"; readonly share: number; readonly limit: number };

const step: fc.Arbitrary<Step> = fc.oneof(
  {
    weight: 12,
    arbitrary: fc.record({
      kind: fc.constant("write" as const),
      key,
      isTombstone: fc.boolean(),
      leap: fc.oneof({ weight: 9, arbitrary: fc.constant(1) }, { weight: 1, arbitrary: fc.constant(2 ** 31 - 3) }),
    }),
  },
  {
    weight: 3,
    arbitrary: fc.record({
      kind: fc.constant("fill" as const),
      start: fc.integer({ min: 0, max: 500 }),
      count: fc.integer({ min: 1, max: 150 }),
      stride: fc.constantFrom(1, -1, 7, 211),
    }),
  },
  { weight: 2, arbitrary: fc.constant({ kind: "pack" as const }) },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant("clear" as const), range: fc.tuple(key, key) }) },
  {
    weight: 2,
    arbitrary: fc.record({
      kind: fc.constant("compact" as const),
      share: fc.double({ min: 0, max: 1, noNaN: true }),
      limit: fc.integer({ min: 1, max: 200 }),
    }),
  },
);

function applyStep(pair: IndexPair, action: Step): void {
  switch (action.kind) {
    case "write":
      return pair.write(action.key, action.isTombstone, action.leap);
    case "fill":
      for (let i = 0; i < action.count; i++) {
        const n = (((action.start + i * action.stride) % 1000) + 1000) % 1000;
        pair.write(`/registry/pods/default/name-${String(n).padStart(5, "0")}`, false);
      }
      return undefined;
    case "clear": {
      const [from, to] = action.range;
      for (const name of pair.naive.keys({ from, to, isSingle: false })) pair.write(name, true);
      return undefined;
    }
    case "pack": {
      const before = pair.index.bytes;
      runToCompletion(pair.index.pack());
      return expect(pair.index.bytes).toBeLessThanOrEqual(before);
    }
    case "compact":
    default:
      return pair.compact(Math.round(pair.revision * action.share), action.limit);
  }
}

test("the index reads, counts, scans and compacts like a sorted map of lists", async () => {
  await fc.assert(
    fc.property(
      fc.array(step, { maxLength: 60 }),
      fc.tuple(key, fc.option(key, { nil: undefined })),
      fc.integer({ min: 1, max: 150 }),
      (steps, [from, to], limit) => {
        const pair = new IndexPair();
        for (const action of steps) applyStep(pair, action);
        pair.check(ALL, limit);
        pair.check({ from, to, isSingle: false }, limit);
        pair.compact(pair.revision, limit);
        pair.check(ALL, limit);
      },
    ),
    { numRuns: searchSize(150) },
  );
});

test("a compaction never revisits keys that it has moved into the index's next block", () => {
  const names = Array.from({ length: 200 }, (_, n) => `key ${String(n).padStart(3, "0")}`);
  for (let limit = 1; limit <= 40; limit++) {
    const pair = new IndexPair();
    for (const name of names) pair.write(name, false);
    for (const name of names.filter((_, n) => n % 5 !== 0)) pair.write(name, true);
    pair.compact(pair.revision + 1, limit);
    expect(pair.index.aliveCount).toBe(40);
  }
});

test("a key is inserted correctly if another key was added since its failed lookup", () => {
  const pair = new IndexPair();
  for (let n = 0; n < 10; n += 2) pair.write(`key ${n}`, false);
  expect(pair.index.get("key 5")).toBeUndefined();
  for (const [n, name] of ["key 3", "key 5"].entries()) {
    const main = 50 + n;
    const version = { main, sub: 0, isTombstone: false, createRevision: main, version: 1, rowBytes: 1 };
    pair.index.add(name, undefined, version);
    pair.naive.add(name, version);
  }
  pair.check(ALL, 100);
});

test("the index can be refilled after thousands of keys are added, deleted and compacted", () => {
  const pair = new IndexPair();
  const names = Array.from({ length: 10_000 }, (_, i) => `/registry/${String((i * 7919) % 10_000).padStart(6, "0")}`);
  for (const round of [1, 2]) {
    for (const name of names) pair.write(name, false);
    if (round === 2) runToCompletion(pair.index.pack());
    pair.check(ALL, 1000);
    for (const name of names.slice(0, 9000)) pair.write(name, true);
    pair.compact(pair.revision + 1, 333);
    expect(pair.index.aliveCount).toBe(1000);
    pair.check(ALL, 77);
    for (const name of names.slice(9000)) pair.write(name, true);
    pair.compact(pair.revision + 1, 5000);
    pair.check(ALL, round);
    expect(pair.naive.keys(ALL)).toEqual([]);
  }
});

test("removing blocks from the middle of the index keeps their neighbors linked", () => {
  const pair = new IndexPair();
  for (let i = 0; i < 5000; i++) pair.write(registryName((i * 7919) % 5000), false);
  for (let from = 4500; from > 0; from -= 1000) {
    for (let n = from; n < from + 300; n++) pair.write(registryName(n), true);
    pair.compact(pair.revision + 1, 200);
    pair.check(ALL, 1000);
  }
});

test("every version of a long history is found, including after a partial compaction", () => {
  const pair = new IndexPair();
  for (let n = 0; n < 3000; n++) pair.write(n % 3 === 0 ? "hot" : `warm ${n % 7}`, n % 11 === 0);
  pair.check(ALL, 100);
  pair.compact(1500, 100);
  for (let n = 0; n < 500; n++) pair.write("hot", false);
  pair.check(ALL, 100);
});

function registryName(n: number): string {
  return `/registry/${String(n).padStart(6, "0")}`;
}

test("a scan visits fewer keys if they are long, but always at least one", () => {
  const index = new TreeIndex();
  const version = { main: 2, sub: 0, isTombstone: false, createRevision: 2, version: 1, rowBytes: 1 };
  for (const letter of "abc") index.add(letter.repeat(100_000), undefined, version);
  const visited: string[] = [];
  const rest = index.scan(ALL, 10, (history) => visited.push(history.key));
  expect([visited, rest?.from]).toEqual([["a".repeat(100_000)], "b".repeat(100_000)]);
});

test("a history stays exact when its revisions outgrow 32 bits", () => {
  const index = new TreeIndex();
  const versions = Array.from({ length: 200 }, (_, n) => ({
    main: 2 ** 32 - 20 + n,
    sub: 0,
    isTombstone: false,
    createRevision: 2 ** 32 - 20,
    version: n + 1,
    rowBytes: 30,
  }));
  for (const version of versions) index.add("key", index.get("key"), version);
  expect(index.get("key")?.versionsBetween(0, Infinity)).toEqual(versions);
  index.compact("", 2 ** 32 + 170, 1000, []);
  expect(index.get("key")?.versionsBetween(0, Infinity)).toEqual(versions.slice(190));
});
