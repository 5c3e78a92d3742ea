import { describe, expect, test } from "vitest";
import { equalData, type MemberHash } from "#/test/e2e/observer/equal-data.ts";

const memberHash = (member: string, overrides: Partial<MemberHash> = {}): MemberHash => {
  return { member, revision: 9, hash: 7, compactRevision: -1, ...overrides };
};

describe("I6: all members have the same data", () => {
  test("accepts equal hashes", () => {
    expect(equalData([memberHash("x-0"), memberHash("x-1"), memberHash("x-2")])).toEqual([]);
  });

  test("reports a member with a different hash", () => {
    expect(equalData([memberHash("x-0"), memberHash("x-1", { hash: 8 })])).toEqual([
      "the data differ: x-0 has 7 at 9 (compacted at -1), x-1 has 8 at 9 (compacted at -1)",
    ]);
  });

  test("reports hashes with different revisions or compact revisions", () => {
    expect(equalData([memberHash("x-0"), memberHash("x-1", { revision: 10 })])).toHaveLength(1);
    expect(equalData([memberHash("x-0"), memberHash("x-1", { compactRevision: 4 })])).toHaveLength(1);
  });

  test("reports an empty list of hashes", () => {
    expect(equalData([])).toEqual(["no member gave a hash of its data"]);
  });
});
