import { expect, test } from "vitest";
import { nextClusterToUpgrade } from "../../../../../../operator/plan/cluster/lifecycle/upgrade-order.ts";
import type { FleetCluster } from "../../../../../../operator/plan/cluster/lifecycle/upgrade.ts";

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
const done = rolling("a/x", { isRolling: false, pods: [NEW, NEW, NEW] });

test.each<[name: string, fleet: readonly FleetCluster[], expected: string | undefined]>([
  ["nobody waits", [done], undefined],
  ["the first by name begins", [waiting("b/x"), waiting("a/y")], "a/y"],
  ["the one that is rolled stays at it", [waiting("a/x"), rolling("b/x")], "b/x"],
  ["also before it has begun", [waiting("a/x"), rolling("b/x", { isRolling: false })], "b/x"],
  ["also when it is not well", [waiting("a/x"), rolling("b/x", { isHealthy: false })], "b/x"],
  ["those that are well go first", [waiting("a/x", { isHealthy: false }), waiting("b/x")], "b/x"],
  ["then the others", [waiting("b/x", { isHealthy: false }), waiting("a/x", { isHealthy: false })], "a/x"],
  [
    "one that is stuck is passed over",
    [waiting("a/x", { isStuck: true }), waiting("b/x", { isHealthy: false })],
    "b/x",
  ],
  ["and comes last", [waiting("b/x", { isStuck: true }), done], "b/x"],
  ["one that is stuck with old pods holds up nobody", [waiting("a/x"), rolling("b/x", { isStuck: true })], "a/x"],
  [
    "one that is stuck with a pod that the new release has made ill holds up all",
    [waiting("a/x"), rolling("b/x", { isStuck: true, pods: [OLD, OLD, UNHEALTHY] })],
    "b/x",
  ],
  ["a spec that asks for another template has nothing to do with it", [waiting("a/x", { change: "Spec" })], undefined],
])("%s", (_name, fleet, expected) => {
  expect(nextClusterToUpgrade(fleet)).toBe(expected);
});
