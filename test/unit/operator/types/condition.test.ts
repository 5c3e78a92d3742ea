import { expect, test } from "vitest";
import { findCondition, isTrue, setCondition, timestamp } from "#/operator/types/condition.ts";

const AT_NINE = Date.UTC(2026, 10, 21, 9, 0, 0, 123);
const AT_TEN = Date.UTC(2026, 10, 21, 10);
const available = { type: "Available", status: "True", reason: "ClusterAvailable", message: "It serves." } as const;
const unavailable = { type: "Available", status: "False", reason: "QuorumLost", message: "1 of 3 voters." } as const;
const progressing = { type: "Progressing", status: "True", reason: "ScalingUp", message: "x-1 joins." } as const;

test("a new condition gets the current time as its transition time", () => {
  expect(setCondition(undefined, available, 4, AT_NINE)).toEqual([
    { ...available, observedGeneration: 4, lastTransitionTime: "2026-11-21T09:00:00Z" },
  ]);
});

test("a new status updates the transition time, and a new reason does not", () => {
  const first = setCondition(undefined, available, 1, AT_NINE);
  const reworded = setCondition(first, { ...available, reason: "Other", message: "Still." }, 2, AT_TEN);
  expect(reworded).toMatchObject([
    { reason: "Other", observedGeneration: 2, lastTransitionTime: "2026-11-21T09:00:00Z" },
  ]);
  expect(setCondition(reworded, unavailable, 2, AT_TEN)).toMatchObject([
    { status: "False", lastTransitionTime: "2026-11-21T10:00:00Z" },
  ]);
});

test("setting a condition keeps the others and their order, and does not modify its input", () => {
  const both = setCondition(setCondition(undefined, available, 1, AT_NINE), progressing, 1, AT_NINE);
  const frozen = Object.freeze(both);
  const changed = setCondition(frozen, unavailable, 1, AT_TEN);
  expect(changed.map(({ type, status }) => `${type} ${status}`)).toEqual(["Available False", "Progressing True"]);
  expect(frozen[0]?.status).toBe("True");
});

test("a missing or unknown condition is not true", () => {
  const conditions = setCondition(
    setCondition(undefined, available, 1, AT_NINE),
    { ...progressing, status: "Unknown" },
    1,
    AT_NINE,
  );
  expect(isTrue(conditions, "Available")).toBe(true);
  expect(isTrue(conditions, "Progressing")).toBe(false);
  expect(isTrue(conditions, "Degraded")).toBe(false);
  expect(isTrue(undefined, "Available")).toBe(false);
  expect(findCondition(conditions, "Available")?.reason).toBe("ClusterAvailable");
});

test("a timestamp has whole seconds, like metav1.Time", () => {
  expect(timestamp(AT_NINE)).toBe("2026-11-21T09:00:00Z");
});
