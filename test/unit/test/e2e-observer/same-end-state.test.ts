import { describe, expect, test } from "vitest";
import { sameEndState, type EndState } from "#/test/e2e/observer/same-end-state.ts";

const END_STATE: EndState = {
  clusterId: "c1",
  voters: ["x-0", "x-1", "x-2"],
  learners: [],
  pods: ["x-0", "x-1", "x-2"],
  claims: ["data-x-0", "data-x-1", "data-x-2"],
  everMembers: 3,
  isAvailable: true,
  isSettled: true,
};

describe("I8: an operator that is killed and restarted reaches the same end state", () => {
  test("accepts the same state regardless of list order", () => {
    expect(sameEndState(END_STATE, { ...END_STATE, voters: ["x-2", "x-0", "x-1"] })).toEqual([]);
  });

  test.each<[string, Partial<EndState>, string]>([
    ["a different cluster ID", { clusterId: "c2" }, "clusterId is c2 instead of c1"],
    ["a repeated MemberAdd", { everMembers: 4 }, "everMembers is 4 instead of 3"],
    ["a leftover learner", { learners: ["x-3"] }, "learners is [x-3] instead of []"],
    ["a missing voter", { voters: ["x-0", "x-1"] }, "voters is [x-0 x-1] instead of [x-0 x-1 x-2]"],
    ["a leftover pod", { pods: [...END_STATE.pods, "x-3"] }, "pods is [x-0 x-1 x-2 x-3] instead of [x-0 x-1 x-2]"],
    [
      "a leftover claim",
      { claims: [...END_STATE.claims, "data-x-3"] },
      "claims is [data-x-0 data-x-1 data-x-2 data-x-3] instead of [data-x-0 data-x-1 data-x-2]",
    ],
    ["an unfinished operation", { isSettled: false }, "isSettled is false instead of true"],
    ["an unavailable cluster", { isAvailable: false }, "isAvailable is false instead of true"],
  ])("reports %s", (_, difference, violation) => {
    expect(sameEndState(END_STATE, { ...END_STATE, ...difference })).toEqual([violation]);
  });
});
