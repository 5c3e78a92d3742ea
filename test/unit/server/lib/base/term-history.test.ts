import { expect, test } from "vitest";
import {
  conflicts,
  endingAt,
  formatTermHistory,
  historyFrom,
  isLandmark,
  MAX_TERM_STARTS,
  parseTermHistory,
  termAt,
  withLandmark,
  type TermHistory,
} from "#/server/lib/base/term-history.ts";
import { hasPrimaryLostEntries } from "#/server/consensus/driver/safeguards/history-verdict.ts";

/** Builds the history of a log such as "2 2a 3", in which each word is an entry's term and its data. */
function history(log: string): TermHistory {
  const words = log.split(" ");
  let terms = historyFrom({ index: 0, term: 0 });
  for (const [position, word] of words.entries()) {
    const entry = { index: position + 1, term: Number.parseInt(word, 10), data: Buffer.from(word) };
    if (isLandmark(terms, entry.index, entry.term)) terms = withLandmark(terms, entry);
  }
  return { ...terms, lastIndex: words.length };
}

test.each([
  ["a prefix", "2 2a 2b 3", 4, "2 2a", false],
  ["a continuation", "2 2a", 2, "2 2a 2b 3 3c", false],
  ["a log that replaces uncommitted entries", "2 2a 2b", 2, "2 2a 3 3c", false],
  ["other names in the first entries", "1a 1b 2", 3, "1c 1d 2", false],
  ["a log that replaces committed entries", "2 2a 2b", 3, "2 2a 3 3c", true],
  ["the same term from the same index with another request", "2 3 3a", 1, "2 3 3b", true],
  ["the same term from another index", "2 2a 3", 1, "2 3 3b", true],
  ["the same last term after different ones", "2 3 5", 3, "2 4 5", true],
])("%s conflicts: %s with commit %i, and %s", (_, own, commit, other, isConflict) => {
  expect(conflicts(history(own), commit, history(other))).toBe(isConflict);
});

test("a history that ends at the start of a term has no fingerprint for it", () => {
  expect(endingAt(history("2 2a 3 3b 4"), 3)).toEqual(history("2 2a 3"));
});

test("a history forgets its oldest terms, and survives its encoding", () => {
  const terms = history(Array.from({ length: MAX_TERM_STARTS + 2 }, (_, index) => index + 2).join(" "));
  expect([terms.starts.length, termAt(terms, 1), termAt(terms, 2)]).toEqual([MAX_TERM_STARTS, undefined, 3]);
  expect(parseTermHistory(formatTermHistory(terms))).toEqual(terms);
});

test.each(["", "null", '{"format":2,"base":[0,0,0],"starts":[],"lastIndex":0}', '{"format":1,"starts":[1]}'])(
  "%j is no history",
  (text) => expect(parseTermHistory(text)).toBeUndefined(),
);

const member = (log: string, commit = log.split(" ").length) => {
  const terms = history(log);
  return { terms, commit, lastIndex: terms.lastIndex };
};
const VOTERS = {
  true: member("2 2a 2b"),
  short: member("2 2a"),
  other: member("2 2a 3"),
  deposed: member("2 2a 3", 2),
  silent: undefined,
};

test.each<[voters: string, isLost: boolean]>([
  ["other other true", true],
  ["other silent silent", true],
  ["short short short", true],
  ["other true silent", false],
  ["other short short", false],
  ["short short silent", false],
  ["deposed silent silent", false],
  ["silent silent silent", false],
])("voters that are %s have lost the standby's entries: %s", (names, isLost) => {
  const responses = new Map(
    names.split(" ").map((name, index) => {
      const [memberId, voter] = [BigInt(index + 1), VOTERS[name as keyof typeof VOTERS]];
      return [memberId, voter && { ...voter, memberId }];
    }),
  );
  const lacksQuorum = (isSupporter: (id: bigint) => boolean) => [...responses.keys()].filter(isSupporter).length < 2;
  expect(hasPrimaryLostEntries({ ...VOTERS.true, memberId: 9n }, responses, lacksQuorum)).toBe(isLost);
});
