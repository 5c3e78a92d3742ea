import { expect, test } from "vitest";
import { podCreationProblem } from "../../../../../../operator/controllers/cluster/observe/pod-creation-problem.ts";
import { KubeError } from "../../../../../../operator/kube/kube-error.ts";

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

function findProblem(podCount: number, items: readonly unknown[] | KubeError): Promise<string | undefined> {
  const list = () =>
    items instanceof Error ? Promise.reject(items) : Promise.resolve({ items, resourceVersion: "1" });
  return podCreationProblem({ client: { list } } as never, STATEFUL_SET as never, podCount);
}

test.each([
  [
    "the newest failure",
    2,
    [event("FailedCreate", 1), event("FailedCreate", 3), event("SuccessfulCreate", 2)],
    "FailedCreate 3",
  ],
  ["nothing once it has made one", 2, [event("FailedCreate", 1), event("SuccessfulCreate", 2)], undefined],
  ["nothing of an earlier StatefulSet", 2, [event("FailedCreate", 1, "s0")], undefined],
  ["nothing while there are all pods", 3, [event("FailedCreate", 1)], undefined],
])("a missing pod is told with %s", async (_, podCount, events, expected) => {
  expect(await findProblem(podCount, events)).toBe(expected);
});

test("whoever may not list events looks on without them", async () => {
  expect(await findProblem(2, new KubeError({ kind: "Forbidden" }, "no"))).toBeUndefined();
});
