import { describe, expect, test } from "vitest";
import { JobError } from "#/operator/backup/job/job-error.ts";
import { failedResult } from "#/operator/backup/job/job-result.ts";
import { jobOutcome, type StoredJob } from "#/operator/controllers/backup/backup-job-outcome.ts";
import type { StoredPod } from "#/operator/controllers/cluster/cluster-objects.ts";
import type { JsonObject } from "#/test/support/fake-kube/json-object.ts";

const NOW = Date.parse("2026-11-01T12:00:00Z");
const ago = (seconds: number): string => new Date(NOW - seconds * 1000).toISOString();

function job(
  conditions: readonly JsonObject[] = [],
  metadataOverrides: JsonObject = {},
  status: JsonObject = {},
): StoredJob {
  return {
    apiVersion: "batch/v1",
    kind: "Job",
    metadata: { name: "b-upload", uid: "job", resourceVersion: "1", creationTimestamp: ago(60), ...metadataOverrides },
    spec: { activeDeadlineSeconds: 21_600 },
    status: {
      conditions: conditions.map((condition) => ({ status: "True", lastTransitionTime: ago(1), ...condition })),
      ...status,
    },
  } as unknown as StoredJob;
}

function pod(name: string, status: JsonObject, seconds = 60, owner = "job"): StoredPod {
  return {
    apiVersion: "v1",
    kind: "Pod",
    metadata: { name, uid: name, creationTimestamp: ago(seconds), ownerReferences: [{ kind: "Job", uid: owner }] },
    status,
  } as unknown as StoredPod;
}

const podStatus = (container: JsonObject, extraStatus: JsonObject = {}): JsonObject => ({
  ...extraStatus,
  containerStatuses: [{ name: "upload", state: container }],
});
const failedWith = (code: "StoreUnreachable" | "StoreRefused", text: string): JsonObject =>
  podStatus({
    terminated: { exitCode: 1, message: `a line of a log\n${JSON.stringify(failedResult(new JobError(code, text)))}` },
  });
/** Turns a pod's container status into that of the init container that downloads the snapshot for a restore. */
const asFetchContainer = ({ containerStatuses }: JsonObject): JsonObject => ({
  initContainerStatuses: (containerStatuses as readonly JsonObject[]).map((containerStatus) => ({
    ...containerStatus,
    name: "fetch",
  })),
});
const deleteSucceeded = podStatus({
  terminated: { exitCode: 0, message: '{"ok":true,"command":"backup-delete","key":"k"}' },
});
const failedCondition = { type: "Failed", reason: "BackoffLimitExceeded", message: "too often" };

/** Adds an injected sidecar to a pod's status. kubelet lists the sidecar first. */
const withSidecar = (status: JsonObject, proxy: JsonObject = { running: {} }): JsonObject => ({
  ...status,
  containerStatuses: [{ name: "istio-proxy", state: proxy }, ...(status["containerStatuses"] as readonly JsonObject[])],
});

describe("a Job whose pods have an injected sidecar", () => {
  const result = { ok: true, command: "backup-delete", key: "k" };
  const unreachable = failedWith("StoreUnreachable", "no answer");

  test("the Job succeeds when its own container succeeds, while the sidecar is still running", () => {
    const outcome = jobOutcome(job(), [pod("p", withSidecar(deleteSucceeded))], NOW);
    expect(outcome).toEqual({ kind: "Succeeded", result, isHeldBySidecar: true });
  });

  test("the Job counts as succeeded even if Kubernetes marks it as failed because of the sidecar", () => {
    const crashed = pod("p", withSidecar(deleteSucceeded, { terminated: { exitCode: 1 } }));
    expect(jobOutcome(job([failedCondition]), [crashed], NOW)).toEqual({ kind: "Succeeded", result });
  });

  test("the Job is running while its own container is running, regardless of the sidecar's state", () => {
    const runningPod = pod("p", withSidecar(podStatus({ running: {} }), { terminated: { exitCode: 2 } }));
    expect(jobOutcome(job(), [runningPod], NOW)).toEqual({ kind: "Running" });
  });

  test("the Job fails when its own container fails, because Kubernetes would never retry it", () => {
    expect(jobOutcome(job(), [pod("p", withSidecar(unreachable))], NOW)).toMatchObject({
      kind: "Failed",
      isTerminal: true,
      reason: "StoreUnreachable",
      message: "no answer (Kubernetes cannot retry the Job because the sidecar istio-proxy keeps its pod running)",
    });
  });

  test("the Job does not fail when its pod is evicted and the sidecar stops last", () => {
    const evicted = { ...withSidecar(unreachable), conditions: [{ type: "DisruptionTarget", status: "True" }] };
    expect(jobOutcome(job(), [pod("p", evicted)], NOW).kind).toBe("Running");
  });
});

test.each([
  ["failed quota: q: must specify limits.cpu for: upload; limits.memory for: upload", true],
  [
    "exceeded quota: q, requested: requests.memory=128Mi, used: requests.memory=1Gi, limited: requests.memory=1Gi",
    true,
  ],
  ["minimum cpu usage per Container is 100m, but request is 50m", true],
  ["exceeded quota: q, requested: pods=1, used: pods=3, limited: pods=3", false],
])(
  "the message for a rejected pod suggests spec.jobs.resources only if that field can help: %s",
  (refusal, canHelp) => {
    const outcome = jobOutcome(job(), [], NOW, `Error creating: pods "b-upload-x" is forbidden: ${refusal}`);
    expect(JSON.stringify(outcome).includes("Set spec.jobs.resources in the EtcdBackupStore")).toBe(canHelp);
  },
);

describe("jobOutcome", () => {
  test.each<readonly [what: string, job: StoredJob | undefined, pods: readonly StoredPod[], expected: object]>([
    ["returns Missing if the Job does not exist", undefined, [], { kind: "Missing" }],
    [
      "returns Terminating while the Job is being deleted",
      job([], { deletionTimestamp: ago(1) }),
      [],
      { kind: "Terminating" },
    ],
    ["returns Running while the Job has no pod yet", job(), [], { kind: "Running" }],
    [
      "returns Running while the Job's pod is starting",
      job(),
      [pod("p", podStatus({ waiting: { reason: "ContainerCreating" } }))],
      { kind: "Running" },
    ],
    [
      "reports a pod that cannot pull its image",
      job(),
      [pod("p", podStatus({ waiting: { reason: "ImagePullBackOff", message: "no such image" } }))],
      { kind: "Running", problem: { reason: "ImagePullBackOff", message: "the pod p cannot start: no such image" } },
    ],
    [
      "reports a pod that cannot be scheduled",
      job(),
      [
        pod("p", {
          conditions: [{ type: "PodScheduled", status: "False", reason: "Unschedulable", message: "0/3 nodes" }],
        }),
      ],
      { kind: "Running", problem: { reason: "Unschedulable", message: "the pod p cannot be scheduled: 0/3 nodes" } },
    ],
    [
      "returns Failed if no pod starts within 30 minutes",
      job([], { creationTimestamp: ago(1800) }),
      [
        pod(
          "p",
          podStatus({ waiting: { reason: "CreateContainerConfigError", message: 'secret "keys" not found' } }),
          1800,
        ),
      ],
      {
        kind: "Failed",
        endedMs: NOW,
        isTerminal: false,
        reason: "CreateContainerConfigError",
        message:
          'no pod of the Job b-upload started within 30 minutes: the pod p cannot start: secret "keys" not found',
      },
    ],
    [
      "returns Running if the Job's pod is running, even after two hours",
      job([], { creationTimestamp: ago(7200) }),
      [pod("p", podStatus({ running: {} }))],
      { kind: "Running" },
    ],
    [
      "returns Running during the retry after a transient failure",
      job(),
      [pod("q", podStatus({ running: {} }), 10), pod("p", failedWith("StoreUnreachable", "no answer"))],
      { kind: "Running", isRetrying: true, problem: { reason: "StoreUnreachable", message: "no answer" } },
    ],
    [
      "returns Failed after a permanent failure",
      job(),
      [pod("p", failedWith("StoreRefused", "wrong key"))],
      { kind: "Failed", endedMs: NOW, isTerminal: false, reason: "StoreRefused", message: "wrong key" },
    ],
    [
      "returns Failed without a retry if the image does not support the command",
      job(),
      [
        pod(
          "p",
          podStatus({
            terminated: {
              exitCode: 2,
              reason: "Error",
              message: "Error: unknown option '--new'\nRun it with --help.\n",
            },
          }),
        ),
      ],
      {
        kind: "Failed",
        endedMs: NOW,
        isTerminal: false,
        reason: "InvalidArguments",
        message: "the pod p terminated with Error (exit code 2): Error: unknown option '--new'",
      },
    ],
    [
      "returns Failed if the init container fails permanently, so that the main container cannot start",
      job(),
      [
        pod("p", {
          ...asFetchContainer(failedWith("StoreRefused", "wrong key")),
          ...podStatus({ waiting: { reason: "PodInitializing" } }),
        }),
      ],
      { kind: "Failed", endedMs: NOW, isTerminal: false, reason: "StoreRefused", message: "wrong key" },
    ],
    [
      "returns Running if the init container is running, even after two hours",
      job([], { creationTimestamp: ago(7200) }),
      [
        pod("p", {
          ...asFetchContainer(podStatus({ running: {} })),
          ...podStatus({ waiting: { reason: "PodInitializing" } }),
        }),
      ],
      { kind: "Running" },
    ],
    [
      "returns Failed if the init container succeeds and the main container fails",
      job(),
      [pod("p", { ...asFetchContainer(deleteSucceeded), ...failedWith("StoreRefused", "no room") })],
      { kind: "Failed", endedMs: NOW, isTerminal: false, reason: "StoreRefused", message: "no room" },
    ],
    [
      "reports the error of the last attempt",
      job([failedCondition], {}, { failed: 2 }),
      [pod("q", failedWith("StoreUnreachable", "second"), 10), pod("p", failedWith("StoreUnreachable", "first"))],
      {
        kind: "Failed",
        endedMs: NOW - 1000,
        isTerminal: true,
        reason: "StoreUnreachable",
        message: "second (tried 2 times)",
      },
    ],
    [
      "reports a pod that was OOM-killed",
      job([failedCondition]),
      [pod("p", podStatus({ terminated: { exitCode: 137, reason: "OOMKilled", message: "reading\nreading on\n" } }))],
      {
        kind: "Failed",
        endedMs: NOW - 1000,
        isTerminal: true,
        reason: "OOMKilled",
        message: "the pod p terminated with OOMKilled (exit code 137): reading on",
      },
    ],
    [
      "returns Running if the Job has just failed and its pod's termination message has not arrived yet",
      job([failedCondition]),
      [],
      { kind: "Running" },
    ],
    [
      "returns Failed if the Job failed and no termination message arrives",
      job([{ ...failedCondition, lastTransitionTime: ago(10) }]),
      [],
      {
        kind: "Failed",
        endedMs: NOW - 10_000,
        isTerminal: true,
        reason: "JobFailed",
        message: "the Job b-upload failed: too often",
      },
    ],
    [
      "returns Failed if the Job exceeded its deadline",
      job([{ type: "Failed", reason: "DeadlineExceeded" }]),
      [pod("p", failedWith("StoreUnreachable", "no answer"))],
      {
        kind: "Failed",
        endedMs: NOW - 1000,
        isTerminal: true,
        reason: "DeadlineExceeded",
        message: "the Job b-upload did not finish within 21600 seconds: no answer",
      },
    ],
    [
      "returns Succeeded with the result of the successful pod",
      job([{ type: "Complete" }]),
      [pod("q", deleteSucceeded, 10), pod("p", failedWith("StoreUnreachable", "first"))],
      { kind: "Succeeded", result: { ok: true, command: "backup-delete", key: "k" } },
    ],
    [
      "returns Running if the Job has just succeeded and its pod's termination message has not arrived yet",
      job([{ type: "Complete" }]),
      [],
      { kind: "Running" },
    ],
    [
      "returns Succeeded without a result if the termination message is lost",
      job([{ type: "Complete", lastTransitionTime: ago(10) }]),
      [],
      { kind: "Succeeded", result: undefined },
    ],
    [
      "ignores a pod of an earlier Job with the same name",
      job(),
      [pod("p", failedWith("StoreRefused", "wrong key"), 600, "earlier")],
      { kind: "Running" },
    ],
  ])("%s", (_label, storedJob, pods, expected) => {
    expect(jobOutcome(storedJob, pods, NOW)).toEqual(expected);
  });
});

describe("a Job that is hours old", () => {
  const oldJob = job([], { creationTimestamp: ago(36_000) });
  const failedPod = pod("first", failedWith("StoreUnreachable", "no answer"), 36_000);

  test("the Job counts as running when its download has just finished and its next container is starting", () => {
    const fetched = asFetchContainer(podStatus({ terminated: { exitCode: 0, finishedAt: ago(2) } }));
    const initializingPod = pod("p", podStatus({ waiting: { reason: "PodInitializing" } }, fetched), 36_000);
    expect(jobOutcome(oldJob, [initializingPod], NOW)).toEqual({ kind: "Running" });
  });

  test("the Job counts as running until its evicted pod is replaced, unless the new pod is rejected", () => {
    expect(jobOutcome(oldJob, [], NOW).kind).toBe("Running");
    expect(jobOutcome(oldJob, [failedPod], NOW).kind).toBe("Running");
    expect(jobOutcome(oldJob, [failedPod], NOW, "exceeded quota").kind).toBe("Failed");
  });

  test("the Job counts as running while a retry is running", () => {
    const outcome = jobOutcome(oldJob, [failedPod, pod("second", podStatus({ running: {} }), 30_000)], NOW);
    expect(outcome).toMatchObject({ kind: "Running", isRetrying: true });
  });

  test("the Job fails if the pod of a retry has not started within 30 minutes", () => {
    expect(jobOutcome(oldJob, [failedPod, pod("second", {}, 1799)], NOW).kind).toBe("Running");
    expect(jobOutcome(oldJob, [failedPod, pod("second", {}, 1800)], NOW)).toMatchObject({
      kind: "Failed",
      reason: "StoreUnreachable",
    });
  });
});
