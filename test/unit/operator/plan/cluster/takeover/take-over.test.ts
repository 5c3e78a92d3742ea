import { describe, expect, test } from "vitest";
import { noDataMessage } from "#/operator/plan/cluster/takeover/give-back.ts";
import { takeOver as takeOverRule } from "#/operator/plan/cluster/takeover/take-over.ts";
import { plan } from "#/operator/plan/plan.ts";
import {
  claim,
  learnerAt,
  NOW_MS,
  observed,
  pod,
  running,
  unreachable,
  voter,
} from "#/test/unit/operator/plan/observed.ts";

const planTakeOver = (observation) => takeOverRule(observation, observation.takeOver);

const SILENT = { kind: "Silent", message: "does not respond" };
const WAIT = { kind: "Wait" };
const GIVEN_BACK = { kind: "EndTakeOver", phase: "GivenBack" };
const FINISHED = { kind: "EndTakeOver", phase: "Finished" };
const urlOf = (index) => `https://etcd-${index}:2380`;
const follower = (ordinal) => pod(ordinal, { process: running(ordinal, { isLeader: false }) });
const saying = (text) => expect.stringMatching(text);

/** Returns a member of the etcd that is taken over. The first one is the leader. */
function etcd(index, state = {}, isLearner = false) {
  const source = {
    kind: "Running",
    clusterId: "c1",
    healthy: true,
    isLeader: index === 0,
    raftTerm: 1,
    errors: [],
    ...state,
  };
  return { id: `e${index}`, name: `etcd-${index}`, isLearner, peerUrls: [urlOf(index)], source };
}

/** Returns a takeover in which three members have joined `source`, and do not lead. */
function joined(goal, source, { takeOver, own = [voter(0), voter(1), voter(2)], ...overrides } = {}) {
  return observed(3, {
    takeOver: { goal, hasBegun: true, ...takeOver },
    members: [...source, ...own],
    pods: [0, 1, 2].map((ordinal) => follower(ordinal)),
    ...overrides,
  });
}

const passed = (index) => ({ url: urlOf(index) });
const failed = (index) => ({ url: urlOf(index), error: "current time 12:00 is after the expiry" });

function joining(
  peerChecks,
  { ageMs = 60_000, upToDate = true, third = {}, tls = { peerURLs: [0, 1, 2].map((index) => urlOf(index)) } } = {},
) {
  const pods = [pod(0, { upToDate, process: { kind: "Waiting", volume: "Empty", peerChecks } })];
  const operation = { type: "ScaleUp", phase: "Wait", target: "x-0", startedMs: NOW_MS - ageMs, attempt: 1 };
  const source = [etcd(0), etcd(1), etcd(2), etcd(3, third)];
  const size = { cluster: { desired: 5 }, statefulSet: { replicas: 5, templateObserved: true } };
  return plan(
    joined("Hold", source, { ...size, takeOver: { tls }, own: [], pods, recorded: { clusterId: "c1", operation } }),
  );
}

describe("a pod joins an etcd with peer TLS", () => {
  const ADD = { kind: "AddLearner", ordinal: 0 };

  const all = [passed(0), passed(1), passed(2)];
  const withThird = { peerURLs: [0, 1, 2, 3].map((index) => urlOf(index)) };
  test.each([
    ["once it has called each recorded member", all, {}, { step: ADD }],
    [
      "without calling a member that has stopped",
      [...all, failed(3)],
      { third: SILENT, tls: withThird },
      { step: ADD },
    ],
    ["not before every call has ended", all, { tls: withThird }, { step: WAIT, reason: "TakingOver" }],
    [
      "not after a failure that DNS may cause",
      [passed(0), failed(1), passed(2)],
      { ageMs: 59_999 },
      { step: WAIT, reason: "TakingOver" },
    ],
    [
      "not after a lasting failure",
      [passed(0), failed(1)],
      {},
      { step: WAIT, reason: "TakeOverBlocked", message: saying(/x-0 .*\(the current time is after the expiry\)/) },
    ],
    ["not with an outdated template", undefined, { upToDate: false }, { step: { kind: "DeletePod", name: "x-0" } }],
    ["and needs no checks if the peers use no TLS", undefined, { tls: {} }, { step: ADD }],
  ])("%s", (_, checks, options, decision) => {
    expect(joining(checks, options)).toMatchObject({ ...decision, takeOverPhase: "Joining" });
  });
});

test.each([
  ["the lowest ordinal", [], 0],
  ["the lowest ordinal with intact data", [{ file: "f", reason: "r" }], 1],
])("leadership moves from the etcd to %s", (_, damage, ordinal) => {
  const pods = [pod(0, { process: running(0, { isLeader: false, damage }) }), follower(1), follower(2)];
  expect(plan(joined("Hold", [etcd(0)], { pods, own: [voter(2), voter(0), voter(1)] })).step).toEqual({
    kind: "MoveLeader",
    from: { memberId: "e0" },
    to: { memberId: `m${ordinal}`, ordinal },
  });
});

const WITH_TLS_URL = [voter(0), { ...voter(1), hasTlsPeerUrl: true }, voter(2)];

test.each([
  [
    "waits for the pods' own certificates",
    ["x-1"],
    WITH_TLS_URL,
    { step: WAIT, takeOverPhase: "ReissuingCertificates", message: saying("to x-1$") },
  ],
  ["then resets the peer URLs", [], WITH_TLS_URL, { step: { kind: "ResetPeerUrl", memberId: "m1", ordinal: 1 } }],
  ["then ends", undefined, undefined, { step: FINISHED, reason: "TakingOver" }],
])("once the etcd has no members left, the takeover %s", (_, podsWithBorrowedName, own, decision) => {
  expect(plan(joined("Finish", [], { takeOver: { podsWithBorrowedName }, own }))).toMatchObject(decision);
});

const NO_PODS = { own: [], pods: [], statefulSet: { replicas: 0, templateObserved: true } };
const remove = (ordinal) => ({ kind: "RemoveMember", memberId: `m${ordinal}`, ordinal });

describe("giving back", () => {
  test.each([
    [
      "first returns the leadership to a healthy voter",
      [etcd(3, {}, true), etcd(4, SILENT), etcd(1), etcd(2)],
      { pods: [pod(0), pod(1), pod(2)] },
      { kind: "MoveLeader", from: { memberId: "m0", ordinal: 0 }, to: { memberId: "e1" } },
    ],
    ["removes the highest ordinal", [etcd(0)], {}, remove(2)],
    [
      "removes an unhealthy member before that",
      [etcd(0)],
      { pods: [follower(0), unreachable(1), follower(2)] },
      remove(1),
    ],
    ["removes a learner before that", [etcd(0)], { own: [learnerAt(0), voter(1), voter(2)] }, remove(0)],
    ["then deletes the claims", [etcd(0)], { own: [] }, { kind: "DeleteClaim", ordinal: 2, uid: "c2" }],
    ["then the pods", [etcd(0)], { own: [], claims: [] }, { kind: "ScaleStatefulSet", replicas: 0 }],
    ["waits for the last pod", [etcd(0)], { ...NO_PODS, pods: [unreachable(0)], claims: [] }, WAIT],
    ["waits for the last claim", [etcd(0)], { ...NO_PODS, claims: [claim(0, { terminating: true })] }, WAIT],
    [
      "ends beside another cluster's claim",
      [etcd(0)],
      { ...NO_PODS, claims: [claim(0, { isOwned: false })] },
      GIVEN_BACK,
    ],
  ])("%s", (_, source, overrides, step) => {
    expect(plan(joined("GiveBack", source, overrides))).toMatchObject({
      step,
      reason: "GivingBack",
      takeOverPhase: "GivingBack",
    });
  });

  test.each([
    [
      "would have no quorum",
      [etcd(0), etcd(1, SILENT), etcd(2, {}, true)],
      /\(etcd-1 does not respond\): start them again$/,
    ],
    ["has no members left", [], /goal to Finish$/],
  ])("is blocked if the etcd %s", (_, source, text) => {
    expect(plan(joined("GiveBack", source))).toMatchObject({
      step: WAIT,
      reason: "TakeOverBlocked",
      message: saying(text),
    });
  });
});

const since = (ageMs) => ({
  recorded: { clusterId: "c1", operation: { type: "Delete", target: "the source", startedMs: NOW_MS - ageMs } },
});

describe("a cluster that is deleted during a takeover", () => {
  const cluster = { deletion: { policy: "Retain", startedMs: NOW_MS, volumeBackups: [] } };
  const stopped = [etcd(0), etcd(1, SILENT), etcd(2, SILENT)];
  test.each([
    ["leaves an etcd whose majority runs", "Finish", [etcd(0), etcd(1), etcd(2, SILENT)], {}, remove(2), "GivingBack"],
    ["deletes its claims despite the policy", "Hold", [etcd(0)], { own: [] }, { kind: "DeleteClaim" }, "GivingBack"],
    ["then ends the takeover", "Hold", [etcd(0)], { ...NO_PODS, claims: [] }, GIVEN_BACK, "GivingBack"],
    ["makes sure that the etcd has stopped", "Finish", stopped, since(14_999), WAIT, "TakingOver"],
    ["finishes after 15 s of silence", "Finish", stopped, since(15_000), FINISHED, "TakingOver"],
    ["never finishes with another goal", "Hold", stopped, since(15_000), WAIT, "TakeOverBlocked"],
    ["waits for a quorum", "Hold", [], { members: undefined }, WAIT, "TakeOverBlocked"],
    ["needs no quorum once its pods are gone", "Hold", [], { members: undefined, pods: [] }, GIVEN_BACK, "GivingBack"],
  ])("%s", (_, goal, source, overrides, step, reason) => {
    expect(plan(joined(goal, source, { cluster, ...overrides }))).toMatchObject({ step, reason });
  });
});

test.each([
  ["GiveBack", 3, { step: { kind: "None" }, reason: "GivenBack", message: saying("goal to Hold") }],
  ["Hold", 0, expect.objectContaining({ reason: "Hibernated" })],
])("a takeover does not begin with the goal %s and %d replicas", (goal, desired, decision) => {
  const observation = joined(goal, [etcd(0)], { takeOver: { hasBegun: false }, cluster: { desired }, own: [] });
  expect(plan({ ...observation, recorded: {}, pods: [], statefulSet: undefined })).toEqual(decision);
});

const damaged = (ordinal) =>
  pod(ordinal, { process: running(ordinal, { isLeader: ordinal === 0, damage: [{ file: "f", reason: "r" }] }) });
const silentFor = (ageMs) => ({
  recorded: { clusterId: "c1", operation: { type: "ScaleDown", target: "member e1", startedMs: NOW_MS - ageMs } },
});

const leading = (goal, source, overrides = {}) =>
  planTakeOver(joined(goal, source, { pods: [pod(0), pod(1), pod(2)], ...overrides }));

describe("once this cluster leads", () => {
  const STOPPED = [etcd(1, SILENT)];

  test.each([
    ["Hold", { step: { kind: "None" }, takeOverPhase: "Holding" }],
    ["Finish", { step: WAIT, takeOverPhase: "Finishing", message: saying("stop etcd-1, etcd-2,") }],
  ])("the etcd's running members stay with the goal %s", (goal, decision) => {
    expect(leading(goal, [etcd(1), etcd(2)])).toMatchObject(decision);
  });

  test.each([
    [14_999, WAIT],
    [15_000, { kind: "RemoveMember", memberId: "e1" }],
  ])("a stopped one is removed after 15 s: %d ms", (ageMs, step) => {
    expect(leading("Finish", STOPPED, silentFor(ageMs))).toMatchObject({ step, takeOverPhase: "Finishing" });
  });

  test("it is removed even if only one of this cluster's members is intact", () => {
    const pods = [damaged(0), damaged(1), pod(2)];
    expect(leading("Finish", STOPPED, { ...silentFor(15_000), pods }).step.memberId).toBe("e1");
  });

  test.each([
    ["the goal is Hold", "Hold", STOPPED, {}, "None"],
    ["it only refuses the login", "Finish", [etcd(1, { kind: "Unusable", message: "refuses" })], {}, "Wait"],
    [
      "the quorum depends on the etcd",
      "Finish",
      [...STOPPED, etcd(2)],
      { pods: [pod(0), pod(1), unreachable(2)] },
      "Wait",
    ],
  ])("it stays if %s", (_, goal, source, overrides, kind) => {
    expect(leading(goal, source, { ...silentFor(15_000), ...overrides }).step.kind).toBe(kind);
  });

  test("it stays while it may have the only intact data, and giving back remains possible", () => {
    const overrides = { ...silentFor(15_000), pods: [0, 1, 2].map((ordinal) => damaged(ordinal)) };
    expect(leading("Finish", STOPPED, overrides)).toMatchObject({ step: WAIT, message: saying("goal to Hold") });
    expect(leading("GiveBack", [etcd(1)], overrides).takeOverPhase).toBe("GivingBack");
    expect(leading("Finish", [etcd(1)], { ...overrides, cluster: { desired: 0 } }).takeOverPhase).toBe("GivingBack");
  });

  test("the cluster must still outnumber the etcd", () => {
    expect(leading("Hold", [etcd(1), etcd(2), etcd(3)])).toMatchObject({ step: WAIT, message: saying("at least 4") });
  });

  test("nothing changes without a quorum", () => {
    expect(leading("Finish", [], { members: undefined })).toMatchObject({ step: WAIT, reason: "TakeOverBlocked" });
  });
});

test.each([
  ["another tool", {}, true],
  ["the operator", { recorded: { clusterId: "c1", operation: { type: "Replace", target: "x-2" } } }, false],
  ["another tool, and its claim is deleted", { claims: [claim(0), claim(1), claim(2, { terminating: true })] }, false],
  ["another tool, and its pod is deleted", { pods: [pod(0), pod(1), pod(2, { terminating: true })] }, false],
  ["a scale-down", { cluster: { desired: 2 } }, false],
])("a member is kept from rejoining only after a removal by another tool: removed by %s", (_, overrides, isBlocked) => {
  const { message } = planTakeOver(joined("Hold", [etcd(0)], { own: [voter(0), voter(1)], ...overrides }));
  expect(/removed x-2 .*delete the PVC data-x-2/.test(message)).toBe(isBlocked);
});

test.each([
  ["a takeover without claims", { hasBegun: false }, [], true],
  [
    "a takeover whose claims are deleted or foreign",
    {},
    [claim(0, { terminating: true }), claim(1, { isOwned: false })],
    true,
  ],
  ["a takeover with a claim", {}, [claim(0)], false],
  ["any other cluster without claims", undefined, [], false],
])("a deletion skips the final backup only after giving back: %s", (_, takeOver, claims, isSkipped) => {
  expect(noDataMessage(observed(0, { takeOver, claims })) !== undefined).toBe(isSkipped);
});
