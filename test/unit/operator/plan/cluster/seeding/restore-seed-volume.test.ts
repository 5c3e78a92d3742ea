import { describe, expect, test } from "vitest";
import type { JobOutcome } from "#/operator/plan/backup/job-outcome.ts";
import type { Observation } from "#/operator/plan/cluster/observation.ts";
import { plan } from "#/operator/plan/plan.ts";
import type { JobResult } from "#/operator/types/jobs/job-result.ts";
import {
  permitted,
  claim,
  NOW_MS,
  observed,
  pod,
  unreachable,
  waiting,
  replacing,
} from "#/test/unit/operator/plan/observed.ts";

/**
 * Returns a new three-member cluster that bootstraps from a backup and has no pods or claims yet. A Job restores the
 * backup into the volume of the seed, which is the cluster's first member.
 */
function restoring(job: JobOutcome, overrides: Partial<Observation> = {}): Observation {
  return observed(0, {
    cluster: { desired: 3 },
    recorded: {},
    statefulSet: undefined,
    members: undefined,
    seedRestore: { store: "s", hasStore: true, job },
    ...overrides,
  });
}

const describeStep = (observation: Observation): string => {
  const { step, reason } = plan(observation);
  return step.kind === "Wait"
    ? `Wait ${reason}`
    : step.kind === "ScaleStatefulSet"
      ? `Scale ${String(step.replicas)}`
      : step.kind;
};
const missingJob = { kind: "Missing" } as const;
const restoreResult = {
  ok: true,
  command: "restore-fetch",
  outcome: "Restored",
  revision: 900,
} as unknown as JobResult;
const finishedJob = { kind: "Succeeded", result: restoreResult } as const;
const failedJob = (reason: string, agoMs: number): JobOutcome => {
  return { kind: "Failed", endedMs: NOW_MS - agoMs, isTerminal: true, reason, message: "why" };
};
const emptyClaims = [claim(0)];
const restoredClaims = [claim(0, { isRestored: true })];
const withStatefulSet = { statefulSet: { replicas: 3, templateObserved: true } };

describe("a cluster that bootstraps from a backup", () => {
  test.each<readonly [what: string, observation: Observation, expected: string]>([
    ["creates the seed's claim", restoring(missingJob), "CreateSeedClaim"],
    ["creates the Job that fills the claim", restoring(missingJob, { claims: emptyClaims }), "CreateRestoreJob"],
    ["waits for the Job", restoring({ kind: "Running" }, { claims: emptyClaims }), "Wait RestoringVolume"],
    ["records that the volume is filled", restoring(finishedJob, { claims: emptyClaims }), "MarkFilled"],
    [
      "deletes the finished Job, which would keep the claim in use",
      restoring(finishedJob, { claims: restoredClaims }),
      "DeleteRestoreJob",
    ],
    [
      "deletes a Job that keeps a deleted claim in use",
      restoring({ kind: "Running" }, { claims: [claim(0, { terminating: true })] }),
      "DeleteRestoreJob",
    ],
    [
      "waits until the Job is gone",
      restoring({ kind: "Terminating" }, { claims: restoredClaims }),
      "Wait RestoringVolume",
    ],
    ["creates its pods only after the Job is gone", restoring(missingJob, { claims: restoredClaims }), "Scale 3"],
    [
      "reruns a Job whose result is lost",
      restoring({ kind: "Succeeded", result: undefined }, { claims: emptyClaims }),
      "DeleteRestoreJob",
    ],
    [
      "does not apply a Job's result to a new claim if the original claim is gone",
      restoring(finishedJob),
      "DeleteRestoreJob",
    ],
    [
      "waits for a missing store",
      restoring(missingJob, { seedRestore: { store: "s", hasStore: false, job: missingJob } }),
      "Wait RestoreFailed",
    ],
    [
      "retries a minute after a transient failure",
      restoring(failedJob("StoreUnreachable", 60_000), { claims: emptyClaims }),
      "DeleteRestoreJob",
    ],
    [
      "does not retry a transient failure within a minute",
      restoring(failedJob("StoreUnreachable", 59_000), { claims: emptyClaims }),
      "Wait RestoreFailed",
    ],
    [
      "waits longer after a failure that a person must fix",
      restoring(failedJob("StoreRefused", 60_000), { claims: emptyClaims }),
      "Wait RestoreFailed",
    ],
    [
      "retries five minutes after a failure that a person must fix",
      restoring(failedJob("StoreRefused", 300_000), { claims: emptyClaims }),
      "DeleteRestoreJob",
    ],
    [
      "does not touch the claim of an earlier cluster",
      restoring(missingJob, { claims: [claim(0, { isOwned: false })] }),
      "Wait ForeignVolume",
    ],
    [
      "stops pods that an earlier release created before the volume was filled",
      restoring(missingJob, { ...withStatefulSet, claims: emptyClaims, pods: [unreachable(0), unreachable(1)] }),
      "Scale 0",
    ],
    [
      "waits until the stopped pods are gone",
      restoring(missingJob, {
        statefulSet: { replicas: 0, templateObserved: true },
        claims: emptyClaims,
        pods: [unreachable(1)],
      }),
      "Wait RestoringVolume",
    ],
    [
      "does not stop a seed that already has permission to start",
      restoring(missingJob, {
        ...withStatefulSet,
        claims: emptyClaims,
        pods: [waiting(0, "Granted"), unreachable(1), unreachable(2)],
      }),
      "GrantSeed",
    ],
    [
      "stops the pods to restore the backup again if the restored volume was replaced by an empty one",
      restoring(missingJob, {
        ...withStatefulSet,
        claims: emptyClaims,
        ...permitted({ podUid: "p9", started: false }),
        pods: [waiting(0, "Empty")],
      }),
      "Scale 0",
    ],
    [
      "does not bootstrap again if the volume is lost after the seed has started",
      restoring(missingJob, {
        ...withStatefulSet,
        claims: emptyClaims,
        ...permitted({ podUid: "p9", started: true }),
        pods: [waiting(0, "Empty")],
      }),
      "Wait BootstrapInterrupted",
    ],
  ])("the operator %s", (_name, observation, expected) => {
    expect(describeStep(observation)).toBe(expected);
  });

  test("records the restored revision on the claim", () => {
    expect(plan(restoring(finishedJob, { claims: emptyClaims })).step).toEqual({
      kind: "MarkFilled",
      claimUid: "c0",
      revision: 900,
    });
  });

  test("reports why the restore failed", () => {
    expect(plan(restoring(failedJob("StoreRefused", 0), { claims: emptyClaims })).message).toContain("why");
  });
});

const stepWith = (seed, isRestored, overrides) => {
  const claims = [claim(0, { isRestored, terminating: true })];
  return plan(restoring(missingJob, { ...withStatefulSet, claims, pods: [seed], ...overrides })).step;
};

describe("a seed whose claim is being deleted", () => {
  const PERMITTED = permitted({ podUid: "p0", started: false });
  const IN_PLACE = replacing();
  const silent = unreachable(0, { unresponsiveSinceMs: NOW_MS });
  const starting = pod(0, { process: { kind: "Starting" } });

  test.each([
    ["fell silent after its permit", silent, true, PERMITTED],
    ["is starting", starting, false, {}],
    ["is starting on the data of an in-place restore", starting, true, IN_PLACE],
  ])("may hold the cluster, and is left running, if it %s", (_, seed, isRestored, overrides) => {
    expect(stepWith(seed, isRestored, overrides).kind).toMatch(/Wait|LatchSeedStarted/);
  });

  test.each([
    ["is silent, but has had no permit", silent, true, {}],
    ["is silent on a volume without the backup", silent, false, PERMITTED],
    ["is silent, but belongs to the former data", { ...silent, isForFormerData: true }, true, PERMITTED],
    ["has no running container", unreachable(0), true, PERMITTED],
    ["is starting on the former data", starting, false, IN_PLACE],
  ])("is stopped for another restore if it %s", (_, seed, isRestored, overrides) => {
    expect(stepWith(seed, isRestored, overrides)).toEqual({ kind: "ScaleStatefulSet", replicas: 0 });
  });
});

test("a Job on a dead node costs a new cluster its volume, but never the former data of an in-place restore", () => {
  const observation = restoring({ kind: "Running", strandedOn: "n" }, { claims: emptyClaims });
  expect(plan(observation).step).toEqual({ kind: "DeleteClaim", ordinal: 0, uid: "c0" });
  expect(plan({ ...observation, ...replacing() })).toMatchObject({
    step: { kind: "Wait" },
    reason: "RestoreBlocked",
    message: expect.stringContaining("kubectl taint node n "),
  });
});

const stopping = (seed) => restoring(missingJob, { pods: [seed] });
const withJob = (job, marks = {}) => restoring(job, { claims: [claim(0, marks)] });

test.each([
  ["a deleted claim", withJob(missingJob, { terminating: true }), /data-x-0 to be deleted/],
  ["a Job that Kubernetes still retries", withJob({ ...failedJob("StoreRefused", 1e6), isTerminal: false }), /why/],
  ["a deleted Job", withJob({ kind: "Terminating" }), /Job \S+ to be deleted/],
  ["a Job without a problem", withJob({ kind: "Running" }), /is running$/],
  ["a Job with one", withJob({ kind: "Running", problem: { message: "no image" } }), /is running; no image$/],
  ["a pod that is stopping", stopping({ ...waiting(1, "Empty"), terminating: true }), /x-1 to stop$/],
  ["a silent pod", stopping(unreachable(1)), /x-1 to stop$/],
  ["a silent, deleted pod", stopping(unreachable(1, { terminating: true, node: { name: "n" } })), /x-1 \(n\) is down/],
  [
    "disk space",
    { ...withJob(missingJob), seedRestore: { hasStore: true, job: missingJob, problem: "raise the limit" } },
    /raise the limit$/,
  ],
])("a restore says that it waits for %s", (_, observation, message) => {
  expect(plan(observation)).toMatchObject({
    step: { kind: "Wait" },
    message: expect.stringMatching(message),
  });
});

test.each([
  ["an earlier Job has restored it", { outcome: "AlreadyRestored" }, { kind: "MarkFilled", claimUid: "c0" }],
  ["the result is of another command", { command: "backup-upload" }, { kind: "DeleteRestoreJob" }],
  ["the result is a failure", { ok: false }, { kind: "DeleteRestoreJob" }],
])("only a restore's own success marks the volume: %s", (_, fields, step) => {
  expect(plan(withJob({ kind: "Succeeded", result: { ...restoreResult, ...fields } })).step).toStrictEqual(step);
});

test("an earlier cluster's claim does not block the restore once it is being deleted", () => {
  const claims = [claim(1, { isOwned: false, terminating: true })];
  expect(describeStep(restoring(missingJob, { claims }))).toBe("CreateSeedClaim");
});
