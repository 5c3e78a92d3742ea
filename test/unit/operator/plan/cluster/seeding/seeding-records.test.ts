import { expect, test } from "vitest";
import { begunStatus, committedStatus, rolledBackStatus } from "#/operator/plan/cluster/seeding/seeding-records.ts";

/** Cluster b came from a failover of cluster a. */
const SERVING = {
  clusterID: "b",
  life: "u.first",
  lineage: { cause: "Failover", parent: { clusterID: "a", revision: 100 }, ancestors: [{ id: "a", until: "T" }] },
  lastFailover: { formerClusterID: "a", revision: 100 },
};
const begin = (cause, parent) =>
  begunStatus({ metadata: { uid: "u" }, status: SERVING }, { cause, parent, request: { id: "r" } });

test.each([
  [
    "a failover names its former cluster",
    "Failover",
    { clusterID: "b", revision: 7 },
    { formerClusterID: "b", revision: 7 },
  ],
  ["a recovery still descends from the failover", "Recovery", { clusterID: "b", revision: 7 }, SERVING.lastFailover],
  [
    "a kept copy has its own revision",
    "Recovery",
    { clusterID: "a", revision: 90 },
    { formerClusterID: "a", revision: 90 },
  ],
  [
    "a copy of a still earlier cluster does not descend from it",
    "Recovery",
    { clusterID: "z", revision: 5 },
    undefined,
  ],
  ["a restore ends it", "Restore", { clusterID: "b", revision: 7 }, undefined],
])("the descent is committed with the cluster ID: %s", (_, cause, parent, lastFailover) => {
  const status = committedStatus(begin(cause, parent), "c", 0);
  const ancestors = [{ id: parent.clusterID, until: "1970-01-01T00:00:00Z" }, ...SERVING.lineage.ancestors];
  expect([status.clusterID, status.lineage, status.lastFailover]).toEqual([
    "c",
    { cause, parent, ancestors },
    lastFailover,
  ]);
});

test("the ancestors stay unknown if a failover continues data of unknown origin", () => {
  const { lineage: _unknown, ...status } = begin("Failover", { clusterID: "b" });
  expect(committedStatus(status, "c", 0).lineage.ancestors).toBeUndefined();
});

test("a rollback leaves nothing of the replacement", () => {
  expect(rolledBackStatus(begin("Failover", { clusterID: "b", revision: 7 }))).toStrictEqual(SERVING);
});
