import { expect, test } from "vitest";
import { logHistory } from "#/server/consensus/driver/safeguards/log-history.ts";

test("the history ends at the applied entries while a snapshot of the next entry is being installed", () => {
  const applied = { base: { index: 1, term: 1 }, starts: [{ index: 2, term: 2, fingerprint: 7 }], lastIndex: 9 };
  // Raft knows the term at the snapshot's index, but has no entry there.
  const raft = {
    commit: 10,
    lastEntryId: { index: 10, term: 3 },
    termAt: (index) => (index === 10 ? 3 : undefined),
    entryAt: () => undefined,
  };
  expect(logHistory(1n, raft, applied)).toEqual({ memberId: 1n, terms: applied, commit: 10, lastIndex: 10 });
});
