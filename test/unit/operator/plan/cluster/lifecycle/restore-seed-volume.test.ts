import { describe, expect, test } from "vitest";
import type { JobOutcome } from "../../../../../../operator/plan/backup/job-outcome.ts";
import type { Observation } from "../../../../../../operator/plan/cluster/observation.ts";
import { plan } from "../../../../../../operator/plan/plan.ts";
import type { JobResult } from "../../../../../../operator/types/jobs/job-result.ts";
import { claim, NOW_MS, observed, unreachable, waiting } from "../../observed.ts";

/** Returns a new three-member cluster that bootstraps from a backup and has no pods or claims yet. */
function restoring(job: JobOutcome, overrides: Partial<Observation> = {}): Observation {
  return observed(0, {
    cluster: { desired: 3, restore: true },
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
const missing = { kind: "Missing" } as const;
const restored = { ok: true, command: "restore-fetch", outcome: "Restored", revision: 900 } as unknown as JobResult;
const done = { kind: "Succeeded", result: restored } as const;
const failed = (reason: string, agoMs: number): JobOutcome => {
  return { kind: "Failed", endedMs: NOW_MS - agoMs, isOver: true, reason, message: "why" };
};
const empty = [claim(0)];
const filled = [claim(0, { isRestored: true })];
const pods = { statefulSet: { replicas: 3, templateObserved: true } };

describe("a cluster that begins with a backup", () => {
  test.each<readonly [what: string, observation: Observation, expected: string]>([
    ["makes the claim of its first member", restoring(missing), "CreateSeedClaim"],
    ["then the Job that fills it", restoring(missing, { claims: empty }), "CreateRestoreJob"],
    ["waits for the Job", restoring({ kind: "Running" }, { claims: empty }), "Wait RestoringVolume"],
    ["writes down that the volume is filled", restoring(done, { claims: empty }), "MarkFilled"],
    ["clears the Job away, which would hold the claim", restoring(done, { claims: filled }), "DeleteRestoreJob"],
    [
      "ends a Job that holds a deleted claim",
      restoring({ kind: "Running" }, { claims: [claim(0, { terminating: true })] }),
      "DeleteRestoreJob",
    ],
    ["waits until it is gone", restoring({ kind: "Terminating" }, { claims: filled }), "Wait RestoringVolume"],
    ["and has pods only then", restoring(missing, { claims: filled }), "Scale 3"],
    [
      "asks again what a Job came to whose last words are lost",
      restoring({ kind: "Succeeded", result: undefined }, { claims: empty }),
      "DeleteRestoreJob",
    ],
    ["does not take what was done to a claim that is gone for the next one", restoring(done), "DeleteRestoreJob"],
    [
      "waits for a store",
      restoring(missing, { seedRestore: { store: "s", hasStore: false, job: missing } }),
      "Wait RestoreFailed",
    ],
    [
      "tries again a minute after a failure that may pass",
      restoring(failed("StoreUnreachable", 60_000), { claims: empty }),
      "DeleteRestoreJob",
    ],
    ["and not at once", restoring(failed("StoreUnreachable", 59_000), { claims: empty }), "Wait RestoreFailed"],
    [
      "later where a person has to do something",
      restoring(failed("StoreRefused", 60_000), { claims: empty }),
      "Wait RestoreFailed",
    ],
    ["but again", restoring(failed("StoreRefused", 300_000), { claims: empty }), "DeleteRestoreJob"],
    [
      "touches no claim of an earlier cluster",
      restoring(missing, { claims: [claim(0, { isOwned: false })] }),
      "Wait ForeignVolume",
    ],
    [
      "stops pods that an earlier release has made before the volume is filled",
      restoring(missing, { ...pods, claims: empty, pods: [unreachable(0), unreachable(1)] }),
      "Scale 0",
    ],
    [
      "waits until they are gone",
      restoring(missing, {
        statefulSet: { replicas: 0, templateObserved: true },
        claims: empty,
        pods: [unreachable(1)],
      }),
      "Wait RestoringVolume",
    ],
    [
      "leaves a first member alone that has leave to start",
      restoring(missing, { ...pods, claims: empty, pods: [waiting(0, "Granted"), unreachable(1), unreachable(2)] }),
      "GrantSeed",
    ],
    [
      "fills a volume that took the place of a filled one",
      restoring(missing, {
        ...pods,
        claims: empty,
        recorded: { seed: { podUid: "p9", started: false } },
        pods: [waiting(0, "Empty")],
      }),
      "Scale 0",
    ],
    [
      "founds no second cluster when the volume is lost of one that has begun",
      restoring(missing, {
        ...pods,
        claims: empty,
        recorded: { seed: { podUid: "p9", started: true } },
        pods: [waiting(0, "Empty")],
      }),
      "Wait BootstrapInterrupted",
    ],
  ])("%s", (_name, observation, expected) => {
    expect(describeStep(observation)).toBe(expected);
  });

  test("says on the claim what it was filled with", () => {
    expect(plan(restoring(done, { claims: empty })).step).toEqual({
      kind: "MarkFilled",
      claimUid: "c0",
      revision: 900,
    });
  });

  test("says why it cannot", () => {
    expect(plan(restoring(failed("StoreRefused", 0), { claims: empty })).message).toContain("why");
  });
});
