import { describe, expect, test } from "vitest";
import { noWriteLost, type AcknowledgedWrite, type StoredKey } from "#/test/e2e/observer/no-write-lost.ts";

const write = (lane: number, n: number, revision: number): AcknowledgedWrite => {
  const key = `appended/${String(lane)}/${String(n)}`;
  return { lane, key, value: `value of ${key}`, revision };
};
const writes = [write(0, 0, 2), write(1, 0, 3), write(0, 1, 4)];
const expectedKeys = new Map<string, StoredKey>(
  writes.map(({ key, value, revision }) => [key, { value, createRevision: revision, modRevision: revision }]),
);
const withChangedKey = (key: string, change: Partial<StoredKey>): ReadonlyMap<string, StoredKey> => {
  const storedKey = expectedKeys.get(key);
  return new Map([...expectedKeys, ...(storedKey ? [[key, { ...storedKey, ...change }] as const] : [])]);
};

describe("I1: no acknowledged write is lost, changed or reordered", () => {
  test("accepts acknowledged writes at their revisions, and extra unacknowledged keys", () => {
    const withUnacknowledged = new Map([
      ...expectedKeys,
      ["appended/0/9", { value: "unknown", createRevision: 5, modRevision: 5 }],
    ]);
    expect(noWriteLost(writes, withUnacknowledged)).toEqual([]);
  });

  test("reports a lost write", () => {
    const storedKeys = new Map([...expectedKeys].filter(([key]) => key !== "appended/1/0"));
    expect(noWriteLost(writes, storedKeys)).toEqual(["appended/1/0, acknowledged at revision 3, is lost"]);
  });

  test("reports a write with a different revision, as after a second bootstrap", () => {
    expect(noWriteLost(writes, withChangedKey("appended/0/1", { modRevision: 3, createRevision: 3 }))).toEqual([
      "appended/0/1, acknowledged at revision 4, is found at 3, made at 3",
    ]);
  });

  test("reports a write that was applied twice", () => {
    expect(noWriteLost(writes, withChangedKey("appended/0/1", { modRevision: 6 }))).toHaveLength(1);
  });

  test("reports a changed value", () => {
    expect(noWriteLost(writes, withChangedKey("appended/0/0", { value: "other" }))).toEqual([
      "appended/0/0, acknowledged at revision 2, has another value: other",
    ]);
  });

  test("reports a write with a lower revision than the previous write of the same sequential writer (lane)", () => {
    const reordered = [write(0, 0, 5), write(0, 1, 4)];
    const storedKeys = new Map(
      reordered.map(({ key, value, revision: writeRevision }) => [
        key,
        { value, createRevision: writeRevision, modRevision: writeRevision },
      ]),
    );
    expect(noWriteLost(reordered, storedKeys)).toEqual([
      "appended/0/1, acknowledged at revision 4, was begun after appended/0/0 was acknowledged at 5",
    ]);
  });
});
