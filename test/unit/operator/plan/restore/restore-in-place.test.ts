import { expect, test } from "vitest";
import { previousDataText } from "../../../../../operator/plan/restore/previous-data.ts";
import { restoreInPlace } from "../../../../../operator/plan/restore/restore-in-place.ts";
import type { RestoreObservation } from "../../../../../operator/plan/restore/restore-progress.ts";
import type { EtcdCluster } from "../../../../../operator/types/cluster/etcd-cluster.ts";
import { incarnationAfterRestore } from "../../../../../operator/types/cluster/incarnation.ts";
import type { EtcdRestore } from "../../../../../operator/types/restore/etcd-restore.ts";
import { etcdCluster, etcdRestore } from "../../../../support/operator/operator-objects.ts";

/** Returns an in-place restore from a snapshot of one of the cluster's own members, with or without a quorum. */
function observation(hasQuorum: boolean): RestoreObservation {
  const conditions = [{ type: "QuorumHealthy", status: hasQuorum ? "True" : "False", reason: "", message: "" }];
  const cluster = { ...etcdCluster(), status: { clusterID: "c1", conditions } } as unknown as EtcdCluster;
  const restore = {
    ...etcdRestore({ clusterName: "x", inPlace: true }),
    status: {
      clusterUID: cluster.metadata.uid,
      snapshot: { storeRef: { name: "s" }, key: "k", member: "x-2" },
    },
  } as unknown as EtcdRestore;
  return {
    nowMs: 0,
    restore,
    cluster,
    source: { kind: "Wait", reason: "", message: "" },
    retainedClaims: [],
    completedRestores: [],
    verifyJob: { kind: "Missing" },
    fetch: { kind: "NotBegun" },
    archives: [],
  };
}

test("a surviving member's snapshot is not restored if the quorum has returned", () => {
  expect(restoreInPlace(observation(false))).toMatchObject({ kind: "Wait", reason: "Stopping" });
  expect(restoreInPlace(observation(true))).toMatchObject({
    kind: "Fail",
    reason: "QuorumReturned",
    message: expect.stringContaining("nothing was changed") as string,
  });
});

test.each([
  ["no archive", [], undefined],
  ["all revisions", [{ clusterID: "old", revision: 70 }], "The archive has the previous data up to revision 70"],
  [
    "some revisions",
    [{ clusterID: "c1", revision: 1e9, previous: { clusterID: "old", revision: 60 } }],
    "The archive has the previous data up to revision 60, and lacks revisions 61 to 70",
  ],
  ["nothing", [{ clusterID: "old" }], "The archive cannot restore the previous data"],
])("a restore reports how much of the previous data is archived: %s", (_name, archives, text) => {
  const restore = { status: { snapshot: { revision: 50 } } };
  expect(previousDataText({ ...observation(true), restore, archives }, 1_000_000_070)).toBe(text);
});

test.each([
  [400, { kind: "Wait", reason: "Stopping" }],
  [undefined, { kind: "Wait", reason: "Stopping" }],
  [300, { kind: "Fail", reason: "NoSpace", message: expect.stringMatching(/needs 360Mi .* data-x-0 has 300Mi free/) }],
])(
  "restoring a snapshot of 100 MiB stops the members unless the free space is known to be too small: %s MiB free",
  (freeMib, step) => {
    const { restore, cluster, ...rest } = observation(false);
    const members = [{ name: "x-0", volumeFreeBytes: freeMib && freeMib * 2 ** 20 }];
    const actual = restoreInPlace({
      ...rest,
      restore: { ...restore, status: { snapshot: restore.status.snapshot } },
      cluster: { ...cluster, status: { ...cluster.status, members } },
      verifyJob: { kind: "Succeeded", result: { ok: true, command: "backup-verify", sizeBytes: 100 * 2 ** 20 } },
    });
    expect(actual).toMatchObject(step);
  },
);

test("a restore that waits because the new pod would be rejected includes the cluster's message", () => {
  const base = observation(false);
  const conditions = [
    { type: "Ready", status: "False", reason: "RolloutBlocked", message: "the API server would reject x-0" },
  ];
  const cluster = { ...base.cluster, status: { ...base.cluster.status, conditions } };
  expect(restoreInPlace({ ...base, cluster })).toMatchObject({
    reason: "ClusterNotReady",
    message: expect.stringContaining("the API server would reject x-0"),
  });
});

test.each([
  ["before the stop", 59, false, "Wait", /because of node n/],
  ["before the stop", 60, false, "Fail", /node n. Nothing was changed/],
  ["after the stop", 4, true, "Wait", /because of node n/],
  ["after the stop", 5, true, "Fail", /node n. EtcdCluster x resumes with its previous data/],
])("a restore that waits for a node %s has a limit: %i minutes", (_name, minutes, hasBegun, kind, message) => {
  const base = observation(false);
  const startedAt = new Date(0).toISOString();
  const restoreUID = base.restore.metadata.uid;
  const life = incarnationAfterRestore(base.cluster.metadata.uid, restoreUID);
  const status = {
    ...(hasBegun ? { life, restoring: { restoreUID, startedAt, formerClusterID: "c1" } } : { clusterID: "c1" }),
    conditions: [{ type: "Ready", status: "False", reason: "RestoreBlocked", message: "because of node n" }],
  };
  const restore = { ...base.restore, status: { ...base.restore.status, startedAt } };
  const step = restoreInPlace({ ...base, nowMs: minutes * 60_000, restore, cluster: { ...base.cluster, status } });
  expect(step).toMatchObject({ kind, message: expect.stringMatching(message) });
});
