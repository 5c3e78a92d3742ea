import { describe, expect, test } from "vitest";
import { plan } from "../../../../../../operator/plan/plan.ts";
import { claim, learnerAt, NOW_MS, observed, pod, running, unreachable, voter } from "../../observed.ts";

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
    [
      "not with a release that cannot check",
      undefined,
      {},
      { step: WAIT, reason: "TakeOverBlocked", message: saying("remove spec.version") },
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
