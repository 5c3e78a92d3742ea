import { expect, test } from "vitest";
import { plan } from "#/operator/plan/plan.ts";
import { explore } from "./explorer.ts";
import { DEFAULT_FAULTS, createExploration, FORESEEABLE_FAULTS, runAndReport } from "./runs.ts";

/** The short runs. For a longer exploration, run `node test/simulation/operator/explore.ts`. */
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
  { members: 3, faults: 1, removed: "Tell", statesMin: 8000 },
] as const;

/**
 * Runs that start with the volumes of a deleted EtcdCluster. They use only `Tell`, in which a removed member's process
 * reports its removal, because every release that can adopt volumes does so.
 */
const ADOPTIONS = [
  { members: 1, faults: 2, removed: "Tell", statesMin: 100 },
  { members: 3, faults: 1, removed: "Tell", statesMin: 1000 },
] as const;

test.each(RUNS)(
  "with $members members and $faults faults, the planner always reaches the desired state without violating an invariant",
  ({ statesMin, ...run }) => {
    expect(runAndReport(run).states).toBeGreaterThan(statesMin);
  },
);

test("random walks find no violation with five members and two faults, which are too many to explore fully", () => {
  const stats = runAndReport({ members: 5, faults: 2, removed: "Tell" }, DEFAULT_FAULTS, { count: 300, seed: 1 });
  expect(stats.states).toBeGreaterThan(3000);
});

test.each(RESTORES)(
  "with $members members and $faults faults, an in-place restore terminates and keeps the former data until the restored cluster serves",
  ({ statesMin, ...run }) => {
    expect(runAndReport({ ...run, restored: true }).states).toBeGreaterThan(statesMin);
  },
);

test.each(ADOPTIONS)(
  "with $members members and $faults faults, adoption resumes the former cluster and never bootstraps a second one",
  ({ statesMin, ...run }) => {
    expect(runAndReport({ ...run, adopted: true }).states).toBeGreaterThan(statesMin);
  },
);

test("with one fault, three members are rebuilt from one survivor no matter when the others return", () => {
  expect(runAndReport({ members: 3, faults: 1, removed: "Tell", recovered: true }).states).toBeGreaterThan(10_000);
});

test.each([
  { members: 1, faults: 3, removed: "Tell", statesMin: 10_000 },
  { members: 3, faults: 1, removed: "Tell", statesMin: 1000 },
  { members: 1, faults: 1, removed: "Tell", restored: true, statesMin: 500 },
] as const)(
  "with $members members and $faults faults, no member is stopped if the new quota is below its data size or its new pod would be rejected",
  ({ statesMin, ...run }) => {
    expect(runAndReport(run, FORESEEABLE_FAULTS).states).toBeGreaterThan(statesMin);
  },
);

test.each([
  ["replacementRefusal", /the new pod would be refused/],
  ["desiredLimits", /the StatefulSet gets a quota below the data/],
  ["quotaBytes", /a member restarts with a quota below its data/],
])("detects a planner that ignores %s", (field, violation) => {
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
