import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { BY_SCHEDULE, BY_STORE } from "#/operator/controllers/backup/backup-indexes.ts";
import type { ControllerDependencies } from "#/operator/controllers/controller-dependencies.ts";
import { EtcdBackupScheduleController } from "#/operator/controllers/backup/etcd-backup-schedule-controller.ts";
import type { EtcdBackupScheduleSpecInput } from "#/operator/types/backup/etcd-backup-schedule.ts";
import { timestamp } from "#/operator/types/condition.ts";
import {
  BUCKET,
  etcdBackup,
  etcdBackupSchedule,
  etcdBackupStore,
  etcdCluster,
  etcdRestore,
} from "#/test/support/operator/operator-objects.ts";
import { ControllerFixture, healthyStatus } from "./controller-fixture.ts";

const MINUTE = 60_000;
const HOUR = 60 * MINUTE;

let fixture: ControllerFixture;
beforeEach(async () => {
  fixture = await ControllerFixture.start();
  await fixture.put("stores", etcdBackupStore(BUCKET));
  await fixture.put("clusters", { ...etcdCluster(), status: healthyStatus() } as never);
});
afterEach(() => fixture.stop());

const createController = (dependencies: ControllerDependencies) => new EtcdBackupScheduleController(dependencies);
const reconcileUntilSettled = () => fixture.drive(createController(fixture.dependencies), "ns/h");
const status = () => fixture.status("schedules", "h");
const readyCondition = () => fixture.condition("schedules", "h", "Ready");
const clusterUid = () => fixture.get("clusters", "x").metadata.uid;
const backupNames = () => fixture.names("backups");

/** Advances the clock to `hours` and `minutes` after the start of the current hour. */
function advanceToHour(hours: number, minutes = 0): void {
  const { clock } = fixture.harness;
  clock.advance(Math.floor(fixture.nowMs / HOUR) * HOUR + hours * HOUR + minutes * MINUTE - fixture.nowMs);
}

/** Returns the name of the backup that is scheduled for a time. */
function backupNameAt(ms: number): string {
  return `h-${new Date(ms).toISOString().replaceAll(/\D/g, "").slice(0, 14)}`;
}

async function createSchedule(spec: Partial<EtcdBackupScheduleSpecInput> = {}): Promise<void> {
  await fixture.put("schedules", etcdBackupSchedule(spec));
}

async function finishBackup(name: string, phase: "Verified" | "Failed"): Promise<void> {
  const now = timestamp(fixture.nowMs);
  fixture.setStatus("backups", name, {
    phase,
    clusterUID: clusterUid(),
    revision: 1,
    ...(phase === "Verified" && { completedAt: now }),
    conditions: [
      {
        type: "Failed",
        status: phase === "Failed" ? "True" : "False",
        reason: "StoreRefused",
        message: "wrong key",
        lastTransitionTime: now,
      },
    ],
  });
  await fixture.waitForCaches();
}

/** Creates a backup that belongs to the schedule and finished `hoursAgo` hours ago. */
async function createOldBackup(
  name: string,
  hoursAgo: number,
  phase: "Verified" | "Failed" = "Verified",
): Promise<void> {
  const time = timestamp(fixture.nowMs - hoursAgo * HOUR);
  await fixture.put("backups", {
    ...etcdBackup({}, name),
    metadata: { ...etcdBackup({}, name).metadata, labels: { "kvorum.io/schedule": "h" } },
    status: {
      phase,
      clusterUID: clusterUid(),
      completedAt: time,
      conditions: [{ type: "Failed", status: "True", reason: "r", message: "m", lastTransitionTime: time }],
    },
  } as never);
}

describe("a schedule", () => {
  test("a schedule starts a backup at each scheduled time and reports the next time", async () => {
    await createSchedule();
    const { result } = await reconcileUntilSettled();
    expect(backupNames()).toEqual([]);
    const first = Math.ceil(fixture.nowMs / HOUR) * HOUR;
    expect(status()).toMatchObject({ nextScheduleTime: timestamp(first), skippedRuns: 0, active: [] });
    expect(readyCondition()).toBe("True Scheduled");
    expect(fixture.nowMs + (result?.requeueAfterMs ?? 0)).toBeGreaterThanOrEqual(first);

    fixture.harness.clock.advance(result?.requeueAfterMs ?? 0);
    await reconcileUntilSettled();
    const name = backupNameAt(first);
    expect(backupNames()).toEqual([name]);
    expect(fixture.get("backups", name)).toMatchObject({
      metadata: {
        labels: { "kvorum.io/schedule": "h", "kvorum.io/cluster": "x" },
        annotations: { "kvorum.io/scheduled-for": timestamp(first) },
      },
      spec: { clusterRef: { name: "x" }, storeRef: { name: "s" }, deletionPolicy: "Expire" },
    });
    expect(status()).toMatchObject({
      lastScheduleTime: timestamp(first),
      nextScheduleTime: timestamp(first + HOUR),
      active: [{ name }],
    });

    await finishBackup(name, "Verified");
    await reconcileUntilSettled();
    expect(status()).toMatchObject({ lastSuccessfulTime: timestamp(fixture.nowMs), active: [] });
    advanceToHour(1);
    await reconcileUntilSettled();
    expect(backupNames()).toEqual([name, backupNameAt(first + HOUR)]);
  });

  test("a schedule causes no API writes while no backup is due", async () => {
    await createSchedule();
    await reconcileUntilSettled();
    const before = fixture.writes;
    fixture.harness.clock.advance(1000);
    await reconcileUntilSettled();
    expect(fixture.writes).toBe(before);
  });

  test("a reconcile lists the schedule's backups and the store's restores only once, even if it starts a backup", async () => {
    for (const hours of [1, 2, 3]) await createOldBackup(`b${String(hours)}`, hours);
    await createSchedule({ immediate: true, retention: { keepLast: 5 } });
    const backups = vi.spyOn(fixture.dependencies.informers.backups, "byIndex");
    const restores = vi.spyOn(fixture.dependencies.informers.restores, "byIndex");
    await createController(fixture.dependencies).reconcile("ns/h");
    expect(backups.mock.calls.filter(([index]) => index === BY_SCHEDULE)).toHaveLength(1);
    expect(restores.mock.calls.filter(([index]) => index === BY_STORE)).toHaveLength(1);
    expect(status()["active"]).toHaveLength(1);
  });

  test("a schedule skips runs while a backup is running, and counts and reports them", async () => {
    await createSchedule();
    await reconcileUntilSettled();
    advanceToHour(1);
    await reconcileUntilSettled();
    const [first = ""] = backupNames();
    advanceToHour(1, 5);
    await reconcileUntilSettled();
    advanceToHour(1, 5);
    await reconcileUntilSettled();
    expect(backupNames()).toEqual([first]);
    expect(status()).toMatchObject({ skippedRuns: 2, active: [{ name: first }] });
    const skipped = (await fixture.events()).filter((event) => event.startsWith("BackupSkipped"));
    expect(skipped).toHaveLength(2);
    expect(skipped[0]).toContain(`${first} is still running, and concurrencyPolicy is Forbid`);
    await finishBackup(first, "Verified");
    await reconcileUntilSettled();
    expect(backupNames()).toEqual([first]);
    advanceToHour(1);
    await reconcileUntilSettled();
    expect(backupNames()).toHaveLength(2);
    expect(status()).toMatchObject({ skippedRuns: 2 });
  });

  test("a schedule starts only the newest of several missed runs, unless the starting deadline has passed", async () => {
    await createSchedule({ startingDeadlineSeconds: 600 });
    await reconcileUntilSettled();
    advanceToHour(3, 9);
    await reconcileUntilSettled();
    expect(backupNames()).toEqual([backupNameAt(fixture.nowMs - 9 * MINUTE)]);
    expect(status()["skippedRuns"]).toBe(2);
    await finishBackup(backupNames()[0] ?? "", "Verified");
    advanceToHour(1, 11);
    await reconcileUntilSettled();
    expect(backupNames()).toHaveLength(1);
    expect(status()["skippedRuns"]).toBe(3);
    expect((await fixture.events()).at(-1)).toContain("startingDeadlineSeconds allows 600 seconds");
  });

  test("a schedule starts exactly one backup at once if immediate is set", async () => {
    await createSchedule({ immediate: true });
    await reconcileUntilSettled();
    const created = Date.parse(String(fixture.get("schedules", "h").metadata["creationTimestamp"]));
    expect(backupNames()).toEqual([backupNameAt(created)]);
    await finishBackup(backupNames()[0] ?? "", "Verified");
    await fixture.delete("backups", backupNames()[0] ?? "");
    await reconcileUntilSettled();
    expect(backupNames()).toEqual([]);
  });

  test("a schedule starts the immediate backup even if the cluster does not exist yet", async () => {
    await fixture.delete("clusters", "x");
    await createSchedule({ immediate: true });
    await reconcileUntilSettled();
    expect(backupNames()).toHaveLength(1);
    expect(readyCondition()).toBe("False ClusterNotFound");
  });

  test("a schedule skips a run if the cluster does not exist", async () => {
    await createSchedule();
    await reconcileUntilSettled();
    await fixture.delete("clusters", "x");
    advanceToHour(1);
    await reconcileUntilSettled();
    expect(backupNames()).toEqual([]);
    expect(readyCondition()).toBe("False ClusterNotFound");
    expect(status()["skippedRuns"]).toBe(1);
    await fixture.put("clusters", { ...etcdCluster(), status: healthyStatus() } as never);
    await reconcileUntilSettled();
    expect(readyCondition()).toBe("True Scheduled");
  });

  test("a suspended schedule starts no backups, and neither runs nor counts the missed ones after it resumes", async () => {
    await createSchedule();
    await reconcileUntilSettled();
    await fixture.patch("schedules", "h", { spec: { suspend: true } });
    await reconcileUntilSettled();
    expect(readyCondition()).toBe("False Suspended");
    expect(status()["nextScheduleTime"]).toBeUndefined();
    advanceToHour(5);
    await reconcileUntilSettled();
    await fixture.patch("schedules", "h", { spec: { suspend: false } });
    await reconcileUntilSettled();
    expect(backupNames()).toEqual([]);
    expect(status()).toMatchObject({ skippedRuns: 0, nextScheduleTime: timestamp(fixture.nowMs + HOUR) });
  });

  test("a change of the cron expression takes effect", async () => {
    await createSchedule({ schedule: "0 0 1 1 *" });
    await reconcileUntilSettled();
    await fixture.patch("schedules", "h", { spec: { schedule: "30 * * * *" } });
    await reconcileUntilSettled();
    advanceToHour(1, 31);
    await reconcileUntilSettled();
    expect(backupNames()).toEqual([backupNameAt(fixture.nowMs - MINUTE)]);
    expect(status()["skippedRuns"]).toBeLessThanOrEqual(1);
  });

  test.each([
    ["50-10 * * * *", "UTC", "is invalid"],
    ["0 0 31 2 *", "UTC", "never matches"],
    ["0 * * * *", "Mars/Base", "unknown time zone"],
  ])(
    "an invalid schedule (%s in %s) reports the problem without failing the reconcile",
    async (text, timeZone, problem) => {
      await createSchedule({ schedule: text, timeZone });
      await reconcileUntilSettled();
      expect(readyCondition()).toBe("False InvalidSchedule");
      expect(JSON.stringify(status())).toContain(problem);
      await fixture.patch("schedules", "h", { spec: { schedule: "0 * * * *", timeZone: "UTC" } });
      await reconcileUntilSettled();
      expect(readyCondition()).toBe("True Scheduled");
    },
  );

  test("a schedule is not ready after a failed backup, until a backup succeeds", async () => {
    await createSchedule();
    await reconcileUntilSettled();
    advanceToHour(1);
    await reconcileUntilSettled();
    await finishBackup(backupNames()[0] ?? "", "Failed");
    await reconcileUntilSettled();
    expect(readyCondition()).toBe("False LastBackupFailed");
    advanceToHour(1);
    await reconcileUntilSettled();
    await finishBackup(backupNames()[1] ?? "", "Verified");
    await reconcileUntilSettled();
    expect(readyCondition()).toBe("True Scheduled");
  });
});

describe("the retention of a schedule", () => {
  test("retention deletes excess backups, but not manual ones or those of another schedule or cluster", async () => {
    for (const hours of [1, 2, 3, 4]) await createOldBackup(`b${String(hours)}`, hours);
    await fixture.put("backups", etcdBackup({}, "by-hand"));
    await createOldBackup("other", 900);
    await fixture.patch("backups", "other", { metadata: { labels: { "kvorum.io/schedule": "other" } } });
    await createOldBackup("elsewhere", 900);
    await fixture.patch("backups", "elsewhere", { spec: { clusterRef: { name: "y" } } });
    await createSchedule({ retention: { keepLast: 2 } });
    await reconcileUntilSettled();
    expect(backupNames()).toEqual(["b1", "b2", "by-hand", "elsewhere", "other"]);
    expect((await fixture.events()).filter((event) => event.startsWith("BackupDeleted"))).toHaveLength(2);
  });

  test("retention keeps the backups of a cluster that was deleted and re-created empty with the same name", async () => {
    for (const hours of [30, 40]) await createOldBackup(`before-${String(hours)}`, hours);
    for (const name of ["before-30", "before-40"]) fixture.setStatus("backups", name, { clusterUID: "former" });
    for (const hours of [1, 2, 3]) await createOldBackup(`b${String(hours)}`, hours);
    await createSchedule({ retention: { keepLast: 2 } });
    await reconcileUntilSettled();
    expect(backupNames()).toEqual(["b1", "b2", "before-30", "before-40"]);
    expect(status()["retained"]).toEqual([
      { name: "before-30", reason: "EarlierData" },
      { name: "before-40", reason: "EarlierData" },
    ]);
  });

  test("retention keeps the backup with which the archive reaches back far enough", async () => {
    for (const hours of [1, 200, 300]) await createOldBackup(`b${String(hours)}`, hours);
    await createSchedule({ retention: { keepLast: 1 }, archive: {} });
    await reconcileUntilSettled();
    expect([backupNames(), status()["retained"]]).toEqual([["b1", "b200"], [{ name: "b200", reason: "Archive" }]]);
  });

  test("retention always keeps the newest verified backup, and keeps a backup that is being restored until the restore completes", async () => {
    for (const hours of [30, 40, 50]) await createOldBackup(`b${String(hours)}`, hours);
    await createOldBackup("f20", 20, "Failed");
    await fixture.put("restores", {
      ...etcdRestore({ source: { backupRef: { name: "b50" } } }),
      status: { phase: "Fetching" },
    } as never);
    await createSchedule({ retention: { maxAge: "10h" } });
    await reconcileUntilSettled();
    expect(backupNames()).toEqual(["b30", "b50"]);
    expect(status()["retained"]).toEqual([
      { name: "b30", reason: "LastVerified" },
      { name: "b50", reason: "Restoring" },
    ]);
    fixture.setStatus("restores", "r", { phase: "Completed" });
    await fixture.waitForCaches();
    await reconcileUntilSettled();
    expect(backupNames()).toEqual(["b30"]);
  });

  test("retention keeps a backup whose restore starts during the reconcile", async () => {
    for (const hours of [1, 2]) await createOldBackup(`b${String(hours)}`, hours);
    await createSchedule({ retention: { keepLast: 1 } });
    const reconciling = createController(fixture.dependencies).reconcile("ns/h");
    fixture.dependencies.informers.restores.remember(etcdRestore({ source: { backupRef: { name: "b2" } } }));
    await reconciling;
    expect(backupNames()).toEqual(["b1", "b2"]);
  });

  test("retention keeps a backup whose snapshot a restore reads by key, until the restore finishes", async () => {
    for (const hours of [1, 2, 3]) await createOldBackup(`b${String(hours)}`, hours);
    for (const name of backupNames()) fixture.setStatus("backups", name, { key: `${name}/snapshot.db` });
    const snapshot = { storeRef: { name: "s" }, key: "b3/snapshot.db" };
    await fixture.put("restores", {
      ...etcdRestore({ source: { snapshot } }),
      status: { phase: "Fetching", snapshot },
    } as never);
    await createSchedule({ retention: { keepLast: 1 } });
    await reconcileUntilSettled();
    expect(backupNames()).toEqual(["b1", "b3"]);
    fixture.setStatus("restores", "r", { phase: "Failed" });
    await fixture.waitForCaches();
    await reconcileUntilSettled();
    expect(backupNames()).toEqual(["b1"]);
  });

  test("retention does not count a backup that is already being deleted", async () => {
    for (const hours of [1, 2, 3]) await createOldBackup(`b${String(hours)}`, hours);
    await fixture.patch("backups", "b1", { metadata: { finalizers: ["kvorum.io/backup"] } });
    await fixture.delete("backups", "b1");
    await createSchedule({ retention: { keepLast: 1 } });
    await reconcileUntilSettled();
    expect(backupNames()).toEqual(["b1", "b2"]);
    expect(status()["retained"]).toEqual([{ name: "b1", reason: "Deleting" }]);
  });

  test("the schedule is requeued for the time when the next backup reaches maxAge", async () => {
    for (const hours of [1, 2]) await createOldBackup(`b${String(hours)}`, hours);
    await createSchedule({ schedule: "0 0 1 1 *", retention: { maxAge: "150m" } });
    const { result } = await reconcileUntilSettled();
    expect(result?.requeueAfterMs).toBeGreaterThan(29 * MINUTE);
    expect(result?.requeueAfterMs).toBeLessThan(31 * MINUTE);
  });
});

describe("crashes, concurrent operators and conflicts", () => {
  test("a crash after creating a backup neither creates a second one nor counts a skipped run", async () => {
    await createSchedule();
    await reconcileUntilSettled();
    advanceToHour(1);
    await fixture.crashAt("after-create-backup", createController, "ns/h");
    expect(backupNames()).toEqual([backupNameAt(fixture.nowMs)]);
    expect(status()).toMatchObject({ lastScheduleTime: timestamp(fixture.nowMs), skippedRuns: 0 });
  });

  test("a backup is deleted after the restart if the operator crashes before deleting it", async () => {
    await createSchedule({ retention: { keepLast: 1 } });
    await reconcileUntilSettled();
    for (let hour = 0; hour < 2; hour++) {
      advanceToHour(1);
      await reconcileUntilSettled();
      if (hour === 0) await finishBackup(backupNames()[0] ?? "", "Verified");
    }
    await finishBackup(backupNames()[1] ?? "", "Verified");
    const [, newest] = backupNames();
    await fixture.crashAt("before-delete-backup", createController, "ns/h");
    expect(backupNames()).toEqual([newest]);
  });

  test("two concurrent operators create only one backup", async () => {
    await createSchedule();
    await reconcileUntilSettled();
    advanceToHour(1);
    const first = fixture.dependencies;
    const second = await fixture.startOperator();
    await Promise.allSettled([createController(first).reconcile("ns/h"), createController(second).reconcile("ns/h")]);
    await reconcileUntilSettled();
    expect(backupNames()).toEqual([backupNameAt(fixture.nowMs)]);
    expect(status()).toMatchObject({ lastScheduleTime: timestamp(fixture.nowMs), skippedRuns: 0 });
  });

  test("a conflict on every write does not change the outcome", async () => {
    fixture.conflictOnce();
    await createSchedule({ retention: { keepLast: 1 } });
    await reconcileUntilSettled();
    advanceToHour(1);
    await reconcileUntilSettled();
    await finishBackup(backupNames()[0] ?? "", "Verified");
    advanceToHour(1);
    await reconcileUntilSettled();
    const [, newest = ""] = backupNames();
    await finishBackup(newest, "Verified");
    const { conflicts } = await reconcileUntilSettled();
    expect(conflicts).toBeGreaterThan(0);
    expect(backupNames()).toEqual([newest]);
    expect(status()).toMatchObject({ skippedRuns: 0, lastScheduleTime: timestamp(fixture.nowMs) });
  });
});
