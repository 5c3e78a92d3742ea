import { expect, test } from "vitest";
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

const COMPLETE = { store: "s", outcome: "Complete", revision: 70 };
const COMPACTED = { store: "t", outcome: "Compacted", revision: 69, message: "it is compacted" };
const NO_BACKUP = { store: "u", outcome: "NoBackup", message: "it has no backup" };

function afterAppending(archives, restoreUID = "uid-of-r") {
  const base = observation(true);
  const restore = { ...base.restore, status: { snapshot: { revision: 50 } } };
  return { ...base, restore, cluster: { ...base.cluster, status: { archiveTail: { restoreUID, archives } } } };
}

test.each([
  [[COMPLETE, { store: "t" }], "True", "Complete", /all acknowledged writes/, /up to revision 70$/],
  [[COMPACTED], "False", "Compacted", /Store t .* compacted$/, /69, and lacks revisions 70 to 70. .* t .* compacted$/],
  [
    [COMPLETE, NO_BACKUP, COMPACTED],
    "False",
    "NoBackup",
    /^The archive in \w+ u .* no backup. .* t /,
    /revision 70. .* u .* t /,
  ],
  [[NO_BACKUP], "False", "NoBackup", /no backup$/, /^The archive cannot restore the previous data. /],
])("a restore says which archives may lack the last writes (%#)", (archives, status, reason, message, note) => {
  expect(previousDataCondition(afterAppending(archives))).toEqual({
    type: "PreviousDataArchived",
    status,
    reason,
    message: expect.stringMatching(message),
  });
  expect(previousDataText(afterAppending(archives), 1_000_000_070)).toMatch(note);
});

test.each([
  ["has appended to none", observation(true)],
  ["has not finished with any", afterAppending([{ store: "s" }])],
  ["finds only the record of an earlier restore", afterAppending([COMPLETE], "earlier")],
])("a restore says nothing about the archives if it %s", (_, observed) => {
  expect([previousDataCondition(observed), previousDataText(observed)]).toEqual([undefined, undefined]);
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
function stepWhenRestored(completedRestores, archives) {
  const base = afterAppending(archives);
  const { metadata, spec } = base.cluster;
  const status = {
    ...base.cluster.status,
    life: incarnationAfterRestore(metadata.uid, base.restore.metadata.uid),
    observedGeneration: metadata.generation,
    clusterID: "c2",
    voters: spec.replicas,
    readyReplicas: spec.replicas,
    conditions: [{ type: "Available", status: "True" }],
  };
  return restoreInPlace({ ...base, cluster: { ...base.cluster, status }, completedRestores });
}

test("a restore completes only once the PVCs record it, so that it cannot run again", () => {
  expect(stepWhenRestored(["earlier"], [])).toMatchObject({ kind: "Wait", phase: "Joining" });
  expect(stepWhenRestored(["earlier", "r"], [])).toStrictEqual({ kind: "Complete", clusterUid: "uid-of-x" });
});

test("a completed restore reports what the archives have of the previous data", () => {
  expect(stepWhenRestored(["r"], [COMPLETE])).toMatchObject({
    kind: "Complete",
    note: "The archive has the previous data up to revision 70",
    archived: { type: "PreviousDataArchived", status: "True" },
  });
});
