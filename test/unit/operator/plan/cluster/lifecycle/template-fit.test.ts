import { expect, test } from "vitest";
import { awaitTemplateFit, budgetedBytes, isTemplateHeld } from "#/operator/plan/cluster/lifecycle/template-fit.ts";
import { claim, observed, pod, running } from "#/test/unit/operator/plan/observed.ts";

test.each([
  ["512Mi", undefined, 512],
  [2 ** 29, 2, 462],
  [undefined, 2, Infinity],
])("a memory limit of %s with %s I/O threads leaves %s MiB for the data", (limit, ioThreads, mebibytes) => {
  expect(budgetedBytes(limit, ioThreads)).toBe(mebibytes * 2 ** 20);
});

const [MIB, GIB] = [2 ** 20, 2 ** 30];

/** Returns a cluster of one member with a quota of 2 GiB, whose pods are about to get `desiredLimits`. */
function changing(desiredLimits, member = {}, volume = {}) {
  const space = { indexBytes: 0, hasDefragmentationFailed: false, ...member.space };
  return observed(1, {
    statefulSet: { replicas: 1, templateObserved: true, desiredLimits },
    pods: [pod(0, { process: running(0, { dbSizeQuota: 2 * GIB, ...member, space }) })],
    claims: [claim(0, volume)],
  });
}

const expanding = (capacity, stage = "Requested") => ({ capacity, expansion: { desiredSize: "16Gi", stage } });
const [LOWER, HIGHER, SMALL] = [{ quotaBytes: 1000 * MIB }, { quotaBytes: 4 * GIB }, { lowerMemoryBytes: 256 * MIB }];

const NEW_IMAGE = { migratingPods: [pod(0).uid] };
const withFree = (mebibytes) => ({
  dbSizeInUse: 900 * MIB,
  space: { indexBytes: 36 * MIB, volumeFreeBytes: mebibytes * MIB },
});

test.each([
  ["a migration that lacks space", changing(NEW_IMAGE, withFree(999)), "Wait RolloutBlocked"],
  ["data at 80% of a lower quota", changing(LOWER, { dbSizeInUse: 800 * MIB }), "Wait RolloutBlocked"],
  ["a database at 80% of it", changing(LOWER, { dbSize: 800 * MIB }), "Defragment RolloutInProgress"],
  ["a key index at a lower limit", changing(SMALL, { space: { indexBytes: 64 * MIB } }), "Wait RolloutBlocked"],
  ["a volume below twice a higher quota", changing(HIGHER, {}, expanding("8191Mi")), "None ExpandingVolumes"],
])("the pod template is held back for %s", (_, observation, expected) => {
  const { step, reason } = awaitTemplateFit(observation);
  expect([`${step.kind} ${reason}`, isTemplateHeld(observation)]).toEqual([expected, true]);
  expect(isTemplateHeld({ ...observation, members: undefined }), "without a quorum").toBe(false);
});

test.each([
  [
    "a database just below 80% of a lower quota",
    changing(LOWER, { dbSize: 800 * MIB - 1, dbSizeInUse: 800 * MIB - 1 }),
  ],
  ["a migration that has its space", changing(NEW_IMAGE, withFree(1000))],
  ["a full volume that is not migrated", changing({ migratingPods: ["other"] }, withFree(0))],
  [
    "a migration on a volume that needs the restart to grow",
    changing(NEW_IMAGE, withFree(0), expanding("4Gi", "FileSystemPending")),
  ],
  ["a full database under an unchanged quota", changing({ quotaBytes: 2 * GIB }, { dbSizeInUse: 2 * GIB })],
  ["a key index just below a lower limit", changing(SMALL, { space: { indexBytes: 64 * MIB - 1 } })],
  ["a growing volume that has twice a higher quota already", changing(HIGHER, {}, expanding("8Gi"))],
  ["a volume that needs the restart to grow", changing(HIGHER, {}, expanding("4Gi", "FileSystemPending"))],
  ["a small volume under an unchanged quota", changing({ quotaBytes: 2 * GIB }, {}, expanding("3Gi"))],
])("the pod template is rolled out with %s", (_, observation) => {
  expect([awaitTemplateFit(observation), isTemplateHeld(observation)]).toEqual([undefined, false]);
});

test.each([
  [false, "Rollout", { reason: "RolloutBlocked", operation: { type: "Rollout" } }],
  [false, "ScaleUp", { reason: "RolloutBlocked" }],
  [true, "Rollout", undefined],
])(
  "a template that is applied and too small restarts no pod (up to date: %s, during a %s)",
  (upToDate, type, expected) => {
    const { pods } = changing(undefined, { dbSizeInUse: GIB });
    const recorded = { clusterId: "c1", operation: { type } };
    const decision = awaitTemplateFit(observed(1, { statefulSet: LOWER, recorded, pods: [{ ...pods[0], upToDate }] }));
    expect(decision && { reason: decision.reason, operation: decision.operation }).toEqual(expected);
  },
);
