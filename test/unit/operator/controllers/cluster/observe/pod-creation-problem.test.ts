import { expect, test } from "vitest";
import { podCreationProblem } from "#/operator/controllers/cluster/observe/pod-creation-problem.ts";
import { SinceTracker } from "#/operator/controllers/cluster/since-tracker.ts";
import { KubeError } from "#/operator/kube/kube-error.ts";

const STATEFUL_SET = {
  metadata: { name: "x", namespace: "a", uid: "s1", resourceVersion: "1" },
  spec: { replicas: 3 },
};

const event = (reason: string, minute: number, uid = "s1") => ({
  reason,
  note: `${reason} ${String(minute)}`,
  regarding: { kind: "StatefulSet", name: "x", uid },
  deprecatedLastTimestamp: `2026-01-02T03:0${String(minute)}:00Z`,
  metadata: { name: `${reason}${String(minute)}` },
});

/** Observes the cluster at each of the times, with pods at the given ordinals. Returns the last problem. */
async function observe(items, podsBySecond: Record<number, number[]>) {
  const list = () =>
    items instanceof Error ? Promise.reject(items) : Promise.resolve({ items, resourceVersion: "1" });
  const missing = new SinceTracker<number>();
  let problem;
  for (const [second, ordinals] of Object.entries(podsBySecond)) {
    const dependencies = { client: { list }, clock: { unixMs: () => second * 1000 } };
    const objects = { statefulSet: STATEFUL_SET, pods: ordinals.map((ordinal) => ({ ordinal })) };
    problem = await podCreationProblem(dependencies, "c", objects, missing);
  }
  return problem;
}

function findProblem(podCount, items) {
  const ordinals = [0, 1, 2].slice(0, podCount);
  return observe(items, { 0: ordinals, 10: ordinals });
}

test.each([
  [
    "the newest creation failure",
    2,
    [event("FailedCreate", 1), event("FailedCreate", 3), event("SuccessfulCreate", 2)],
    "FailedCreate 3",
  ],
  [
    "nothing if a pod was created after the failure",
    2,
    [event("FailedCreate", 1), event("SuccessfulCreate", 2)],
    undefined,
  ],
  ["nothing for a failure of an earlier StatefulSet", 2, [event("FailedCreate", 1, "s0")], undefined],
  ["nothing while all pods exist", 3, [event("FailedCreate", 1)], undefined],
])("reports %s", async (_, podCount, events, expected) => {
  expect(await findProblem(podCount, events)).toBe(expected);
});

test.each([
  ["a pod has only just gone", { 0: [0, 1, 2], 60: [0, 1], 69: [0, 1] }, undefined],
  ["one pod after the other restarts", { 0: [0, 1], 20: [0, 2], 40: [1, 2] }, undefined],
  ["a pod goes for the second time", { 0: [0, 1], 1: [0, 1, 2], 60: [0, 1] }, undefined],
  ["a pod is overdue beside a surplus one", { 0: [0, 1, 3], 10: [0, 1, 3] }, "FailedCreate 1"],
])("a failure counts only once a pod is overdue: %s", async (_, podsBySecond, expected) => {
  expect(await observe([event("FailedCreate", 1)], podsBySecond)).toBe(expected);
});

test("reports nothing, without failing, if listing events is forbidden", async () => {
  expect(await findProblem(2, new KubeError({ kind: "Forbidden" }, "no"))).toBeUndefined();
});
