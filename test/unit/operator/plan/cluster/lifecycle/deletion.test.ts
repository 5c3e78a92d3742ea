import { expect, test } from "vitest";
import { planDeletion } from "#/operator/plan/cluster/lifecycle/deletion.ts";
import { claim, NOW_MS, observed, pod } from "#/test/unit/operator/plan/observed.ts";

const RELEASE = { kind: "RemoveFinalizer" };
const ORPHAN = { pods: [pod(0, { isOrphan: true })] };
const deleteClaim = (ordinal) => ({ kind: "DeleteClaim", ordinal, uid: `c${ordinal}` });

/** Returns the step of a deleted cluster of one member, whose pod has stopped. */
function stepOf(deletion, { noData, ...overrides } = {}) {
  const cluster = { deletion: { startedMs: NOW_MS, volumeBackups: [], ...deletion } };
  const stopped = { members: undefined, pods: [], statefulSet: { replicas: 0 } };
  return planDeletion(observed(1, { cluster, ...stopped, ...overrides }), noData).step;
}

test.each([
  ["first stops the pods", { statefulSet: { replicas: 1 } }, { kind: "ScaleStatefulSet", replicas: 0 }],
  ["does not wait for a stuck pod", { pods: [pod(0, { terminating: true })] }, deleteClaim(0)],
  ["needs no StatefulSet", { statefulSet: undefined }, deleteClaim(0)],
  ["includes a kept copy", { claims: [claim(1, { isKept: true })] }, deleteClaim(1)],
  ["deletes each claim once", { claims: [claim(0, { terminating: true }), claim(1)] }, deleteClaim(1)],
  ["spares another cluster's claim", { claims: [claim(0, { isOwned: false })] }, RELEASE],
  ["does not apply to a cluster without data", { noData: "it has none" }, RELEASE],
])("the policy Delete %s", (_, overrides, step) => {
  expect(stepOf({ policy: "Delete" }, overrides)).toEqual(step);
});

test("a pod without a StatefulSet is stopped even under the policy Retain, unless that is refused", () => {
  expect(stepOf({ policy: "Retain" }, ORPHAN)).toEqual({ kind: "DeletePod", name: "x-0", uid: "p0" });
  const refusals = [{ key: "DeletePod x-0", retryAtMs: Infinity }];
  expect(stepOf({ policy: "Retain" }, { ...ORPHAN, refusals })).toEqual(RELEASE);
});

test("--cascade=orphan deletes nothing, whatever the policy says", () => {
  expect(stepOf({ policy: "Delete", isOrphaning: true }, ORPHAN)).toEqual(RELEASE);
});
