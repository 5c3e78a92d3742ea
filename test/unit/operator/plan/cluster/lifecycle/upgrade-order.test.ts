import { expect, test } from "vitest";
import { nextClusterToUpgrade } from "#/operator/plan/cluster/lifecycle/upgrade-order.ts";
import type { FleetCluster } from "#/operator/plan/cluster/lifecycle/upgrade.ts";

const OLD = { upToDate: false, ready: true };
const NEW = { upToDate: true, ready: true };
const UNHEALTHY = { upToDate: true, ready: false };

const waiting = (key: string, overrides: Partial<FleetCluster> = {}): FleetCluster => ({
  key,
  change: "Operator",
  lastChange: "Spec",
  isRolling: false,
  pods: [NEW, NEW, NEW],
  isHealthy: true,
  isStuck: false,
  ...overrides,
});
const rolling = (key: string, overrides: Partial<FleetCluster> = {}): FleetCluster =>
  waiting(key, { change: "None", lastChange: "Operator", isRolling: true, pods: [OLD, OLD, NEW], ...overrides });
const upgraded = rolling("a/x", { isRolling: false, pods: [NEW, NEW, NEW] });

test.each<[name: string, fleet: readonly FleetCluster[], expected: string | undefined]>([
  ["selects no cluster if none is waiting", [upgraded], undefined],
  ["selects the first cluster by name", [waiting("b/x"), waiting("a/y")], "a/y"],
  ["keeps the cluster whose rollout is in progress", [waiting("a/x"), rolling("b/x")], "b/x"],
  [
    "keeps a cluster that has the new template but has not started its rollout",
    [waiting("a/x"), rolling("b/x", { isRolling: false })],
    "b/x",
  ],
  [
    "keeps the cluster whose rollout is in progress even if it is unhealthy",
    [waiting("a/x"), rolling("b/x", { isHealthy: false })],
    "b/x",
  ],
  ["selects healthy clusters first", [waiting("a/x", { isHealthy: false }), waiting("b/x")], "b/x"],
  [
    "selects unhealthy clusters by name if no healthy one is waiting",
    [waiting("b/x", { isHealthy: false }), waiting("a/x", { isHealthy: false })],
    "a/x",
  ],
  ["skips a stuck cluster", [waiting("a/x", { isStuck: true }), waiting("b/x", { isHealthy: false })], "b/x"],
  ["selects a stuck cluster last", [waiting("b/x", { isStuck: true }), upgraded], "b/x"],
  [
    "a cluster that is stuck with old pods does not block the others",
    [waiting("a/x"), rolling("b/x", { isStuck: true })],
    "a/x",
  ],
  [
    "a cluster that is stuck with an unhealthy upgraded pod blocks all others",
    [waiting("a/x"), rolling("b/x", { isStuck: true, pods: [OLD, OLD, UNHEALTHY] })],
    "b/x",
  ],
  ["a hibernated cluster does not block the others", [waiting("a/x"), rolling("b/x", { pods: [] })], "a/x"],
  ["a hibernated cluster gets no turn", [waiting("a/x", { pods: [] }), waiting("b/x")], "b/x"],
  ["a rollout of a spec blocks no upgrade", [waiting("a/x"), rolling("b/x", { lastChange: "Spec" })], "a/x"],
  ["a rollout that a spec overtakes blocks no upgrade", [waiting("a/x"), rolling("b/x", { change: "Spec" })], "a/x"],
  ["keeps a cluster until its last pod is back", [waiting("a/x"), rolling("b/x", { pods: [NEW, NEW] })], "b/x"],
  [
    "a cluster that is stuck with an unhealthy old pod does not block the others",
    [waiting("a/x"), rolling("b/x", { isStuck: true, pods: [{ ...OLD, ready: false }, NEW] })],
    "a/x",
  ],
  ["ignores a template change that comes from the spec", [waiting("a/x", { change: "Spec" })], undefined],
])("%s", (_name, fleet, expected) => {
  expect(nextClusterToUpgrade(fleet)).toBe(expected);
});
