import { expect, test } from "vitest";
import { snapshot } from "../observed.ts";
import { restoreInPlace } from "#/operator/plan/restore/restore-in-place.ts";
import type { RestoreObservation } from "#/operator/plan/restore/restore-progress.ts";
import type { EtcdCluster } from "#/operator/types/cluster/etcd-cluster.ts";
import { incarnationAfterRestore } from "#/operator/types/cluster/incarnation.ts";
import type { EtcdRestore } from "#/operator/types/restore/etcd-restore.ts";
import { etcdCluster, etcdRestore } from "#/test/support/operator/operator-objects.ts";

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
    snapshots: [],
    seedOrdinal: 0,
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

const BLOCKED = { conditions: [{ type: "Ready", status: "False", reason: "RestoreBlocked", message: "node n" }] };

test.each([
  ["a node", 59, {}, BLOCKED, { kind: "Wait" }],
  ["a node", 60, {}, BLOCKED, { kind: "Fail", reason: "NodeUnavailable", message: "node n. Nothing was changed" }],
  ["a pause", 59, { paused: true }, {}, { kind: "Wait" }],
  ["a pause", 60, { paused: true }, {}, { kind: "Fail", reason: "RequestExpired" }],
  ["a hibernation", 60, { replicas: 0 }, {}, { kind: "Fail", reason: "RequestExpired" }],
  ["anything else", 24 * 60 - 1, {}, {}, { kind: "Wait" }],
  ["anything else", 24 * 60, {}, {}, { kind: "Fail", reason: "RequestExpired" }],
])("a restore that %s keeps from beginning has a limit: %i minutes", (_, minutes, spec, status, step) => {
  const { restore, cluster, ...base } = observation(false);
  const startedAt = new Date(0).toISOString();
  const metadata = { ...restore.metadata, creationTimestamp: startedAt };
  expect(
    restoreInPlace({
      ...base,
      nowMs: minutes * 60_000,
      restore: { ...restore, metadata, status: { ...restore.status, startedAt } },
      cluster: { ...cluster, spec: { ...cluster.spec, ...spec }, status: { clusterID: "c1", ...status } },
    }),
  ).toMatchObject(step);
});

test.each([
  [{ wayBack: {} }, "why. EtcdCluster x resumes with its previous data"],
  [{ wayBack: {}, permit: {} }, "create another EtcdRestore"],
])("a restore fails as the cluster's record says, with %j", (fields, text) => {
  const base = observation(false);
  const life = incarnationAfterRestore(base.cluster.metadata.uid, base.restore.metadata.uid);
  const status = { life, seeding: { request: {}, failure: { reason: "Any", message: "why" }, ...fields } };
  const step = restoreInPlace({ ...base, cluster: { ...base.cluster, status } });
  expect(step).toEqual({ kind: "Fail", reason: "Any", message: expect.stringContaining(text) });
});

test("the snapshot of a cluster that has been replaced is restored beside a quorum", () => {
  const base = observation(true);
  const status = { ...base.restore.status, snapshot: { ...base.restore.status.snapshot, clusterID: "c0" } };
  expect(restoreInPlace({ ...base, restore: { ...base.restore, status } })).toMatchObject({
    kind: "Wait",
    reason: "Stopping",
  });
});

const NOT_SAVED = {
  kind: "Fail",
  reason: "ReplacedDataNotSaved",
  message: expect.stringMatching(/storeRef, .*discard: true. EtcdBackup v0 failed: why/),
};

test.each([
  [
    "waits for the backup of a running member",
    { fromVolume: false, state: "Pending" },
    { kind: "Wait", reason: "SavingData" },
  ],
  ["fails with that backup", { fromVolume: false, state: "Failed" }, NOT_SAVED],
])("a restore %s", (_, fields, step) => {
  const base = observation(false);
  const status = { clusterID: "c1", members: [{ name: "x-0", phase: "Running" }] };
  expect(
    restoreInPlace({ ...base, snapshots: [snapshot(0, fields)], cluster: { ...base.cluster, status } }),
  ).toMatchObject(step);
});

test.each([
  ["never existed", undefined, undefined, "ClusterNotFound", "without spec.inPlace"],
  ["is gone", undefined, "uid-of-x", "ClusterDeleted", "x was deleted"],
  ["is being deleted", { deletionTimestamp: "2026-01-01T00:00:00Z" }, "uid-of-x", "ClusterDeleted", "x was deleted"],
  ["was created again", { uid: "other" }, "uid-of-x", "ClusterDeleted", "x was deleted"],
])("a restore fails if its cluster %s, unless it has completed before", (_, metadata, clusterUID, reason, text) => {
  const base = observation(false);
  const cluster = metadata && { ...base.cluster, metadata: { ...base.cluster.metadata, ...metadata } };
  const observed = { ...base, cluster, restore: { ...base.restore, status: { clusterUID } } };
  expect(restoreInPlace(observed)).toEqual({ kind: "Fail", reason, message: expect.stringContaining(text) });
  expect(restoreInPlace({ ...observed, completedRestores: ["r"] })).toEqual({ kind: "Skip" });
});

test.each([
  [
    "Unschedulable",
    "its node is cordoned",
    /but why. .* PVC data-x-0 and the store: .* another store. its node is cordoned$/,
  ],
  ["Unschedulable", undefined, /or use another store$/],
  ["StoreUnreachable", "its node is cordoned", /and is retrying: why$/],
])("a check of the snapshot that is %s explains the wait, if x-0 reports: %s", (reason, message, text) => {
  const { restore, cluster, ...rest } = observation(false);
  const step = restoreInPlace({
    ...rest,
    restore: { ...restore, status: { snapshot: restore.status.snapshot } },
    cluster: {
      ...cluster,
      status: {
        members: [
          { name: "x-1", message: "unrelated" },
          { name: "x-0", message },
        ],
      },
    },
    verifyJob: { kind: "Running", problem: { reason, message: "why" } },
  });
  expect(step).toEqual({ kind: "Wait", phase: "Validating", reason, message: expect.stringMatching(text) });
});

/** Returns the step of a restore whose new cluster has all its members. */
function stepWhenRestored(completedRestores, replacedData) {
  const base = observation(true);
  const { metadata, spec } = base.cluster;
  const status = {
    ...base.cluster.status,
    life: incarnationAfterRestore(metadata.uid, base.restore.metadata.uid),
    observedGeneration: metadata.generation,
    clusterID: "c2",
    replacedData,
    voters: spec.replicas,
    readyReplicas: spec.replicas,
    conditions: [{ type: "Available", status: "True" }],
  };
  return restoreInPlace({ ...base, cluster: { ...base.cluster, status }, completedRestores });
}

test("a restore completes only once the PVCs record it, so that it cannot run again", () => {
  expect(stepWhenRestored(["earlier"])).toMatchObject({ kind: "Wait", phase: "Joining" });
  expect(stepWhenRestored(["earlier", "r"], { restoreUID: "earlier" })).toStrictEqual({
    kind: "Complete",
    clusterUid: "uid-of-x",
  });
});

test("a completed restore says where the replaced data is", () => {
  expect(stepWhenRestored(["r"], { restoreUID: "uid-of-r", backup: "b", revision: 70 })).toMatchObject({
    kind: "Complete",
    note: "EtcdBackup b has the replaced data, up to revision 70",
    replacedData: { backup: "b", revision: 70 },
  });
});
