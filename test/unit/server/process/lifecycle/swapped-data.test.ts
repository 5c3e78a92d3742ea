import { expect, test } from "vitest";
import type { RemoteMember } from "#/server/lib/ports/network.ts";
import { swappedDataAdvice } from "#/server/process/lifecycle/swapped-data.ts";

const member = (id: bigint, peerUrls: readonly string[], isLearner = false): RemoteMember => ({
  id,
  peerUrls,
  isLearner,
  name: "",
  clientUrls: [],
});
const MEMBER_1 = member(1n, ["http://one:2380"]);
const MEMBER_2 = member(2n, ["http://two:2380"]);

test.each<[string, readonly RemoteMember[], readonly string[], boolean]>([
  ["at its own URL", [MEMBER_1, MEMBER_2], ["http://one:2380"], false],
  ["at a new URL", [MEMBER_1, MEMBER_2], ["http://three:2380"], false],
  ["at another voter's URL", [MEMBER_1, MEMBER_2], ["http://two:2380"], true],
  ["at both its own and another voter's URL", [MEMBER_1, MEMBER_2], ["http://one:2380", "http://two:2380"], false],
  [
    "at the URL of a learner that is to replace a voter",
    [MEMBER_1, member(2n, ["http://two:2380"], true)],
    ["http://two:2380"],
    false,
  ],
  ["before the membership is known", [], ["http://two:2380"], false],
])("checks whether data directories were swapped when member 1 starts %s", (_, members, urls, hasAdvice) => {
  expect(swappedDataAdvice(members, 1n, urls) !== undefined).toBe(hasAdvice);
});
