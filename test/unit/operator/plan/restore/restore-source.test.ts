import { expect, test } from "vitest";
import { restoreSource } from "#/operator/plan/restore/restore-source.ts";
import { etcdBackup, etcdRestore } from "#/test/support/operator/operator-objects.ts";

test.each([
  ["b", "x-1", "x-1"],
  ["b", undefined, undefined],
  ["x-final-12345678", "x-1", undefined],
  ["x-final-87654321", "x-1", "x-1"],
])("a member's backup may lack writes unless it is its cluster's final backup: %s of %s", (name, source, member) => {
  const stored = { key: "k", sha256: "ab", revision: 7, clusterID: "c1" };
  const backup = {
    ...etcdBackup({ member: source }, name),
    status: { phase: "Verified", clusterUID: "12345678-9abc", ...stored },
  };
  expect(restoreSource(etcdRestore(), { nowMs: 0, backup, hasStore: () => true })).toEqual({
    kind: "Resolved",
    snapshot: { storeRef: { name: "s" }, ...stored, member },
  });
});

test("a snapshot of replaced data names no member, so that it can be restored into a cluster with a quorum", () => {
  const { metadata, spec } = etcdBackup({ member: "x-1" });
  const status = { phase: "Verified", key: "k" };
  const backup = { metadata: { ...metadata, labels: { "kvorum.io/replaced-data": "true" } }, spec, status };
  const { snapshot } = restoreSource(etcdRestore(), { nowMs: 0, backup, hasStore: () => true });
  expect(snapshot).toEqual({ storeRef: { name: "s" }, key: "k" });
});
