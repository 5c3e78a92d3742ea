import { expect, test } from "vitest";
import { restoreStep } from "#/operator/plan/restore/restore-step.ts";

/** Returns the step of the restore r, whose cluster x has this metadata and has not begun to fetch the snapshot. */
function nextStep(spec, status, metadata = {}, completedRestores = []) {
  return restoreStep({
    restore: { metadata: { name: "r", uid: "uid-of-r" }, spec: { clusterName: "x", ...spec }, status },
    cluster: metadata && { metadata: { name: "x", uid: "u", ...metadata }, spec: { replicas: 3 } },
    fetch: { kind: "NotBegun" },
    completedRestores,
  });
}

test.each([
  ["Completed", "None"],
  ["Failed", "None"],
  ["Fetching", "Wait"],
])("a restore has no further step once it has ended: in the phase %s", (phase, kind) => {
  expect(nextStep({}, { phase, clusterUID: "u" }).kind).toBe(kind);
});

test.each([
  ["it has completed before", true, ["r"], "Skip"],
  ["only another restore has completed", true, ["other"], "Start"],
  ["it creates a new cluster", false, ["r"], "Start"],
])("a restore that is applied again does not replace the data twice: %s", (_, inPlace, completed, kind) => {
  expect(nextStep({ inPlace }, undefined, {}, completed).kind).toBe(kind);
});

test.each([
  ["exists", {}, "Fetching"],
  ["is gone", null, "ClusterDeleted"],
  ["is being deleted", { deletionTimestamp: "2026-01-02T03:04:05Z" }, "ClusterDeleted"],
  ["was replaced by another of the same name", { uid: "other" }, "ClusterDeleted"],
])("a restore follows only the cluster that it created: that cluster %s", (_, metadata, reason) => {
  expect(nextStep({}, { phase: "Fetching", clusterUID: "u" }, metadata).reason).toBe(reason);
});
