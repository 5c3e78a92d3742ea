import { expect, test } from "vitest";
import { policyCondition } from "#/operator/plan/cluster/status/policy-condition.ts";
import { policyConfigName } from "#/operator/types/names.ts";
import { NOW_MS, observed, pod, running, unreachable, voter } from "#/test/unit/operator/plan/observed.ts";

const POLICY = {
  isRequested: true,
  desired: { checksum: "new" },
  hasStoredPolicy: true,
  isConfigMissing: false,
  namesUsers: false,
};
const reporting = (ordinal, policy, overrides = {}) =>
  pod(ordinal, { process: running(ordinal, { policy, dbSizeQuota: 2 ** 30 }), ...overrides });
const CURRENT = reporting(0, { checksum: "new" });

/** Returns the condition of a cluster whose first member has the current policy. */
function conditionWith(second, overrides = {}, previous = []) {
  const [update] = policyCondition(observed(2, { policy: POLICY, pods: [CURRENT, second], ...overrides }), previous);
  return `${update.status} ${update.reason}: ${update.message}`;
}

test.each([
  [{ checksum: "new" }, "True PolicyLoaded"],
  [{ checksum: "new", error: "a file that has been replaced" }, "True PolicyLoaded"],
  [{ checksum: "new", committedBytes: 2 ** 30 }, "True PolicyLoaded"],
  [
    { checksum: "new", committedBytes: 2 ** 31 },
    /^True QuotasOvercommitted: .* up to 2Gi, and the cluster's quota is 1Gi/,
  ],
  [{ checksum: "new", lacksCompaction: true }, /^True HistoryUnbounded: .* set spec.server.autoCompaction/],
  [{ checksum: "old" }, "False PolicyPending: waiting for the kubelet to update the policy file of x-1,"],
  [{ checksum: "old", error: "line 1: wrong" }, /^False PolicyRejected: x-1 .* line 1: wrong$/],
  [{}, "False PolicyPending: waiting for x-1 to restart"],
])("a member that reports %j makes the condition %s", (report, expected) => {
  expect(conditionWith(reporting(1, report))).toMatch(expected);
});

test("a paused cluster says why the policy does not arrive", () => {
  expect(conditionWith(reporting(1, { checksum: "old" }), { cluster: { paused: true } })).toMatch("spec.paused");
});

const appliedAt = (observedGeneration) => [{ type: "PolicyApplied", status: "True", observedGeneration }];

test("a silent member makes the condition Unknown, unless it has reported the policy of the current spec", () => {
  expect(conditionWith(unreachable(1), {}, appliedAt(0))).toMatch(/^Unknown PolicyPending: .* from x-1$/);
  expect(conditionWith(unreachable(1), {}, appliedAt(1))).toMatch("True PolicyLoaded");
});

test("the condition is False while the etcd of a takeover still has members", () => {
  const members = [voter(0), voter(1), { id: "e", name: "etcd-0", ordinal: undefined, isLearner: false }];
  expect(conditionWith(reporting(1, { checksum: "new" }), { members })).toMatch(/^False PolicyPending: .* etcd-0$/);
});

test("the condition stays False during a takeover whose member list cannot be read", () => {
  const second = reporting(1, { checksum: "new" });
  expect(conditionWith(second, { members: undefined, takeOver: { hasBegun: true } })).toMatch("False PolicyPending");
  expect(conditionWith(second, { members: undefined })).toMatch("True PolicyLoaded");
});

test.each([
  [{ tls: { mode: "Disabled" } }, "True UsersUnidentified"],
  [{ tls: { mode: "Optional" } }, "True PolicyLoaded"],
  [{ tls: { mode: "Disabled" }, auth: { isEnabled: true } }, "True PolicyLoaded"],
])("a policy that names users in a cluster with %j makes the condition %s", (cluster, expected) => {
  const policy = { ...POLICY, namesUsers: true };
  expect(conditionWith(reporting(1, { checksum: "new" }), { policy, cluster })).toMatch(expected);
});

test.each([
  [`ApplyObject ConfigMap ${policyConfigName("x")}`, "False ObjectRefused: quota exceeded"],
  ["ApplyObject Service x", "True PolicyLoaded"],
])("only a refusal of the policy's ConfigMap is reported: %s", (key, expected) => {
  const refusals = [{ key, reason: "ObjectRefused", message: "quota exceeded", retryAtMs: NOW_MS }];
  expect(conditionWith(reporting(1, { checksum: "new" }), { refusals })).toMatch(expected);
});

test("a member without a pod makes the condition Unknown", () => {
  expect(conditionWith(undefined, { pods: [CURRENT] })).toMatch(/^Unknown PolicyPending: .* from x-1$/);
});

test("after the policy is removed from the spec, the condition stays until no member enforces one", () => {
  const policy = { ...POLICY, isRequested: false, desired: { checksum: "empty" } };
  const conditions = (report) => policyCondition(observed(1, { policy, pods: [reporting(0, report)] }));
  expect(conditions({ checksum: "old" })).toMatchObject([{ status: "False", reason: "PolicyPending" }]);
  for (const report of [{ checksum: "empty" }, {}, undefined]) expect(conditions(report)).toEqual([]);
});

test.each([
  [0, "Unknown Hibernated"],
  [2, "Unknown PolicyPending"],
])("without a running member, a cluster of size %i has the condition %s", (desired, expected) => {
  expect(conditionWith(undefined, { pods: [], cluster: { desired } }, appliedAt(1))).toMatch(expected);
});
