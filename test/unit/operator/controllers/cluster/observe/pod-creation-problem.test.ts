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

test("reports nothing, without failing, if listing events is forbidden", async () => {
  expect(await findProblem(2, new KubeError({ kind: "Forbidden" }, "no"))).toBeUndefined();
});
