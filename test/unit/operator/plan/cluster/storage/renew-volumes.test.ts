import { describe, expect, test } from "vitest";
import { discardSuperseded, renewVolumes } from "#/operator/plan/cluster/storage/renew-volumes.ts";
import { claim, NOW_MS, observed, pod, running, unreachable, voter } from "#/test/unit/operator/plan/observed.ts";

const GIB = 2 ** 30;
const STATEFUL_SET = { replicas: 3, templateObserved: true };
const UNSETTLED = [undefined, { templateObserved: false }, { ...STATEFUL_SET, hasOutdatedClaimTemplate: true }];

/** Returns a cluster in which the volumes at `due` have to be replaced. `pods` and `claims` have changes by ordinal. */
function renewing(due, { size = 3, pods = {}, claims = {}, operation, ...overrides } = {}) {
  const ordinals = Array.from({ length: size }, (_, ordinal) => size - 1 - ordinal);
  const cause = (ordinal) => (due.includes(ordinal) ? "it is too large" : undefined);
  return observed(size, {
    members: ordinals.map((ordinal) => voter(ordinal)),
    pods: ordinals.map((ordinal) => pod(ordinal, pods[ordinal])),
    claims: ordinals.map((ordinal) => claim(ordinal, { renewalCause: cause(ordinal), ...claims[ordinal] })),
    recorded: { clusterId: "c1", operation },
    ...overrides,
  });
}

const DOWN = { process: { kind: "Unreachable" } };
const member = (ordinal, fields) => ({ process: running(ordinal, fields) });
const DAMAGED = member(2, { damage: [{ file: "f", reason: "r" }] });
const sized = (inUse, dbSize = inUse) =>
  member(2, { dbSizeQuota: 4 * GIB, dbSizeInUse: inUse, dbSize, space: { hasDefragmentationFailed: false } });
const removal = { type: "Renew", phase: "RemoveMember", target: "x-1", memberId: "m1", startedMs: 5, attempt: 1 };

describe("the next volume to replace", () => {
  test.each([
    ["the lowest follower's", [0, 1, 2], {}, "x-1"],
    ["a follower's before the leader's", [0, 2], {}, "x-2"],
    ["the leader's at last", [0], {}, "x-0"],
    ["that of a member that is down", [0, 1, 2], { pods: { 2: DOWN } }, "x-2"],
    ["that of a damaged member", [0, 1, 2], { pods: { 2: DAMAGED } }, "x-2"],
    ["never another cluster's", [1, 2], { claims: { 1: { isOwned: false } } }, "x-2"],
    ["none if all match the spec", [], {}, undefined],
  ])("is %s", (_, due, changes, target) => {
    expect(renewVolumes(renewing(due, changes))?.operation.target).toBe(target);
  });

  test.each([
    [true, "data-x-2", "the class must support resize", "x-2"],
    [false, "data-x-2", "the class must support resize", undefined],
    [true, "data-x-2", "exceeded quota", undefined],
    [true, "data-y-2", "the class must support resize", undefined],
  ])("may be one that cannot expand (renewal %s, %s: %s)", (renewsVolumes, name, message, target) => {
    const refusals = [{ key: `ApplyObject PersistentVolumeClaim ${name}`, message }];
    expect(renewVolumes(renewing([], { refusals, cluster: { renewsVolumes } }))?.operation.target).toBe(target);
  });
});

describe("the member of that volume", () => {
  test.each([
    ["nothing", undefined],
    ["a wait", { ...removal, phase: "Wait" }],
    ["the removal of an earlier member", { ...removal, memberId: "m9" }],
  ])("first leaves the Service, which starts the time limit, if the status records %s", (_, operation) => {
    const { step, operation: recorded } = renewVolumes(renewing([1], { operation }));
    expect([step.kind, recorded]).toEqual(["Wait", { ...removal, startedMs: NOW_MS }]);
  });

  test.each([
    [4999, { kind: "Wait", retryMs: 1000 }],
    [5000, { kind: "RemoveMember", memberId: "m1", ordinal: 1 }],
  ])("is removed five seconds later: after %d ms", (ms, step) => {
    const decision = renewVolumes(renewing([1], { operation: removal, pods: { 1: { leftServiceMs: NOW_MS - ms } } }));
    expect([decision.step, decision.operation]).toEqual([step, removal]);
  });

  test("hands over its leadership first", () => {
    expect(renewVolumes(renewing([0])).step).toMatchObject({ kind: "MoveLeader", to: { memberId: "m1" } });
  });

  test("stays until the others fit the smaller quota", () => {
    const observation = renewing([1], { cluster: { newQuotaBytes: GIB }, pods: { 2: sized(0.7 * GIB, 0.8 * GIB) } });
    expect(renewVolumes(observation).step).toEqual({ kind: "Defragment", pod: "x-2", ordinal: 2 });
  });

  test.each([
    ["another member is down", { pods: { 2: DOWN } }, "x-2 does not respond"],
    ["another pod is not ready", { pods: { 2: { ready: false } } }, "x-2 is not ready"],
    ["another member fails in a ready pod", { pods: { 2: { ...DOWN, ready: true } } }, "cannot reach x-2"],
    ["one of four others is down", { size: 5, pods: { 2: DOWN } }, "x-2 does not respond"],
    ["the others have no quorum without it", { pods: { 1: DOWN, 2: DOWN } }, "x-2 does not respond"],
    ...UNSETTLED.map((statefulSet) => ["the claim template is not in force", { statefulSet }, "claim template"]),
  ])("stays while %s", (_, changes, cause) => {
    expect(renewVolumes(renewing([1], { ...changes, operation: removal }))).toMatchObject({
      step: { kind: "Wait" },
      reason: "RenewingVolume",
      message: expect.stringContaining(cause),
      operation: { phase: "Wait" },
    });
  });

  test.each([
    ["its own pod is not ready", { pods: { 1: { ready: false } } }],
    ["it is down beside another of five", { size: 5, pods: { 1: DOWN, 2: DOWN } }],
    ["its own claim is being deleted", { claims: { 1: { terminating: true } } }],
    [
      "the claim of a former member is being deleted",
      { size: 4, members: [0, 1, 2].map((ordinal) => voter(ordinal)), claims: { 3: { terminating: true } } },
    ],
  ])("is removed although %s", (_, changes) => {
    expect(renewVolumes(renewing([1], { ...changes, operation: removal })).step.kind).toBe("RemoveMember");
  });

  test.each([
    ["there are two members", { size: 2 }, "set spec.replicas to 3"],
    [
      "another member's claim is being deleted",
      { claims: { 2: { terminating: true } } },
      "PVC of x-2 is being deleted",
    ],
    ["the data would not fit", { cluster: { newQuotaBytes: GIB }, pods: { 2: sized(0.8 * GIB) } }, "spec.storage.size"],
    [
      "the data would not fit the new pod",
      { statefulSet: { ...STATEFUL_SET, desiredLimits: { quotaBytes: GIB } }, pods: { 2: sized(0.8 * GIB) } },
      "spec.server.quotaBackendBytes",
    ],
    [
      "a node keeps another member down",
      { pods: { 2: { ...DOWN, node: { name: "n", state: "Unreachable" } } } },
      "kubectl taint node n",
    ],
    ["the new claim would be refused", { claims: { 1: { replacementRefusal: "no quota" } } }, "no quota"],
    ["the new pod would be refused", { pods: { 1: { replacementRefusal: "no policy" } } }, "no policy"],
  ])("stays, and a user must act, if %s", (_, changes, remedy) => {
    expect(renewVolumes(renewing([1], { ...changes, operation: removal }))).toEqual({
      step: { kind: "Wait", retryMs: 5000 },
      reason: "RenewalBlocked",
      message: expect.stringContaining(remedy),
    });
  });

  test.each([
    ["a/x", "RenewingVolume"],
    ["b/x", "UpgradeWaiting"],
  ])("stays while an operator upgrade restarts another cluster: the turn of %s", (key, reason) => {
    const upgrade = { key: "a/x", fleet: [{ key, change: "Operator", pods: [{}] }] };
    expect(renewVolumes(renewing([1], { upgrade })).reason).toBe(reason);
  });
});

const discard = (marks, overrides = {}) =>
  discardSuperseded(
    observed(3, {
      members: [voter(0), voter(2)],
      pods: [pod(0), unreachable(1), pod(2)],
      claims: [claim(0), claim(1, { isSuperseded: true, ...marks }), claim(2)],
      ...overrides,
    }),
  );

describe("a claim for an earlier spec.storage", () => {
  test.each([
    ["its own pod", "x-1", "Replace"],
    ["another pod", "x-2", "Renew"],
  ])("is deleted if it has no member, during an operation on %s", (_, target, type) => {
    expect(discard({}, { recorded: { operation: { type: "Replace", target } } })).toMatchObject({
      step: { kind: "DeleteClaim", ordinal: 1, uid: "c1" },
      operation: { type, target: "x-1" },
    });
  });

  test.each([
    ["it matches the spec after all", { isSuperseded: false }, {}],
    ["it is another cluster's", { isOwned: false }, {}],
    ["it is being deleted", { terminating: true }, {}],
    ["it is a kept copy", { isKept: true }, {}],
    ["it is the old copy of a failover", {}, { recorded: { oldCopyUid: "c1" } }],
    ["it has a member", {}, { members: [voter(0), voter(1)] }],
    ["no member belongs there", {}, { cluster: { desired: 1 } }],
    ...UNSETTLED.map((statefulSet) => ["the next claim would be no better", {}, { statefulSet }]),
  ])("stays if %s", (_, marks, overrides) => {
    expect(discard(marks, overrides)).toBeUndefined();
  });
});
