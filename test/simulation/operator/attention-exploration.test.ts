import { expect, test } from "vitest";
import { findProblems } from "#/operator/plugin/status/problems.ts";
import { explore } from "./explorer.ts";
import { createExploration } from "./runs.ts";

// Every run of the other explorations checks the real plugin.
test.each([
  ["omits a failed member", (all) => all.filter(({ subject }) => subject === undefined), /is silent|does not name/],
  ["omits a refused change", (all) => all.filter(({ reason }) => reason !== "ObjectRefused"), /is silent/],
  ["puts the worst last", (all) => all.toReversed(), /does not put the outage first/],
  ["repeats itself", (all) => [...all, ...structuredClone(all)], /twice/],
  ["always finds something", (all) => (all[0] ? all : [{ reason: "Odd", message: "" }]), /of a healthy cluster/],
])("detects a plugin that %s", (_, bug, violation) => {
  const exploration = createExploration({ members: 3, faults: 2, removed: "Tell" }, [
    "node down",
    "object changed",
    "write refused",
  ]);
  expect(() => explore({ ...exploration, findProblems: (inputs) => bug(findProblems(inputs)) })).toThrow(violation);
});
