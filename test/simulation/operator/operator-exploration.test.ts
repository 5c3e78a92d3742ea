import { expect, test } from "vitest";
import { plan } from "../../../operator/plan/plan.ts";
import { explore } from "./explorer.ts";
import { ALL_FAULTS, createExploration, FORESEEABLE_FAULTS, runAndReport } from "./runs.ts";

/** For the long form, run `node test/simulation/operator/explore.ts`. */
const RUNS = [
  { members: 1, faults: 3, removed: "Tell", statesMin: 7000 },
  { members: 2, faults: 2, removed: "Crash", statesMin: 20_000 },
  { members: 3, faults: 1, removed: "Crash", statesMin: 5000 },
  { members: 5, faults: 1, removed: "Tell", statesMin: 30_000 },
] as const;

/** Runs that start with a request for an in-place restore. */
const RESTORES = [
  { members: 1, faults: 2, removed: "Tell", statesMin: 20_000 },
  { members: 2, faults: 2, removed: "Crash", statesMin: 80_000 },
  { members: 3, faults: 1, removed: "Tell", statesMin: 9000 },
] as const;

/**
 * Runs that start with the volumes of a deleted EtcdCluster. Every release that can adopt volumes also reports a
 * member's removal.
 */
const ADOPTIONS = [
  { members: 1, faults: 2, removed: "Tell", statesMin: 100 },
  { members: 3, faults: 1, removed: "Tell", statesMin: 1000 },
] as const;

test.each(RUNS)(
  "$members members and $faults faults: whatever happens, the plan leads to what is wanted and harms nothing on the way",
  ({ statesMin, ...run }) => {
    expect(runAndReport(run).states).toBeGreaterThan(statesMin);
  },
);

test("five members and two faults are too much to visit whole: some courses at random", () => {
  const stats = runAndReport({ members: 5, faults: 2, removed: "Tell" }, ALL_FAULTS, { count: 300, seed: 1 });
  expect(stats.states).toBeGreaterThan(3000);
});

test.each(RESTORES)(
  "a restore into $members members and $faults faults: it comes to an end, and until then nothing is lost",
  ({ statesMin, ...run }) => {
    expect(runAndReport({ ...run, restored: true }).states).toBeGreaterThan(statesMin);
  },
);

test.each(ADOPTIONS)(
  "the volumes of $members members were left, and $faults faults: they go on, and nobody is founded beside them",
  ({ statesMin, ...run }) => {
    expect(runAndReport({ ...run, adopted: true }).states).toBeGreaterThan(statesMin);
  },
);

test("three members are rebuilt from one, with one fault, whenever the others return", () => {
  expect(runAndReport({ members: 3, faults: 1, removed: "Tell", recovered: true }).states).toBeGreaterThan(10_000);
});

test.each([
  { members: 1, faults: 3, removed: "Tell", statesMin: 10_000 },
  { members: 3, faults: 1, removed: "Tell", statesMin: 1000 },
  { members: 1, faults: 1, removed: "Tell", restored: true, statesMin: 500 },
] as const)(
  "$members members and $faults faults: no member stops for a quota below its data, or for a pod that would be refused",
  ({ statesMin, ...run }) => {
    expect(runAndReport(run, FORESEEABLE_FAULTS).states).toBeGreaterThan(statesMin);
  },
);

test.each([
  ["replacementRefusal", /the new pod would be refused/],
  ["desiredLimits", /the StatefulSet gets a quota below the data/],
  ["quotaBytes", /a member restarts with a quota below its data/],
])("a planner that overlooks %s is found out", (field, violation) => {
  const withoutField = (object) => object && { ...object, [field]: undefined };
  const blindPlan = (observation) =>
    plan({
      ...observation,
      pods: observation.pods.map(withoutField),
      statefulSet: withoutField(observation.statefulSet),
    });
  const exploration = createExploration({ members: 1, faults: 2, removed: "Tell" }, FORESEEABLE_FAULTS);
  expect(() => explore({ ...exploration, plan: blindPlan })).toThrow(violation);
});
