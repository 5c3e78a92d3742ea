import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { findCondition } from "#/operator/types/condition.ts";
import { ANNOTATIONS, FINALIZERS } from "#/operator/types/names.ts";
import { etcdBackupSchedule, etcdCluster, etcdRestore, PLAIN } from "#/test/support/operator/operator-objects.ts";
import { createHealthyCluster, isClusterHealthy, loseQuorum, requestRecovery } from "./scenarios.ts";
import { Simulation } from "./simulation.ts";

const SPEC = { replicas: 3, storage: { size: "1Gi" }, deletionPolicy: "Delete", ...PLAIN };
const BILLION = 1e9;
let simulation;
let objects;
let restores = 0;
beforeEach(async () => {
  simulation = await Simulation.start();
  ({ objects } = simulation);
  await createHealthyCluster(simulation, SPEC);
  simulation.eventsPerReconcile = Infinity;
  simulation.hasDisasters = true;
  objects.create("schedules", etcdBackupSchedule({ schedule: "@daily", immediate: true }));
  await settle();
  await passDays(1);
});
afterEach(() => simulation.stop());

const settle = () => simulation.runUntil("the simulation settles", () => true);
const keys = () => [...simulation.environment.jobs.stores.snapshots.keys()];
const uid = () => simulation.cluster().metadata.uid;
const latest = (fields) => ({ latest: { storeRef: { name: "s" }, clusterName: "x", ...fields } });
const byKey = (key) => ({ snapshot: { storeRef: { name: "s" }, key } });
const findLatest = () =>
  simulation.environment.jobs.stores.findLatest("s3://backups/team", { namespace: "ns", cluster: "x" });

async function passDays(days) {
  for (let day = 0; day < days; day++) {
    simulation.passTime(86_400_000);
    await settle();
  }
}

async function deleteAll(...kinds) {
  for (const kind of kinds) for (const { metadata } of objects.list(kind)) objects.delete(kind, metadata.name);
  await settle();
}

async function createAgain(spec = {}) {
  await deleteAll("clusters");
  objects.create("clusters", etcdCluster({ ...SPEC, ...spec }));
  await simulation.runUntil("it is healthy", () => isClusterHealthy(simulation));
}

async function restore(source, spec = {}) {
  const name = `r${++restores}`;
  objects.create("restores", etcdRestore({ source, template: SPEC, ...spec }, name));
  const status = () => objects.get("restores", name).status;
  await simulation.runUntil("the restore ends", () => ["Completed", "Failed"].includes(status()?.phase));
  return status();
}

describe("a lost cluster that is created again without its data", () => {
  let lost;
  let lostKeys;
  beforeEach(async () => {
    [lost, lostKeys] = [uid(), keys()];
    await createAgain();
    await passDays(1);
  });

  test("makes latest fail and list both clusters, until the lost one is restored in place", async () => {
    const failed = findCondition((await restore(latest())).conditions, "Failed");
    expect(failed.reason).toBe("SeveralClusters");
    for (const id of [lost, uid()]) expect(failed.message).toContain(`source.latest.clusterUID to ${id} (last backup`);
    const { snapshot } = await restore(latest({ clusterUID: lost }), { clusterName: "x", inPlace: true });
    expect(snapshot.key).toBe(lostKeys.at(-1));
    await passDays(1);
    expect(await findLatest()).toMatchObject({ key: keys().at(-1), clusterUID: uid() });
  });

  test("loses no backup to the retention, and none of them is rehearsed", async () => {
    objects.patch("schedules", "h", { spec: { retention: { maxAge: "1h" }, rehearsal: { schedule: "@daily" } } });
    for (let day = 0; day < 3; day++) {
      await passDays(1);
      const { backup } = objects.get("schedules", "h").status.rehearsal;
      expect(lostKeys.join()).not.toContain(backup ?? "none yet");
    }
    expect(objects.get("schedules", "h").status.lastRehearsal).toBeDefined();
    expect(keys().filter((key) => key.includes(`/${lost}/`))).toEqual(lostKeys);
    expect(keys().length).toBeLessThanOrEqual(lostKeys.length + 2);
  });
});

test("no retention deletes the backups of a cluster that is gone", async () => {
  const before = keys();
  await deleteAll("clusters");
  objects.patch("schedules", "h", { spec: { retention: { maxAge: "1h" } } });
  await passDays(1);
  expect([before.length, keys()]).toEqual([2, before]);
});

test.each([
  ["an EtcdRestore", () => deleteAll("clusters").then(() => restore(latest(), { clusterName: "x" }))],
  [
    "bootstrap.restore, without any EtcdBackup",
    () => deleteAll("backups").then(() => createAgain({ bootstrap: { restore: byKey(keys()[0]).snapshot } })),
  ],
  [
    "a restore in place by key, without any EtcdBackup",
    async () => {
      await deleteAll("backups");
      await createAgain();
      await restore(byKey(keys()[0]), { clusterName: "x", inPlace: true });
    },
  ],
  [
    "a restore and a recovery, with no backup in between",
    async () => {
      await createAgain();
      await restore(latest(), { clusterName: "x", inPlace: true });
      await loseQuorum(simulation);
      requestRecovery(simulation);
      await simulation.runUntil("it has recovered", () => isClusterHealthy(simulation));
    },
  ],
  [
    "an adoption",
    async () => {
      await simulation.settle({ deletionPolicy: "Retain" });
      await createAgain({ bootstrap: { adopt: uid() } });
    },
  ],
])("latest follows a cluster through %s", async (_, replace) => {
  const former = uid();
  await replace();
  await passDays(1);
  expect(uid()).not.toBe(former);
  expect(await findLatest()).toMatchObject({ key: keys().at(-1), clusterUID: uid() });
});

describe("the revision of a restored cluster", () => {
  test("jumps, unless the owner declines", async () => {
    const kept = await restore(latest(), { clusterName: "kept", bumpRevision: false });
    expect(kept.restoredRevision).toBe(kept.snapshot.revision);
    expect((await restore(latest())).restoredRevision).toBeGreaterThanOrEqual(BILLION);
  });

  test("is above that of an earlier restore of the same snapshot", async () => {
    const first = await restore(latest());
    await deleteAll("clusters");
    const second = await restore(latest(), { clusterName: "z" });
    expect(second.restoredRevision).toBeGreaterThanOrEqual(first.restoredRevision + BILLION);
  });

  test("is above a later jump of the original that only the store knows", async () => {
    const { restoredRevision } = await restore(latest(), { clusterName: "x", inPlace: true });
    await passDays(1);
    await deleteAll("schedules", "restores", "backups", "clusters");
    expect((await restore(byKey(keys()[0]))).restoredRevision).toBeGreaterThanOrEqual(restoredRevision + BILLION);
  });
});

/** Makes the EtcdBackups look as b60c2525 has stored them. */
function storeAsLastRelease() {
  for (const { metadata } of objects.list("backups"))
    objects.patch("backups", metadata.name, {
      metadata: { annotations: { [ANNOTATIONS.exactPolicy]: null }, finalizers: [FINALIZERS.backup] },
      spec: { deletionPolicy: "Delete" },
    });
}

describe("a scheduled snapshot", () => {
  const origins = [
    ["is new", () => {}],
    ["is stored", () => Promise.resolve(storeAsLastRelease()).then(settle)],
    ["is stored, and the operator has not yet seen it", storeAsLastRelease],
  ];

  test.each(origins)("stays restorable if its EtcdBackup %s, and is deleted", async (_, prepare) => {
    const before = keys();
    await prepare();
    await deleteAll("backups", "schedules");
    expect([objects.list("backups"), keys()]).toEqual([[], before]);
    expect(await restore(latest())).toMatchObject({ phase: "Completed", snapshot: { key: before[1] } });
  });

  test.each(origins)("goes with the retention if its EtcdBackup %s", async (_, prepare) => {
    const before = keys();
    await prepare();
    await simulation.settle();
    objects.patch("schedules", "h", { spec: { retention: { keepLast: 1 } } });
    await settle();
    expect(keys()).toEqual([before[1]]);
  });

  test.each(origins.slice(0, 2))("follows a person's policy if its EtcdBackup %s", async (_, prepare) => {
    const before = keys();
    await prepare();
    const [older, newer] = objects.list("backups").map(({ metadata }) => metadata.name);
    objects.patch("backups", older, { spec: { deletionPolicy: "Retain" } });
    objects.patch("backups", newer, { spec: { deletionPolicy: "Delete" } });
    objects.patch("schedules", "h", { spec: { retention: { keepLast: 1 } } });
    await settle();
    await deleteAll("backups");
    expect(keys()).toEqual([before[0]]);
  });
});
