import { expect, test } from "vitest";
import { adopt as planAdoption, adoptObjects, finishAdoption } from "#/operator/plan/cluster/lifecycle/adopt.ts";
import type { Claim, Observation, Pod } from "#/operator/plan/cluster/observation.ts";
import { modeOf } from "#/operator/plan/cluster/mode.ts";
import { plan } from "#/operator/plan/plan.ts";
import { PlanRunner } from "#/test/simulation/operator/plan-runner.ts";
import { adoptionWorld, slotAt } from "#/test/simulation/operator/world.ts";
import { permitted, NOW_MS, claim, observed, pod, unreachable, waiting } from "#/test/unit/operator/plan/observed.ts";

const retainedClaim = (ordinal: number): Claim => claim(ordinal, { isOwned: false, formerUid: "former" });

/** Returns a pod whose volume holds data of `clusterId` and was retained from the EtcdCluster with `clusterUid`. */
function podOnRetainedVolume(ordinal: number, clusterId = "c1", clusterUid = "former"): Pod {
  const former = { clusterUid, clusterId };
  return pod(ordinal, { process: { kind: "Waiting", volume: "Foreign", memberId: `m${ordinal}`, former } });
}

/**
 * Returns an observation of a new EtcdCluster that has no cluster ID yet. It adopts, or takes over, the claims that
 * were retained when a former EtcdCluster was deleted.
 */
function adoptingCluster(overrides: Parameters<typeof observed>[1] = {}): Observation {
  return observed(3, {
    recorded: {},
    statefulSet: { replicas: 3, templateObserved: true },
    members: undefined,
    ...overrides,
    cluster: { adopt: "former", ...overrides.cluster },
  });
}

test("adopts all retained members, records the cluster ID once a majority serves, and does not bootstrap", () => {
  expect(new PlanRunner(adoptionWorld(3)).runUntilSettled()).toEqual([
    "ScaleStatefulSet 3",
    "GrantAdopt x-0",
    "TakeClaim 0",
    "GrantAdopt x-1",
    "TakeClaim 1",
    "LatchCluster",
    "GrantAdopt x-2",
    "TakeClaim 2",
    "None AsWanted",
  ]);
});

test("replaces a retained member that has lost its disk", () => {
  const runner = new PlanRunner(adoptionWorld(3)).change((world) => {
    slotAt(world, 0).claim = undefined;
  });
  expect(runner.runUntilSettled()).toEqual([
    "ScaleStatefulSet 3",
    "GrantAdopt x-1",
    "TakeClaim 1",
    "GrantAdopt x-2",
    "TakeClaim 2",
    "LatchCluster",
    "StartReplace 0",
    "GrantJoin x-0",
    "FinishReplace 0",
    "None AsWanted",
  ]);
});

test("without spec.bootstrap.adopt, does not bootstrap next to retained claims, and explains how to adopt them", () => {
  const { adopt: _, ...cluster } = adoptingCluster().cluster;
  const { step, reason, message } = plan({
    ...adoptingCluster({ pods: [], claims: [retainedClaim(0), retainedClaim(2)] }),
    cluster,
  });
  expect([step.kind, reason]).toEqual(["Wait", "ForeignVolume"]);
  expect(message).toBe(
    "data-x-0, data-x-2: retained from an earlier EtcdCluster x, and left unchanged. To reuse the data, set " +
      "spec.bootstrap.adopt to former; to start empty, delete the PVCs",
  );
});

test("reports a request to adopt claims that do not exist", () => {
  const { reason, message } = plan(adoptingCluster({ pods: [], claims: [] }));
  expect([reason, message]).toEqual(["AdoptionBlocked", expect.stringContaining("no PVC of the EtcdCluster former")]);
});

test("waits for a person to choose if the volumes hold data from two clusters", () => {
  const { step, message } = plan(
    adoptingCluster({
      pods: [podOnRetainedVolume(0, "c2", "former.r1"), podOnRetainedVolume(1), podOnRetainedVolume(2)],
    }),
  );
  expect(step.kind).toBe("Wait");
  expect(message).toContain("x-0 has data from cluster c2, x-1 has data from cluster c1");
});

test("waits a minute for the other pods to respond before it adopts the first member", () => {
  const pods = [podOnRetainedVolume(0), podOnRetainedVolume(1), unreachable(2)];
  expect(plan(adoptingCluster({ pods }))).toMatchObject({ step: { kind: "Wait" }, reason: "Adopting" });
  const operation = {
    type: "Bootstrap",
    phase: "Wait",
    target: "x-0",
    startedMs: NOW_MS - 60_000,
    attempt: 1,
  } as const;
  expect(plan(adoptingCluster({ pods, recorded: { operation } })).step).toEqual({
    kind: "GrantAdopt",
    pod: "x-0",
    podUid: "p0",
    memberId: "m0",
    clusterId: "c1",
    formerUid: "former",
  });
});

test("adopts a late member of the same cluster without disturbing the operation in progress", () => {
  const operation = { type: "Rollout", phase: "DeletePod", target: "x-1", startedMs: NOW_MS, attempt: 1 } as const;
  const withLateMember = (clusterId: string): Observation =>
    observed(3, {
      cluster: { adopt: "former" },
      recorded: { clusterId: "c1", operation },
      pods: [pod(0), pod(1), podOnRetainedVolume(2, clusterId)],
    });
  expect(plan(withLateMember("c1"))).toMatchObject({ step: { kind: "GrantAdopt", pod: "x-2" }, operation });
  expect(plan(withLateMember("c2")).step.kind).toBe("Wait");
});

test("blocks the adoption if a majority of the former members is missing", () => {
  const starting = pod(0, { process: { kind: "Starting", memberId: "m0" } });
  const { reason, message } = plan(adoptingCluster({ pods: [starting, waiting(1, "Lost"), waiting(2, "Empty")] }));
  expect(reason).toBe("AdoptionBlocked");
  expect(message).toContain("x-1 is waiting with a volume that has lost its data; x-2 is waiting with an empty volume");
});

test("does not delete retained claims that were never adopted", () => {
  const running = observed(1, {
    cluster: { adopt: "former" },
    claims: [claim(0), retainedClaim(1), retainedClaim(2)],
  });
  expect(plan(running).step.kind).toBe("None");
});

test("a withdrawn adoption waits if the cluster ID is not recorded yet, and otherwise adopts the remaining members", () => {
  const runner = new PlanRunner(adoptionWorld(3));
  runner.runThrough("GrantAdopt x-0");
  runner.change((world) => {
    world.isAdopting = false;
  });
  expect(runner.runUntilSettled().at(-1)).toBe("Wait ForeignVolume");
  const { adopt: _, ...cluster } = adoptingCluster().cluster;
  const withLateMembers = {
    ...adoptingCluster({
      recorded: { clusterId: "c1" },
      pods: [pod(0), podOnRetainedVolume(1), podOnRetainedVolume(2)],
    }),
    cluster,
  };
  expect(plan(withLateMembers).step).toMatchObject({ kind: "GrantAdopt", pod: "x-1" });
});

test("does not bootstrap a smaller cluster next to retained claims, even if the first claim is gone", () => {
  const { adopt: _, ...cluster } = adoptingCluster({ cluster: { desired: 1 } }).cluster;
  const observation = { ...adoptingCluster({ pods: [], claims: [retainedClaim(1), retainedClaim(2)] }), cluster };
  expect(plan(observation).reason).toBe("ForeignVolume");
  const seedRestore = { store: "s", hasStore: true, job: { kind: "Missing" } } as const;
  expect(plan({ ...observation, seedRestore, cluster: { ...cluster, restore: true } }).reason).toBe("ForeignVolume");
});

test("does not record the cluster ID from a pod of the former cluster that is still terminating", () => {
  const pods = [pod(2, { isForFormerData: true, terminating: true })];
  const { adopt: _, ...cluster } = adoptingCluster().cluster;
  const { step } = plan({ ...adoptingCluster({ pods, claims: [] }), cluster });
  expect(step.kind).not.toBe("LatchCluster");
});

test("waits for starting members until ten minutes after their last progress", () => {
  const lastProgressMs = NOW_MS + 3_600_000;
  const pods = [0, 1, 2].map((i) => pod(i, { process: { kind: "Starting", memberId: `m${i}` }, lastProgressMs }));
  const first = adoptingCluster({ pods });
  const recorded = { ...first.recorded, operation: plan(first).operation };
  const reasons = [599_999, 600_000].map((ms) => plan({ ...first, recorded, nowMs: lastProgressMs + ms }).reason);
  expect(reasons).toEqual(["Adopting", "AdoptionBlocked"]);
});

test.each([
  ["the claims' former owner", "former", {}, "TakeObjects"],
  ["an owner whose claims are already relabeled", "former", { isOwned: true, formerUid: undefined }, "TakeObjects"],
  ["another owner", "other", {}, "Wait"],
  ["no owner", undefined, {}, "Wait"],
])("takes the objects that were left behind only with their volumes: the spec names %s", (_, adopt, marks, kind) => {
  const claims = [claim(0, { isOwned: false, formerUid: "earlier" }), { ...retainedClaim(1), ...marks }];
  const observation = adoptingCluster({ cluster: { adopt }, claims, orphanedObjects: ["StatefulSet x"] });
  expect(plan(observation).step.kind).toBe(kind);
});

const RETAINED = [0, 1, 2].map(retainedClaim);
const AFTER_A_MINUTE = {
  operation: { type: "Bootstrap", phase: "Wait", target: "x-0", startedMs: NOW_MS - 60_000, attempt: 1 },
};

test.each([
  ["runs", pod(2), "TakeClaim"],
  ["is about to start", waiting(2, "Owned"), "TakeClaim"],
  ["still runs for the former EtcdCluster", pod(2, { isForFormerData: true }), undefined],
  ["does not respond", unreachable(2), undefined],
  ["has not accepted the volume", waiting(2, "Foreign"), undefined],
])("relabels a retained claim only once its member has resumed: the member %s", (_, last, kind) => {
  const claims = [claim(0), claim(1), retainedClaim(2)];
  const observation = observed(3, { cluster: { adopt: "former" }, pods: [pod(0), pod(1), last], claims });
  expect(finishAdoption(observation)?.step.kind).toBe(kind);
});

test("an outage after the adoption is a lost quorum, even if the spec still asks to adopt", () => {
  const pods = [0, 1, 2].map((ordinal) => unreachable(ordinal));
  expect(plan(adoptingCluster({ pods, recorded: { clusterId: "c1" } })).reason).toBe("QuorumLost");
});

test("a pod that still runs for the former EtcdCluster does not end the adoption", () => {
  const statefulSet = { replicas: 1, templateObserved: true };
  const observation = adoptingCluster({ pods: [pod(0, { isForFormerData: true })], claims: RETAINED, statefulSet });
  expect(planAdoption(observation)?.step).toEqual({ kind: "ScaleStatefulSet", replicas: 3 });
});

test.each([
  ["hold up a new cluster", {}, "Adopting"],
  ["do not hold up a cluster that has run", { recorded: { clusterId: "c1" } }, "Member"],
  ["do not hold up a bootstrap that has begun", permitted({ started: true }), "Seeding"],
  ["do not hold up a restore that has begun", { seedRestore: { job: { kind: "Running" } } }, "Seeding"],
  ["hold up nothing once they are being deleted", { claims: [{ ...retainedClaim(1), terminating: true }] }, "Seeding"],
])("retained claims that the spec does not adopt %s", (_, overrides, mode) => {
  const observation = adoptingCluster({ cluster: { adopt: undefined }, pods: [], claims: RETAINED, ...overrides });
  expect(modeOf(observation).kind).toBe(mode);
});

test.each([
  ["hold up a new cluster beside another owner's claims", {}, "AdoptionBlocked"],
  ["do not hold up a cluster that has run", { recorded: { clusterId: "c1" } }, undefined],
  ["do not hold up a cluster without retained claims", { claims: [] }, undefined],
])("objects that were left behind %s", (_, overrides, reason) => {
  const leftBehind = { cluster: { adopt: "other" }, claims: RETAINED, orphanedObjects: ["Service x"] };
  expect(adoptObjects(adoptingCluster({ ...leftBehind, ...overrides }))?.reason).toBe(reason);
});

test.each([
  ["the spec asks to adopt it", "former", {}, true],
  ["its pod is being deleted", "former", { terminating: true }, false],
  ["the spec does not ask for it, even if the claim has this cluster's label", undefined, {}, false],
])("whether a former member may resume if %s", (_, adopt, overrides, isPermitted) => {
  const pods = [{ ...podOnRetainedVolume(0), ...overrides }];
  const decision = plan(adoptingCluster({ cluster: { adopt }, pods, claims: [claim(0)] }));
  expect(decision?.step.kind === "GrantAdopt").toBe(isPermitted);
});

test("another cluster's data does not block the adoption if its claim has another owner", () => {
  const pods = [podOnRetainedVolume(0, "c2", "other"), podOnRetainedVolume(1), podOnRetainedVolume(2)];
  const claims = RETAINED.with(0, claim(0, { isOwned: false, formerUid: "other" }));
  expect(plan(adoptingCluster({ pods, claims })).step).toMatchObject({ kind: "GrantAdopt", pod: "x-1" });
});

test("adopts no member at first while a retained volume has no pod", () => {
  const pods = [podOnRetainedVolume(0), podOnRetainedVolume(1)];
  expect(plan(adoptingCluster({ pods, claims: RETAINED })).step.kind).toBe("Wait");
});

test("does not give up on a quorum while members have yet to respond", () => {
  const pods = [pod(0, { process: { kind: "Starting", memberId: "m0" } }), unreachable(1), unreachable(2)];
  expect(plan(adoptingCluster({ pods, recorded: AFTER_A_MINUTE })).reason).toBe("Adopting");
});

test.each([
  ["has lost its data", waiting(0, "Lost"), "restore a backup"],
  ["names another owner", podOnRetainedVolume(0, "c2", "other"), "restore a backup"],
])("a blocked adoption advises a restore if a member %s", (_, first, advice) => {
  const claims = [claim(0, { isOwned: false, formerUid: "other" }), claim(1), claim(2)];
  const pods = [first, waiting(1, "Empty"), waiting(2, "Empty")];
  expect(plan(adoptingCluster({ pods, claims })).message).toContain(advice);
});

test.each([
  ["waits", podOnRetainedVolume(0), "DeletePod"],
  ["cannot pull its image", unreachable(0, { problem: "ImagePullBackOff" }), "DeletePod"],
  ["is silent, and may be serving its peers", unreachable(0), "Wait"],
  ["is starting again after a crash", pod(0, { process: { kind: "Starting" }, problem: "Error" }), "Wait"],
])("an adoption restarts an outdated pod only if it runs no member: the pod %s", (_, first, kind) => {
  const pods = [{ ...first, upToDate: false, sinceMs: NOW_MS - 3_600_000 }, unreachable(1), unreachable(2)];
  expect(planAdoption(adoptingCluster({ pods }))?.step.kind).toBe(kind);
});
