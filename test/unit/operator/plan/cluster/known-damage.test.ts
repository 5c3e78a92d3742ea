import { describe, expect, test } from "vitest";
import { nodeProblem } from "#/operator/plan/cluster/node-problem.ts";
import { mountFailureMessage } from "#/operator/plan/cluster/volume-problem.ts";
import type { Observation, Pod } from "#/operator/plan/cluster/observation.ts";
import { plan } from "#/operator/plan/plan.ts";
import type { RunningMember } from "#/operator/types/cluster/running-member.ts";
import { timestamp } from "#/operator/types/condition.ts";
import { claim, learnerAt, observed, pod, running, unreachable, voter, waiting } from "../observed.ts";

const damage = [{ file: "1.val", reason: "corrupt" }];

/**
 * Returns a cluster with one member for each letter: `d` is damaged, `i` is intact, and `-` does not respond. The
 * capital letter leads.
 */
function cluster(
  members: string,
  overrides: Parameters<typeof observed>[1] = {},
  { process, ...podFields }: Partial<Omit<Pod, "process">> & { process?: Partial<RunningMember> } = {},
): Observation {
  const pods = Array.from(members, (letter, ordinal) => {
    if (letter === "-") return unreachable(ordinal);
    const faults = { isLeader: /[DI]/.test(letter), damage: /d/i.test(letter) ? damage : [] };
    return pod(ordinal, { ...podFields, process: running(ordinal, { ...faults, ...process }) });
  });
  return observed(members.length, { pods, ...overrides });
}

const withPod = (observation: Observation, other: Pod): Observation => ({
  ...observation,
  pods: [...observation.pods.filter(({ ordinal }) => ordinal !== other.ordinal), other],
});

/** Describes the planned step by its kind and its pod, or a wait by its reason. */
function next(observation: Observation): string {
  const { step, reason } = plan(observation);
  if (step.kind === "Wait" || step.kind === "None") return reason;
  return `${step.kind} ${step.to?.ordinal ?? step.ordinal ?? step.name ?? step.replicas}`;
}

describe("leadership", () => {
  test.each([
    ["Ddi", "MoveLeader 2"],
    ["Dii", "MoveLeader 1"],
    ["Ddd", "AsWanted"],
    ["Dd-", "MemberUnhealthy"],
    ["Idd", "AsWanted"],
  ])("in the cluster %s, the next step is %s", (members, expected) => {
    expect(next(cluster(members))).toBe(expected);
  });

  test("a damaged leader hands over before a learner joins, and the operation stays as it is", () => {
    const operation = { type: "ScaleUp", phase: "AddLearner", target: "x-3", startedMs: 0, attempt: 1 } as const;
    const joining = cluster("Ddi", {
      cluster: { desired: 4 },
      statefulSet: { replicas: 4, templateObserved: true },
      members: [voter(0), voter(1), voter(2), learnerAt(3)],
      recorded: { clusterId: "c1", operation },
    });
    expect(plan(withPod(joining, waiting(3, "Empty")))).toMatchObject({ step: { kind: "MoveLeader" }, operation });
  });
});

describe("a rolling update", () => {
  test.each([
    ["Idi", [0, 1, 2], "DeletePod x-2"],
    ["Idi", [0, 1], "MoveLeader 2"],
    ["Idi", [1], "RolloutBlocked"],
    ["Idd", [0], "RolloutBlocked"],
    ["Idd", [0, 1, 2], "RolloutBlocked"],
    ["D", [0], "RolloutBlocked"],
  ])("of the cluster %s with the outdated pods %j continues with %s", (members, outdated, expected) => {
    const { pods, ...rest } = cluster(members);
    const marked = pods.map((each) => ({ ...each, upToDate: !outdated.includes(each.ordinal) }));
    expect(next({ ...rest, pods: marked })).toBe(expected);
  });

  test("does not restart a damaged member that runs but is unhealthy", () => {
    const unhealthy = pod(2, { upToDate: false, process: running(2, { damage, healthy: false }) });
    expect(next(withPod(cluster("Iii"), unhealthy))).toBe("RolloutInProgress");
  });

  test.each([
    ["Id-", false],
    ["Dd-", true],
  ])("in the cluster %s, spares a silent pod whose claim is being deleted: %s", (members, isSpared) => {
    const claims = [claim(0), claim(1), claim(2, { terminating: true })];
    const outdated = withPod(cluster(members, { claims }), { ...unreachable(2), upToDate: false });
    expect(next(outdated) !== "DeletePod x-2").toBe(isSpared);
  });

  test("names the damage that keeps it from restarting a pod whose claim is being deleted", () => {
    const claims = [claim(0), claim(1), claim(2, { terminating: true })];
    const { message } = plan(withPod(cluster("Idi", { claims }), pod(2, { upToDate: false })));
    expect(message).toContain("cannot replace, because x-1 has damaged data: replace that member first");
  });

  test("does not restart a damaged member for the operator's login", () => {
    const process = { kind: "LoginRequired", memberId: "m0", clusterId: "c1", healthy: true, damage } as const;
    const pods = [pod(0, { process, ready: true, upToDate: false })];
    const tls = { mode: "Optional", newPodsUseTls: true } as const;
    expect(next(observed(1, { pods, members: undefined, cluster: { tls } }))).toBe("RolloutBlocked");
  });
});

test.each([
  ["dI", 1, "MembershipBlocked"],
  ["dIi", 1, "MembershipBlocked"],
  ["Ddd", 1, "MembershipBlocked"],
  ["Idi", 1, "RemoveMember 1"],
  ["Iid", 1, "RemoveMember 2"],
  ["dIii-", 3, "RemoveMember 4"],
  ["Dd-", 2, "MembershipBlocked"],
  ["Iid", 0, "ScaleStatefulSet 0"],
  ["Idd", 0, "MembershipBlocked"],
  ["D", 0, "MembershipBlocked"],
])("scaling the cluster %s down to %i begins with %s", (members, desired, expected) => {
  expect(next(cluster(members, { cluster: { desired } }))).toBe(expected);
});

test.each([
  ["Iid", 1, "RenewalBlocked"],
  ["Iid", 2, "RenewingVolume"],
  ["Idd", 2, "RenewingVolume"],
  ["Ddd", 2, "RenewalBlocked"],
  ["-Dd", 2, "RenewalBlocked"],
])("in the cluster %s, the renewal of the volume %i is reported as %s", (members, renewed, expected) => {
  const claims = [0, 1, 2].map((ordinal) => claim(ordinal, ordinal === renewed ? { renewalCause: "requested" } : {}));
  expect(next(cluster(members, { claims }))).toBe(expected);
});

describe("a new member", () => {
  const growing = { cluster: { desired: 3 }, statefulSet: { replicas: 3, templateObserved: true } };

  test.each([
    ["Id", "AddLearner 2"],
    ["Dd", "MembershipBlocked"],
  ])("is added to the cluster %s only if an intact voter can send it a snapshot", (members, expected) => {
    expect(next(withPod(cluster(members, growing), waiting(2, "Empty")))).toBe(expected);
  });

  test.each([
    ["Id-", "StartReplace 2"],
    ["Dd-", "MembershipBlocked"],
  ])("replaces a lost disk in the cluster %s only if an intact voter can send it a snapshot", (members, expected) => {
    expect(next(withPod(cluster(members), waiting(2, "Empty")))).toBe(expected);
  });

  test.each([
    ["Ii", "RemoveMember 2"],
    ["Dd", "Promote 2"],
  ])("that finds damage beside the voters %s gets the step %s", (members, expected) => {
    const joining = cluster(members, { ...growing, members: [voter(0), voter(1), learnerAt(2)] });
    expect(next(withPod(joining, pod(2, { process: running(2, { damage, isLearner: true }) })))).toBe(expected);
  });
});

test.each([
  ["Id-", "DeleteClaim 2"],
  ["Dd-", "MemberUnhealthy"],
])("in the cluster %s, the volume of a Node that is gone leads to %s", (members, expected) => {
  const row = { name: "x-2", phase: "Unreachable", healthy: false, goneNode: { name: "n", since: timestamp(0) } };
  const observation = cluster(members, {
    cluster: { nodeGoneForMs: 1 },
    recorded: { clusterId: "c1", members: [row] },
    claims: [claim(0), claim(1), claim(2, { node: { name: "n", state: "Gone" } })],
  });
  expect(next(observation)).toBe(expected);
});

describe("a defragmentation", () => {
  const space = { isDefragmenting: false, hasDefragmentationFailed: false };
  const process = { dbSize: 90, dbSizeInUse: 10, dbSizeQuota: 100, space };

  test.each([
    ["Idi", "Defragment 2"],
    ["Idd", "Defragment 0"],
    ["D", "AsWanted"],
  ])("that frees space in the cluster %s leaves out the damaged members", (members, expected) => {
    expect(next(cluster(members, { cluster: { defragment: "Automatic" } }, { process }))).toBe(expected);
  });

  test("that ends a NOSPACE alarm includes a damaged member, which skips its damaged files", () => {
    const alarmed = { process: { ...process, dbSize: 100, errors: ["NOSPACE"] } };
    expect(next(cluster("D", { cluster: { defragment: "Automatic" } }, alarmed))).toBe("Defragment 0");
  });

  test.each([
    ["Iii", "Defragment 0"],
    ["dIi", "RolloutBlocked"],
  ])("for a lower quota in the cluster %s begins with %s", (members, expected) => {
    const statefulSet = { replicas: 3, templateObserved: true, desiredLimits: { quotaBytes: 50 } };
    expect(next(cluster(members, { statefulSet }, { process }))).toBe(expected);
  });
});

const claimsOnNode = (state) => [claim(0), claim(1), claim(2, { node: { name: "n", state } })];

test.each([
  ["Id-", true],
  ["Dd-", false],
])("in the cluster %s, the status advises deleting a volume that is out of reach: %s", (members, isAdvised) => {
  const unmounted = { ...unreachable(2), mountFailure: { isOfData: true, report: "no such path" } };
  const messages = [
    nodeProblem(cluster(members, { claims: claimsOnNode("Gone") }), 2)?.message,
    mountFailureMessage(cluster(members, { claims: claimsOnNode("Ready") }), unmounted),
  ];
  const advice = isAdvised ? "kubectl delete pvc/data-x-2" : "bring its disk back";
  expect(messages).toEqual([expect.stringContaining(advice), expect.stringContaining(advice)]);
});

test.each([
  ["wal/0000000000000000-0000000000000000.wal", "AddLearner 1"],
  ["1.val", "MembershipBlocked"],
])("a single member with damage in %s grows with the step %s", (file, expected) => {
  const growing = { cluster: { desired: 2 }, statefulSet: { replicas: 2, templateObserved: true } };
  const single = cluster("D", growing, { process: { damage: [{ file, reason: "corrupt" }] } });
  expect(next(withPod(single, waiting(1, "Empty")))).toBe(expected);
});

test.each([
  ["Idd", "Running", "TakingOver"],
  ["Ddd", "Running", "TakeOverBlocked"],
  ["Idd", "Silent", "TakingOver"],
  ["Ddd", "Silent", "TakeOverBlocked"],
])("a takeover by the cluster %s, beside an etcd that is %s, finishes with %s", (members, kind, expected) => {
  const source = { kind, healthy: true, errors: [], message: "does not respond" };
  const etcd = { ...voter(9), ordinal: undefined, name: "etcd-0", source };
  const takeOver = { goal: "Finish", hasBegun: true };
  expect(next(cluster(members, { takeOver, members: [voter(0), voter(1), voter(2), etcd] }))).toBe(expected);
});
