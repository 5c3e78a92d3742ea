import { expect, test } from "vitest";
import type { RemoteMember } from "../../../server/ports/network.ts";
import { swappedDataAdvice } from "../../../server/main/swapped-data.ts";

const member = (id: bigint, peerUrls: readonly string[], isLearner = false): RemoteMember => ({
  id,
  peerUrls,
  isLearner,
  name: "",
  clientUrls: [],
});
const ONE = member(1n, ["http://one:2380"]);
const TWO = member(2n, ["http://two:2380"]);

test.each<[string, readonly RemoteMember[], readonly string[], boolean]>([
  ["at its own URL", [ONE, TWO], ["http://one:2380"], false],
  ["at a new URL", [ONE, TWO], ["http://three:2380"], false],
  ["at another voter's URL", [ONE, TWO], ["http://two:2380"], true],
  ["at both its own and another voter's URL", [ONE, TWO], ["http://one:2380", "http://two:2380"], false],
  [
    "at the URL of a learner that is to replace a voter",
    [ONE, member(2n, ["http://two:2380"], true)],
    ["http://two:2380"],
    false,
  ],
  ["before the membership is known", [], ["http://two:2380"], false],
])("checks for swapped data when member 1 starts %s", (_, members, urls, hasAdvice) => {
  expect(swappedDataAdvice(members, 1n, urls) !== undefined).toBe(hasAdvice);
});
