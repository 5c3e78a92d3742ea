import { describe, expect, test } from "vitest";
import { recoveryPossible } from "#/operator/plan/cluster/lifecycle/recovery-possible.ts";
import { failoverFinding } from "#/operator/plan/cluster/partner/failover-possible.ts";
import { prepareSeed, promotableCopies } from "#/operator/plan/cluster/partner/promote-volume.ts";
import { plan } from "#/operator/plan/plan.ts";
import {
  promoting,
  withVerdict,
  permitted,
  claim,
  NOW_MS,
  observed,
  pod,
  running,
  unreachable,
  voter,
  waiting,
  replacing,
} from "#/test/unit/operator/plan/observed.ts";
import { cutOff, failingOver, LOST_AT, partner } from "./sites.ts";

const PROMOTED = { partnerRole: "Primary" };
const former = { clusterUid: "u", clusterId: "c0" };
const copyPod = (ordinal) => pod(ordinal, { process: { kind: "Waiting", volume: "Foreign", memberId: "old", former } });
const claims = (count, marks = {}) =>
  Array.from({ length: count }, (_, ordinal) => claim(ordinal, { ...PROMOTED, ...marks[ordinal] }));

const keep = (ordinal) => ({ kind: "MarkClaim", ordinal, marks: { keptCopy: "true" } });

function expectPromotion(observation, { compared, kept }) {
  const { step } = plan(observation);
  expect(step.promotion).toEqual({ ordinal: 0, oldCopyUID: kept && `c${kept}` });
  expect([...withVerdict(step, "Compared"), ...withVerdict(step, "Empty")]).toEqual([0, ...compared]);
}

describe("a failover in place", () => {
  test.each([
    ["members that are level", [cutOff(1), cutOff(2, { revision: 6 })], { compared: [1, 2], kept: 1 }],
    ["members that are down", [unreachable(1), unreachable(2)], { compared: [] }],
    ["an empty volume, and one that has lost its log", [waiting(1, "Empty"), waiting(2, "Lost")], { compared: [1] }],
    ["a learner that is ahead", [cutOff(1, { isLearner: true, revision: 8 }), cutOff(2)], { compared: [2], kept: 2 }],
  ])("records what it has compared, beside %s", (_, others, promotion) => {
    expectPromotion(failingOver([cutOff(0), ...others]), promotion);
  });

  test.each([
    ["another member is ahead", [cutOff(0), cutOff(1, { revision: 8 })], "x-1 (revision 8) has newer data than x-0"],
    [
      "the member is damaged",
      [cutOff(0, { damage: [{ file: "f", reason: "r" }] }), cutOff(1)],
      "name an intact member",
    ],
  ])("is refused if %s", (_, pods, text) => {
    expect(plan(failingOver(pods))).toMatchObject({
      reason: "RecoveryBlocked",
      message: expect.stringContaining(text),
    });
  });

  test.each([
    ["True", cutOff(0)],
    ["False", cutOff(0, { dbSizeQuota: 4096 })],
  ])("is announced with FailoverPossible %s", (status, member) => {
    expect(failoverFinding(failingOver([member])).status).toBe(status);
  });

  const finishing = (promotion, overrides = {}) =>
    observed(1, {
      cluster: { desired: 3 },
      claims: claims(3),
      partner: partner("Primary"),
      ...promoting({ cause: "Recovery", ...promotion }),
      ...overrides,
    });
  const lost = { members: undefined, pods: [waiting(0, "Empty")] };
  test.each([
    ["deletes a compared volume", finishing({ compared: [1, 2], kept: 1 }), { kind: "DeleteClaim", ordinal: 2 }],
    ["keeps another", finishing({ compared: [1], kept: 1 }), keep(2)],
    ["keeps a compared volume if the seed is lost", finishing({ compared: [1, 2], kept: 1 }, lost), keep(2)],
    [
      "ends once each volume is settled",
      finishing({ compared: [1], kept: 1 }, { claims: claims(3, { 2: { isKept: true } }) }),
      { kind: "EndReplacement" },
    ],
  ])("%s", (_, observation, step) => {
    expect(plan(observation).step).toMatchObject(step);
  });

  test("says that it was canceled when it rolls back", () => {
    const { message } = plan(
      failingOver([cutOff(0)], { recorded: {}, ...replacing({ cause: "Failover", isAbandoned: true }) }),
    );
    expect(message).toBe("the failover was canceled, and the site resumes as the standby");
  });
});

const verified = (ordinal, state) =>
  pod(ordinal, { process: running(ordinal, { damage: [], verification: { request: `c1/${NOW_MS}`, state } }) });

const afterFailover = (pods, members, desired = 2) =>
  observed(pods.length, {
    cluster: { desired },
    recorded: { clusterId: "c1", oldCopyUid: "c1" },
    pods,
    members: members.map((ordinal) => voter(ordinal)),
  });

describe("the old copy of a standby of two", () => {
  test.each([
    [
      "makes room for a second member",
      [verified(0, "Clean"), copyPod(1)],
      [0],
      { kind: "ScaleStatefulSet", replicas: 3 },
    ],
    [
      "stays while that one joins",
      [verified(0, "Clean"), copyPod(1), waiting(2, "Empty")],
      [0],
      { kind: "AddLearner", ordinal: 2 },
    ],
    [
      "stays during the verification",
      [verified(0, "Running"), copyPod(1), verified(2, "Running")],
      [0, 2],
      { kind: "Wait" },
    ],
    ["goes after both", [verified(0, "Clean"), copyPod(1), pod(2)], [0, 2], { kind: "DeleteClaim", ordinal: 1 }],
  ])("%s", (_, pods, members, step) => {
    expect(plan(afterFailover(pods, members)).step).toMatchObject(step);
  });

  test("goes with a smaller spec.replicas", () => {
    expect(plan(afterFailover([pod(0), copyPod(1)], [0], 1)).step).toMatchObject({ kind: "DeleteClaim", ordinal: 1 });
  });

  test.each([
    ["has lost its disk", waiting(0, "Empty"), "True", "BeginReplacement"],
    ["does not respond", unreachable(0, { problem: "CrashLoopBackOff" }), "False", "Wait"],
    ["is starting", pod(0, { process: { kind: "Starting", memberId: "m0" } }), "False", "Wait"],
  ])("is offered only if the promoted member is gone: it %s", (_, seed, status, kind) => {
    const observation = {
      ...afterFailover([seed, copyPod(1)], []),
      members: undefined,
      recorded: { clusterId: "c1", oldCopyUid: "c1", quorumLostAt: LOST_AT },
      recovery: { member: "x-1", isCurrent: true, isInPlace: true, snapshots: [] },
    };
    const decision = plan(observation);
    expect([recoveryPossible(observation, decision).status, decision.step.kind]).toEqual([status, kind]);
  });
});

test("a kept copy moves the members up, so the old copy above it stays until the data is verified", () => {
  const observation = {
    ...afterFailover([copyPod(0), copyPod(1), verified(2, "Running")], [2], 1),
    claims: [claim(0, { isKept: true }), claim(1), claim(2)],
  };
  expect(plan(observation)).toMatchObject({ step: { kind: "Wait" }, reason: "VerifyingData" });
});

const stranded = (ordinal) => unreachable(ordinal, { terminating: true, isForFormerData: true });

const stopping = (pods, promotion, replicas = 0) => {
  const statefulSet = { replicas, templateObserved: true };
  return plan(observed(2, { members: undefined, recorded: {}, pods, statefulSet, ...(promotion ?? replacing()) }));
};

describe("before the new data is served", () => {
  const PROMOTION = promoting({ cause: "Recovery" });

  test("the former pods are stopped", () => {
    expect(stopping([pod(0, { isForFormerData: true }), waiting(1, "Empty")], PROMOTION, 1)).toMatchObject({
      step: { kind: "ScaleStatefulSet", replicas: 0 },
    });
  });

  test.each([
    ["a promotion waits for its own stranded pod", stranded(0), PROMOTION, "Wait"],
    [
      "a promotion waits for another pod that runs",
      pod(1, { terminating: true, isForFormerData: true }),
      PROMOTION,
      "Wait",
    ],
    ["a promotion leaves another stranded pod behind", stranded(1), PROMOTION, "ScaleStatefulSet"],
    ["a restore waits for every pod", stranded(1), undefined, "Wait"],
  ])("%s", (_, formerPod, promotion, kind) => {
    expect(stopping([formerPod], promotion).step.kind).toBe(kind);
  });
});

const prepare = (report, { formerClusterId = "c0", cause = "Failover", ...overrides } = {}) => {
  const seed = pod(0, { process: { ...copyPod(0).process, ...report } });
  return prepareSeed(
    observed(1, {
      pods: [seed],
      recorded: {},
      ...promoting({ cause, wayBack: { clusterID: formerClusterId } }),
      ...overrides,
    }),
    seed,
  );
};

describe("the pod of the promoted member", () => {
  const PROMOTE = { kind: "PromoteVolume", pod: "x-0", podUid: "p0", memberId: "old", clusterId: "c0" };

  test.each([
    ["the standby's data", {}],
    ["a kept copy of an earlier cluster", { formerClusterId: "c9", cause: "Recovery" }],
    ["the standby's data, after a permit for an earlier pod", permitted({})],
  ])("builds the new cluster from %s", (_, overrides) => {
    expect(prepare({}, overrides).step).toEqual(PROMOTE);
  });

  test("is given time to do so", () => {
    expect(prepare({ promotion: { state: "Running" } })).toMatchObject({
      step: { kind: "Wait" },
      reason: "Recovering",
    });
  });

  test.each([
    ["it is prepared", { promotion: { state: "Prepared" } }, {}],
    ["it has accepted its permit", { volume: "Granted" }, permitted({})],
    ["it is starting", { kind: "Starting" }, {}],
    ["the restore has a snapshot", {}, replacing()],
  ])("needs no preparation if %s", (_, report, overrides) => {
    expect(prepare(report, overrides)).toBeUndefined();
  });

  test.each([
    ["another cluster's data", {}, { formerClusterId: "c9" }, /\): remove spec.recovery/],
    ["another cluster's data and no claim", {}, { formerClusterId: "c9", claims: [] }, /\): remove spec.recovery/],
    ["no member", { memberId: undefined }, {}, /\): remove spec.recovery/],
    ["a permit that was not recorded", { volume: "Granted", former: undefined }, {}, /\): remove spec.recovery/],
    [
      "lost its data",
      { volume: "Lost", former: undefined },
      { claims: [claim(0, { isKept: true })] },
      /\): run .*data-x-0/,
    ],
    ["failed", { promotion: { state: "Failed", error: "EIO" } }, {}, /\(EIO\): run "kubectl delete pod x-0" to try/],
  ])("is not promoted if it has %s", (_, report, overrides, remedy) => {
    expect(prepare(report, overrides)).toMatchObject({
      step: { kind: "Wait" },
      reason: "RecoveryBlocked",
      message: expect.stringMatching(remedy),
    });
  });
});

test.each([
  ["a voter runs", pod(0), {}, []],
  ["only a learner runs", pod(0, { process: running(0, { isLearner: true }) }), {}, ["x-1"]],
  [
    "a member refuses to start",
    pod(0, { process: { kind: "Starting", memberId: "m0", refusesToStart: true } }),
    {},
    ["x-1"],
  ],
  ["the joining member starts", pod(0, { process: { kind: "Starting", memberId: "new" } }), {}, ["x-1"]],
  ["a volume has lost its data", waiting(0, "Lost"), {}, ["x-1"]],
  ["the site is a standby", waiting(0, "Empty"), { partner: partner("Standby") }, []],
  ["its pod is stopping", undefined, { pods: [waiting(0, "Empty"), { ...copyPod(1), terminating: true }] }, []],
  ["it has no member's data", undefined, { pods: [waiting(0, "Empty"), waiting(1, "Foreign")] }, []],
])("an earlier copy can be promoted only if no voter may be left: %s", (_, first, overrides, names) => {
  const recorded = { oldCopyUid: "c1", operation: { memberId: "new" } };
  const observation = observed(2, { members: undefined, recorded, pods: [first, copyPod(1)], ...overrides });
  expect(promotableCopies(observation).map(({ name }) => name)).toEqual(names);
});

test.each([
  ["is intact", {}, {}, "insteadOf to x-1"],
  ["is damaged", { damage: [{ file: "f", reason: "r" }] }, {}, "its data may be wrong"],
  ["has the CORRUPT alarm", { memberId: "1", errors: ["memberID:1 alarm:CORRUPT"] }, {}, "promoting x-0"],
  ["is about to lose its claim", {}, { terminating: true }, "has newer data"],
])(
  "a failover stops for a member that is ahead, unless it keeps that volume as untrusted: it %s",
  (_, member, marks, text) => {
    const pods = [cutOff(0), cutOff(1, { revision: 8, ...member })];
    expect(plan(failingOver(pods, { claims: claims(2, { 1: marks }) })).message).toContain(text);
  },
);

test.each([
  ["the same term", 2, { compared: [1], kept: 1 }],
  ["an earlier term", 1, { compared: [] }],
])("the longer log wins over a higher revision, whose log ends in %s", (_, term, volumes) => {
  const pods = [
    cutOff(0, { revision: 85, lastEntry: { index: 100, term: 2 } }),
    cutOff(1, { revision: 90, lastEntry: { index: 95, term } }),
  ];
  expectPromotion(failingOver(pods, { claims: claims(2) }), volumes);
});

test("a failover keeps the volume of a member with the CORRUPT alarm, even if that is behind", () => {
  const pods = [cutOff(0), cutOff(1, { memberId: "1", errors: ["memberID:1 alarm:CORRUPT"] })];
  expectPromotion(failingOver(pods, { claims: claims(2) }), { compared: [] });
});

test.each([
  ["has the standby's data", {}, copyPod(1), "DeleteClaim"],
  ["belongs to another cluster", { isOwned: false }, copyPod(1), "EndReplacement"],
  ["is already being deleted", { terminating: true }, copyPod(1), "EndReplacement"],
  ["is empty", {}, waiting(1, "Empty"), "EndReplacement"],
])("a failover deletes only the standby's own leftover data: the other claim %s", (_, marks, other, kind) => {
  const observation = observed(1, { pods: [pod(0), other], claims: claims(2, { 1: marks }) });
  expect(
    plan({
      ...observation,
      partner: partner("Primary"),
      ...promoting({ compared: [1] }),
    }).step.kind,
  ).toBe(kind);
});
