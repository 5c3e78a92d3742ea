import { expect, test } from "vitest";
import { plan } from "#/operator/plan/plan.ts";
import { claim, observed, unreachable, waiting } from "#/test/unit/operator/plan/observed.ts";

const PENDING = { unbound: { phase: "Pending" }, isSuperseded: true } as const;
const STATEFUL_SET = { replicas: 2, templateObserved: true };

const stepOf = (claims, overrides = {}) =>
  plan(
    observed(2, {
      recorded: {},
      members: undefined,
      statefulSet: STATEFUL_SET,
      pods: [unreachable(0), unreachable(1)],
      claims: claims.map((marks, ordinal) => claim(ordinal, marks)),
      ...overrides,
    }),
  ).step;

test("a new cluster gets its corrected claim template first", () => {
  const statefulSet = { ...STATEFUL_SET, hasOutdatedClaimTemplate: true };
  expect(stepOf([PENDING, PENDING], { statefulSet })).toEqual({ kind: "DeleteStatefulSet" });
});

test.each([
  ["no claim is bound", [PENDING, PENDING], {}, 0],
  ["the first is being deleted", [{ ...PENDING, terminating: true }, PENDING], {}, 1],
  ["the other volume is empty", [PENDING, {}], { pods: [unreachable(0), waiting(1, "Empty")] }, 0],
  ["it waits for a restore", [PENDING], { statefulSet: undefined, pods: [] }, 0],
])("a claim with a mistaken class is deleted if %s", (_, claims, overrides, ordinal) => {
  expect(stepOf(claims, overrides)).toEqual({ kind: "DeleteClaim", ordinal, uid: `c${ordinal}` });
});

test.each([
  ["it matches the spec", [{ unbound: PENDING.unbound }]],
  ["another volume may have data", [PENDING, {}]],
  ["it names a volume", [{ ...PENDING, unbound: { phase: "Pending", hasSource: true } }]],
  ["it has lost its volume", [{ ...PENDING, unbound: { phase: "Lost" } }]],
  ["it is a kept copy", [{ ...PENDING, isKept: true }]],
  ["it is another cluster's", [{ ...PENDING, isOwned: false }]],
])("a pending claim and its StatefulSet stay if %s", (_, claims) => {
  for (const hasOutdatedClaimTemplate of [false, true])
    expect(stepOf(claims, { statefulSet: { ...STATEFUL_SET, hasOutdatedClaimTemplate } }).kind).toBe("Wait");
});
