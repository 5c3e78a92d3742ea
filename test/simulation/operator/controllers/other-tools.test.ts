import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { KubeError } from "#/operator/kube/kube-error.ts";
import { findCondition } from "#/operator/types/condition.ts";
import type { EtcdBackup } from "#/operator/types/backup/etcd-backup.ts";
import type { EtcdClusterSpecInput } from "#/operator/types/cluster/etcd-cluster-spec.ts";
import type { EtcdRestore } from "#/operator/types/restore/etcd-restore.ts";
import { ANNOTATIONS, finalBackupName } from "#/operator/types/names.ts";
import { etcdBackup, etcdCluster, etcdRestore, etcdUser, PLAIN } from "#/test/support/operator/operator-objects.ts";
import { collectEvents, restoredCopy, deleteWithCascade, recreateAll, type Cascade } from "./other-tools.ts";
import { Simulation } from "./simulation.ts";
import { createHealthyCluster, isClusterHealthy } from "./scenarios.ts";
import type { Resource } from "./stored-objects.ts";

const SPEC = { replicas: 3, storage: { size: "1Gi" } } as const;
const WITH_FINAL_BACKUP = { deletionPolicy: "SnapshotThenDelete", finalBackup: { storeRef: { name: "s" } } } as const;

let simulation: Simulation;
let events: readonly string[];

beforeEach(async () => {
  simulation = await Simulation.start();
  events = collectEvents(simulation);
});
afterEach(() => simulation.stop());

const backup = (name = "b") => simulation.objects.get("backups", name) as unknown as EtcdBackup;
const restore = (name = "r") => simulation.objects.get("restores", name) as unknown as EtcdRestore;
const uidsOf = (kind: Resource) => simulation.objects.list(kind).map(({ metadata }) => metadata.uid);
const eventsOf = (reason: string) => events.filter((event) => event.startsWith(`${reason}: `));
const waitUntilHealthy = () => simulation.runUntil("the cluster is healthy", () => isClusterHealthy(simulation));

async function createCluster(spec: EtcdClusterSpecInput): Promise<string> {
  await createHealthyCluster(simulation, { ...SPEC, ...spec });
  simulation.eventsPerReconcile = Infinity;
  return simulation.cluster().metadata.uid;
}

async function takeBackup(manifest = etcdBackup()): Promise<void> {
  simulation.objects.create("backups", manifest);
  await simulation.runUntil("it is verified", () => backup().status?.phase === "Verified");
}

/** Runs an in-place restore, and returns the reason of its Complete condition. */
async function restoreInPlace(name = "r", spec: object = {}): Promise<string | undefined> {
  simulation.objects.create("restores", etcdRestore({ clusterName: "x", inPlace: true, ...spec }, name));
  await simulation.runUntil(
    "the restore completes",
    () => restore(name).status?.phase === "Completed" && isClusterHealthy(simulation),
  );
  return findCondition(restore(name).status?.conditions, "Complete")?.reason;
}

async function deleteCluster(cascade: Cascade): Promise<void> {
  deleteWithCascade(simulation, "clusters", "x", cascade);
  await simulation.runUntil("it is gone", () => simulation.objects.list("clusters").length === 0);
}

async function adopt(formerUid: string): Promise<void> {
  await simulation.runUntil("the status explains how to adopt the volumes", () => {
    const message = findCondition(simulation.cluster().status?.conditions, "Ready")?.message;
    return message?.includes(`spec.bootstrap.adopt to ${formerUid}`) === true;
  });
  simulation.objects.patch("clusters", "x", { spec: { bootstrap: { adopt: formerUid } } });
  await waitUntilHealthy();
}

describe("an in-place restore that is created again", () => {
  beforeEach(async () => {
    await createCluster(PLAIN);
    await takeBackup();
  });

  test.each([
    ["backupRef", {}],
    ["latest", { source: { latest: { storeRef: { name: "s" } } } }],
  ])("a re-created restore with source.%s does nothing, but a restore with another name runs", async (_, spec) => {
    expect(await restoreInPlace("r", spec)).toBe("RestoreCompleted");
    const [{ clusterID } = {}, pods] = [simulation.cluster().status, uidsOf("pods")];
    simulation.objects.delete("restores", "r");
    expect(await restoreInPlace("r", spec)).toBe("AlreadyRestored");
    expect(restore().status?.message).toContain("another name");
    expect(simulation.cluster().status?.clusterID).toBe(clusterID);
    expect(pods).toEqual(expect.arrayContaining([...uidsOf("pods")]));
    expect(await restoreInPlace("r2", spec)).toBe("RestoreCompleted");
    expect(simulation.cluster().status?.clusterID).not.toBe(clusterID);
    simulation.objects.delete("restores", "r");
    expect(await restoreInPlace("r", spec)).toBe("AlreadyRestored");
  });

  test("a re-created restore does nothing even after the first disk was replaced", async () => {
    await restoreInPlace();
    simulation.objects.delete("restores", "r");
    simulation.objects.delete("claims", "data-x-0");
    simulation.objects.delete("pods", "x-0");
    await waitUntilHealthy();
    expect(simulation.objects.get("claims", "data-x-0").metadata).toMatchObject({
      annotations: { [ANNOTATIONS.completedRestores]: "r" },
    });
    expect(await restoreInPlace()).toBe("AlreadyRestored");
  });

  test("a re-created restore runs if it failed the first time", async () => {
    simulation.environment.jobs.isFetchDamaged = true;
    simulation.objects.create("restores", etcdRestore({ clusterName: "x", inPlace: true }));
    await simulation.runUntil("it fails", () => restore().status?.phase === "Failed" && isClusterHealthy(simulation));
    simulation.objects.delete("restores", "r");
    simulation.environment.jobs.isFetchDamaged = false;
    expect(await restoreInPlace()).toBe("RestoreCompleted");
  });
});

describe("deletion", () => {
  test.each(["background", "foreground"] as const)(
    "deleting a cluster with --cascade=%s takes the final backup after the pods have stopped, and then deletes the claims",
    async (cascade) => {
      const name = finalBackupName("x", await createCluster({ ...PLAIN, ...WITH_FINAL_BACKUP }));
      await deleteCluster(cascade);
      expect(simulation.objects.list("backups")).toMatchObject([{ metadata: { name }, status: { phase: "Verified" } }]);
      expect([...simulation.environment.jobs.stores.snapshots.keys()]).toEqual([backup(name).status?.key]);
      const traceIndex = (pattern: RegExp): number => simulation.trace.findIndex((entry) => pattern.test(entry));
      expect(traceIndex(/x-0 stops$/)).toBeLessThan(traceIndex(/^added EtcdBackup /));
      expect(traceIndex(new RegExp(`${name}-upload is complete`))).toBeLessThan(
        traceIndex(/^deleted PersistentVolumeClaim/),
      );
      expect(uidsOf("claims")).toEqual([]);
    },
  );

  test.each(["VolumeUnreadable", "StoreRefused"] as const)(
    "deleting a cluster keeps the claims if the final backup fails with %s, and reports that in an event",
    async (failure) => {
      await createCluster({ ...PLAIN, ...WITH_FINAL_BACKUP });
      const claims = uidsOf("claims");
      simulation.environment.jobs.volumeFailure = failure;
      await deleteCluster("foreground");
      expect(uidsOf("claims")).toEqual(claims);
      expect(eventsOf("FinalBackupFailed")).toEqual([expect.stringMatching(/block 7 is bad.*the PVCs are kept/)]);
    },
  );

  test("deleting a cluster completes and keeps the claims if a quota rejects the final backup's Job", async () => {
    await createCluster({ ...PLAIN, ...WITH_FINAL_BACKUP });
    const quota = new KubeError({ kind: "Forbidden" }, "exceeded quota: count/jobs.batch", { status: 403 });
    simulation.kube.refuse = ({ kind }) => (kind === "Job" ? quota : undefined);
    simulation.disturb = () => simulation.passTime(30_000);
    await deleteCluster("foreground");
    expect(uidsOf("claims")).toHaveLength(3);
    expect(eventsOf("FinalBackupFailed")).toEqual([expect.stringContaining("exceeded quota")]);
  });

  test.each([{ deletionPolicy: "Delete" } as const, WITH_FINAL_BACKUP])(
    "deleting a cluster with --cascade=orphan and $deletionPolicy keeps all its objects, and the same manifest adopts them",
    async (policy) => {
      const formerUid = await createCluster(policy);
      const kinds = ["claims", "secrets", "services", "serviceAccounts", "disruptionBudgets"] as const;
      const [{ clusterID } = {}, originalUids, pods] = [simulation.cluster().status, kinds.map(uidsOf), uidsOf("pods")];
      await deleteCluster("orphan");
      expect(simulation.objects.list("claims").filter(({ metadata }) => metadata.deletionTimestamp)).toEqual([]);
      simulation.objects.create("clusters", etcdCluster({ ...SPEC, ...policy }));
      await simulation.settle({ bootstrap: { adopt: "a-typo" } });
      expect(uidsOf("pods")).toEqual(pods);
      await simulation.settle({ bootstrap: null });
      await adopt(formerUid);
      expect(kinds.map(uidsOf)).toEqual(originalUids);
      expect(simulation.cluster().status).toMatchObject({ clusterID, tls: { mode: "Required" } });
      expect(eventsOf("TlsChanged")).toEqual([]);
      await deleteCluster("background");
      expect(kinds.flatMap(uidsOf)).toEqual([]);
    },
  );

  test("deleting an EtcdUser with --cascade=orphan keeps the user, and a new EtcdUser adopts the Secret", async () => {
    await createCluster({ replicas: 1, auth: { enabled: true } });
    simulation.objects.create("users", etcdUser({ permissions: [{ access: "Read", everything: true }] }));
    await simulation.settle();
    deleteWithCascade(simulation, "users", "shop", "orphan");
    await simulation.runUntil("it is gone", () => uidsOf("users").length === 0);
    expect([...simulation.members.rafts.values()][0]?.users.userNames).toContain("shop");
    const { uid } = simulation.objects.create("users", etcdUser()).metadata;
    await simulation.settle();
    expect(simulation.objects.get("secrets", "shop").metadata.ownerReferences).toMatchObject([{ uid }]);
  });

  test("deleting an EtcdBackup with --cascade=orphan keeps its snapshot", async () => {
    await createCluster({ ...PLAIN, replicas: 1 });
    await takeBackup(etcdBackup({ deletionPolicy: "Delete" }));
    deleteWithCascade(simulation, "backups", "b", "orphan");
    await simulation.runUntil("it is gone", () => uidsOf("backups").length === 0);
    expect(simulation.environment.jobs.stores.snapshots.size).toBe(1);
  });
});

const removeClaimAnnotations = () =>
  simulation.objects.patch("claims", "data-x-0", { metadata: { annotations: null } });

async function deleteAndAdopt(
  originalSpec: EtcdClusterSpecInput,
  newSpec: EtcdClusterSpecInput,
  change = (): void => {},
) {
  const formerUid = await createCluster({ replicas: 1, ...originalSpec });
  await deleteCluster("background");
  change();
  simulation.objects.create("clusters", etcdCluster({ ...SPEC, replicas: 1, ...newSpec }));
  await adopt(formerUid);
  return simulation.cluster().status?.tls;
}

describe("a new cluster that adopts the volumes of a deleted one", () => {
  test("the cluster keeps the TLS mode Required, and the status reports it if the volumes have lost their CA", async () => {
    const deleteSecrets = () => {
      for (const { metadata } of simulation.objects.list("secrets"))
        simulation.objects.delete("secrets", metadata.name);
    };
    const tls = await deleteAndAdopt({ tls: { mode: "Required" } }, {}, deleteSecrets);
    expect(tls).toMatchObject({
      mode: "Required",
      notice: expect.stringContaining("new Secret x-connection") as string,
    });
    expect(eventsOf("TlsChanged")).toHaveLength(1);
    await simulation.settle({ bootstrap: null });
    expect(simulation.cluster().status?.tls?.notice).toBeUndefined();
  });

  test("the cluster keeps etcd 3.6 compatibility, and gets no NetworkPolicy if the deleted cluster had none", async () => {
    const formerUid = await createCluster({ ...PLAIN, replicas: 1, server: { compatibility: "v3.6" } });
    // Make the cluster look as if an earlier release had created it.
    simulation.objects.setStatus("clusters", "x", { restricted: null });
    simulation.objects.delete("networkPolicies", "x-kvorum");
    await simulation.upgrade(simulation.platform.image);
    await simulation.settle();
    await deleteCluster("background");
    simulation.objects.create("clusters", etcdCluster({ ...SPEC, replicas: 1 }));
    await adopt(formerUid);
    expect(simulation.cluster().status?.etcdVersion).toBe("3.6.0");
    expect(uidsOf("networkPolicies")).toEqual([]);
  });

  test("the cluster keeps the TLS mode Disabled", async () => {
    expect(await deleteAndAdopt(PLAIN, {})).toEqual({ mode: "Disabled" });
  });

  test("the cluster gets the TLS mode that its spec sets", async () => {
    expect((await deleteAndAdopt({}, { tls: { mode: "Optional" } }))?.mode).toBe("Optional");
  });

  test("the cluster gets the TLS mode Optional and a warning if the claims record no mode", async () => {
    expect((await deleteAndAdopt({}, {}, removeClaimAnnotations))?.mode).toBe("Optional");
    expect(eventsOf("TlsChanged")).toEqual([expect.stringContaining("set spec.tls.mode")]);
  });
});

describe("objects that are created again with new UIDs", () => {
  test("re-created objects are adopted in one step, and no backup or restore runs twice", async () => {
    const formerUid = await createCluster({ auth: { enabled: true } });
    simulation.objects.create("users", etcdUser({ permissions: [{ access: "Read", everything: true }] }));
    await takeBackup();
    await restoreInPlace();
    const secrets = () => simulation.objects.list("secrets").map((secret) => secret["data"]);
    const [{ clusterID } = {}, { status }, data] = [simulation.cluster().status, backup(), secrets()];
    const { snapshotsUploaded } = simulation.environment.jobs;
    await recreateAll(simulation);
    await adopt(formerUid);
    expect(simulation.cluster().status).toMatchObject({ clusterID, tls: { mode: "Required" } });
    expect(secrets()).toEqual(data);
    expect(simulation.objects.get("secrets", "shop").metadata.ownerReferences).toMatchObject([
      { uid: uidsOf("users")[0] },
    ]);
    expect(backup().status).toMatchObject({ phase: "Verified", key: status?.key, completedAt: status?.completedAt });
    expect(findCondition(backup().status?.conditions, "Verified")?.reason).toBe("VerifiedByOriginal");
    expect(simulation.environment.jobs.snapshotsUploaded).toBe(snapshotsUploaded);
    expect(findCondition(restore().status?.conditions, "Complete")?.reason).toBe("AlreadyRestored");
  });

  test("a cluster that was created by a restore adopts its volumes, although its spec names the snapshot", async () => {
    simulation.environment.jobs.stores.addForeign("k");
    const formerUid = await createCluster({ ...PLAIN, bootstrap: { restore: { storeRef: { name: "s" }, key: "k" } } });
    const { clusterID } = simulation.cluster().status ?? {};
    await recreateAll(simulation);
    await adopt(formerUid);
    expect(simulation.cluster().status?.clusterID).toBe(clusterID);
  });

  test("a copy of a backup under another name is a new backup", async () => {
    await createCluster({ ...PLAIN, replicas: 1 });
    await takeBackup();
    const copy = restoredCopy(simulation.objects.get("backups", "b")) as EtcdBackup;
    simulation.objects.create("backups", { ...copy, metadata: { ...copy.metadata, name: "c" } });
    await simulation.runUntil("it is verified", () => backup("c").status?.phase === "Verified");
    expect(simulation.environment.jobs.stores.snapshots.size).toBe(2);
  });

  test.each([false, true])(
    "a copy of a backup deletes the snapshot only if it is annotated as the owner: %s",
    async (ownsSnapshot) => {
      await createCluster({ ...PLAIN, replicas: 1 });
      await takeBackup();
      const copy = restoredCopy(simulation.objects.get("backups", "b")) as EtcdBackup;
      simulation.objects.delete("backups", "b");
      const { uid } = simulation.objects.create("backups", {
        ...copy,
        spec: { ...copy.spec, deletionPolicy: "Delete" },
      }).metadata;
      if (ownsSnapshot)
        simulation.objects.patch("backups", "b", { metadata: { annotations: { [ANNOTATIONS.ownsSnapshot]: uid } } });
      await simulation.settle();
      simulation.objects.delete("backups", "b");
      await simulation.runUntil("it is gone", () => uidsOf("backups").length === 0);
      expect(simulation.environment.jobs.stores.snapshots.size).toBe(ownsSnapshot ? 0 : 1);
    },
  );

  test("deleting the copy of another namespace's backup keeps that snapshot", async () => {
    await createCluster({ ...PLAIN, replicas: 1 });
    await takeBackup(etcdBackup({ deletionPolicy: "Retain" }));
    const text = JSON.stringify(restoredCopy(simulation.objects.get("backups", "b"))).replaceAll("ns/x/", "other/x/");
    simulation.objects.delete("backups", "b");
    simulation.objects.create("backups", JSON.parse(text.replace('"Retain"', '"Delete"')) as object);
    await simulation.settle();
    const key = backup().status?.key ?? "";
    expect(key).toMatch(/^other\//);
    simulation.environment.jobs.stores.addForeign(key);
    simulation.objects.patch("backups", "b", {
      metadata: { annotations: { [ANNOTATIONS.ownsSnapshot]: backup().metadata.uid } },
    });
    simulation.objects.delete("backups", "b");
    await simulation.runUntil("it is gone", () => uidsOf("backups").length === 0);
    expect(simulation.environment.jobs.stores.snapshots.has(key)).toBe(true);
  });
});
