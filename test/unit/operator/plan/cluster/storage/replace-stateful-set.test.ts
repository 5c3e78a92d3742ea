import { expect, test } from "vitest";
import { adoptPods, replaceStatefulSet } from "#/operator/plan/cluster/storage/replace-stateful-set.ts";
import { NOW_MS, observed, pod, running } from "#/test/unit/operator/plan/observed.ts";

const OUTDATED = { replicas: 1, templateObserved: true, hasOutdatedClaimTemplate: true };
const FULL = [pod(0, { process: running(0, { dbSizeQuota: 8192 }) })];
const refused = (retryAtMs) => ({ refusals: [{ key: "DeleteStatefulSet", retryAtMs }] });
const orphan = (ordinal, fields = {}) => pod(ordinal, { isOrphan: true, ...fields });

test.each([
  ["its claim template is outdated", {}, "DeleteStatefulSet"],
  ["its claim template is current", { statefulSet: { templateObserved: true } }, undefined],
  ["its controller lags behind", { statefulSet: { ...OUTDATED, templateObserved: false } }, "Wait"],
  ["it has yet to adopt a pod", { pods: [orphan(0)] }, "Wait"],
  ["the data would not fit the new volumes", { pods: FULL, cluster: { newQuotaBytes: 4096 } }, undefined],
  [
    "the data would not fit the new pods",
    { pods: FULL, statefulSet: { ...OUTDATED, desiredLimits: { quotaBytes: 4096 } } },
    undefined,
  ],
  [
    "another cluster is upgraded first",
    { upgrade: { key: "a/x", fleet: [{ key: "b/x", change: "Operator", pods: [{}] }] } },
    undefined,
  ],
  ["its deletion was just refused", refused(NOW_MS + 1), undefined],
  ["a refused deletion is due again", refused(NOW_MS), "DeleteStatefulSet"],
])("the StatefulSet is deleted only if no pod suffers: %s", (_, overrides, kind) => {
  expect(replaceStatefulSet(observed(1, { statefulSet: OUTDATED, ...overrides }))?.step.kind).toBe(kind);
});

test.each([
  ["covers the highest pod", undefined, [orphan(0), pod(3)], { kind: "ScaleStatefulSet", replicas: 4 }],
  ["waits until the last one is gone", { isOrphaning: true }, [pod(0)], { kind: "Wait", retryMs: 1000 }],
  ["is not needed if one exists", OUTDATED, [orphan(0)], undefined],
  ["is not needed for owned pods", undefined, [pod(0)], undefined],
  ["is not needed for a stopping pod", undefined, [orphan(0, { terminating: true })], undefined],
  ["must not keep a pod of replaced data", undefined, [orphan(0, { isForFormerData: true })], undefined],
])("the next StatefulSet %s", (_, statefulSet, pods, step) => {
  expect(adoptPods(observed(1, { statefulSet, pods }))?.step).toEqual(step);
});

test("the replacement leaves the operation in progress as it is", () => {
  const operation = { type: "Renew", phase: "AddLearner", target: "x-0" };
  expect(replaceStatefulSet(observed(1, { statefulSet: OUTDATED, recorded: { operation } })).operation).toEqual(
    operation,
  );
});
