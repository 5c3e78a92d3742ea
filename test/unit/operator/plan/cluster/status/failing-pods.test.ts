import { expect, test } from "vitest";
import { failingPods } from "#/operator/plan/cluster/status/failing-pods.ts";
import { claim, NOW_MS, observed, pod, unreachable } from "#/test/unit/operator/plan/observed.ts";

const CRASHED = { hasCrashed: true };
const DEAD_NODE = { node: { name: "n", state: "Unreachable" } };
const failing = (fields, overrides = {}) =>
  failingPods(observed(1, { pods: [{ ...unreachable(0), ...fields }], ...overrides }));
const during = (type, target) => ({ recorded: { operation: { type, target } } });

test.each([
  ["has crashed", CRASHED, [0]],
  ["has no image", { problem: "ErrImagePull" }, [0]],
  ["cannot mount a volume", { mountFailure: {} }, [0]],
  ["is on a dead node", { ...DEAD_NODE, terminating: true }, [0]],
  ["is ready on a silent node", { ...DEAD_NODE, ready: true }, []],
  ["is only starting", { sinceMs: 0 }, []],
  ["has crashed, and is deleted", { ...CRASHED, terminating: true }, []],
  ["has crashed, and is ready", { ...CRASHED, ready: true }, []],
  ["has crashed, and responds", { ...CRASHED, process: { kind: "Starting" } }, []],
  ["has crashed on replaced data", { ...CRASHED, isForFormerData: true }, []],
])("a pod fails only if it cannot run: it %s", (_, fields, ordinals) => {
  expect(failing(fields)).toEqual(ordinals);
});

test.each([
  ["a node", true, {}, 300_000],
  ["a volume", false, { claims: [claim(0, { unbound: {} })] }, 300_000],
  ["a node in its renewal", true, during("Renew", "x-0"), 30_000],
  ["a volume in its renewal", false, { ...during("Renew", "x-0"), claims: [claim(0, { unbound: {} })] }, 300_000],
  ["a node in another pod's renewal", true, during("Renew", "x-1"), 300_000],
  ["a node in a scale-up", true, during("ScaleUp", "x-0"), 300_000],
])("a pod gets time to wait for %s", (_, isUnscheduled, overrides, limitMs) => {
  const after = (ms) => failing({ isUnscheduled, problem: "Pending", sinceMs: NOW_MS - ms }, overrides);
  expect([after(limitMs - 1), after(limitMs)]).toEqual([[], [0]]);
});

test.each([
  [undefined, []],
  ["exceeded quota", [1]],
])("a missing pod fails only if it cannot be created: %s", (problem, ordinals) => {
  expect(failingPods(observed(2, { pods: [pod(0)], statefulSet: { replicas: 2, problem } }))).toEqual(ordinals);
});
