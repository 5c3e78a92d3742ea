import { expect, test } from "vitest";
import { leave } from "#/operator/plan/cluster/membership/leave.ts";
import { NOW_MS, observed, pod, running, unreachable } from "#/test/unit/operator/plan/observed.ts";

/**
 * Returns the decision for a cluster with one member for each letter: `d` is damaged, `i` is intact, and `-` does not
 * respond. The capital letter leads.
 */
function decide(members, desired, podFields = {}) {
  const pods = Array.from(members, (letter, ordinal) => {
    if (letter === "-") return unreachable(ordinal);
    const damage = /d/i.test(letter) ? [{ file: "f", reason: "r" }] : [];
    return pod(ordinal, { ...podFields, process: running(ordinal, { isLeader: /[DI]/.test(letter), damage }) });
  });
  return leave(observed(members.length, { pods, cluster: { desired } }));
}

test.each([
  ["the highest ordinal", "Iiiii", "x-4"],
  ["a damaged voter before an intact one", "Iiidi", "x-3"],
  ["a damaged voter before one that is down", "Iiid-", "x-3"],
  ["the higher of two damaged voters", "Iiidd", "x-4"],
  ["a voter that is down, if the quorum needs the highest", "Ii--i", "x-3"],
  ["a voter that is down, if damage keeps the highest", "Idi-i", "x-3"],
])("a scale-down to three first removes %s", (_, members, target) => {
  expect(decide(members, 3)).toMatchObject({ step: { kind: "RemoveMember" }, operation: { target } });
});

test.each([
  ["the quorum needs both voters", "I--ii", /^cannot remove x-4 yet: .* would not be a majority$/],
  ["a voter that stays is damaged", "Idiii", /^cannot remove x-4, because x-1 has damaged data/],
])("a scale-down to three is blocked if %s", (_, members, message) => {
  expect(decide(members, 3)).toMatchObject({ reason: "MembershipBlocked", message: expect.stringMatching(message) });
});

test.each([
  [4999, "Wait"],
  [5000, "RemoveMember"],
  [-5000, "RemoveMember"],
])("clients get five seconds to move, even if the clock jumps: after %i ms, the step is %s", (elapsedMs, kind) => {
  expect(decide("Ii", 1, { leftServiceMs: NOW_MS - elapsedMs }).step.kind).toBe(kind);
});
