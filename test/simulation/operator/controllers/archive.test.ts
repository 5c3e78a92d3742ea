import { afterEach, beforeEach, expect, test } from "vitest";
import { findCondition } from "#/operator/types/condition.ts";
import {
  etcdBackup,
  etcdBackupSchedule,
  etcdBackupStore,
  etcdRestore,
  VOLUME,
} from "#/test/support/operator/operator-objects.ts";
import { collectEvents } from "./other-tools.ts";
import { IMAGE_WITHOUT_HOLD } from "./simulated-members.ts";
import { Simulation } from "./simulation.ts";
import { createHealthyCluster } from "./scenarios.ts";

let simulation;
beforeEach(async () => {
  simulation = await Simulation.start();
  await createHealthyCluster(simulation);
  simulation.environment.jobs.stores.archives.set(simulation.members.allRafts[0], []);
});
afterEach(() => simulation.stop());

const scheduleStatus = () => simulation.objects.get("schedules", "h").status;
const archivingCondition = () => findCondition(scheduleStatus().conditions, "Archiving");
const backups = () => simulation.objects.list("backups");
const hasArchiver = () => simulation.objects.find("deployments", "h-archiver") !== undefined;

/**
 * Creates the archiver's pod if it is missing, and makes it report the given state. The archiver continuously writes a
 * cluster's changes to the archive in the backup store.
 */
async function reportArchiveState(archive, extraState = {}) {
  if (!simulation.objects.find("pods", "archiver")) {
    const { metadata } = simulation.objects.get("deployments", "h-archiver").spec.template;
    simulation.objects.create("pods", {
      kind: "Pod",
      metadata: { ...metadata, name: "archiver" },
      spec: { containers: [] },
    });
    simulation.objects.setStatus("pods", "archiver", { podIP: "10.9.9.9" });
  }
  simulation.members.archiverState = {
    archive: { clusterID: simulation.cluster().status.clusterID, ...archive },
    ...extraState,
  };
  await simulation.settle();
}

async function createArchivingSchedule(spec = {}) {
  simulation.objects.create("schedules", etcdBackupSchedule({ schedule: "@yearly", archive: {}, ...spec }));
  await simulation.settle();
}

test("takes an unscheduled backup for an archive that has none, at most once in 15 minutes", async () => {
  await createArchivingSchedule();
  expect(archivingCondition().reason).toBe("ArchiverNotRunning");
  await reportArchiveState({}, { backupReason: "Gap", backupCause: "a gap" });
  await simulation.advanceDays(0.001);
  await reportArchiveState({}, { backupReason: "Gap", backupCause: "a gap, in other words" });
  await simulation.advanceDays(0.004);
  expect([backups().length, archivingCondition().reason]).toEqual([1, "WaitingForBackup"]);
  await simulation.advanceDays(0.006);
  expect(backups()).toHaveLength(2);
  await reportArchiveState({ recoverableFrom: "2026-11-01T10:00:00Z", revision: 9, lagSeconds: 1 });
  expect([archivingCondition().status, scheduleStatus().archive.revision]).toEqual(["True", 9]);
});

test("removes the archiver during hibernation and when spec.archive is removed", async () => {
  await createArchivingSchedule();
  await simulation.settle({ replicas: 0 });
  expect([hasArchiver(), archivingCondition().reason, scheduleStatus().archive.lagSeconds]).toEqual([
    false,
    "Hibernated",
    undefined,
  ]);
  await simulation.settle({ replicas: 3 });
  expect(hasArchiver()).toBe(true);
  simulation.objects.patch("schedules", "h", { spec: { archive: null } });
  await simulation.settle();
  expect([hasArchiver(), archivingCondition(), scheduleStatus().archive]).toEqual([false, undefined, undefined]);
});

test("rejects a backup store on a volume that only one node can mount", async () => {
  simulation.objects.create("stores", etcdBackupStore(VOLUME, "v"));
  simulation.objects.create("claims", {
    kind: "PersistentVolumeClaim",
    metadata: { name: "backups" },
    spec: { accessModes: ["ReadWriteOnce"] },
  });
  await createArchivingSchedule({ storeRef: { name: "v" } });
  expect([hasArchiver(), archivingCondition().reason]).toEqual([false, "StoreNotShared"]);
});

test("a backup from the archive needs no cluster, and never counts as the cluster's last backup", async () => {
  simulation.objects.create("backups", etcdBackup({ fromArchive: { revision: 3 } }));
  simulation.objects.create("backups", etcdBackup({ clusterRef: { name: "gone" }, fromArchive: {} }, "other"));
  await simulation.settle();
  const { command } = simulation.objects.get("jobs", "b-upload").spec.template.spec.containers[0];
  expect(command).toContain('--from-archive={"revision":3}');
  expect(backups().map(({ status }) => status.phase)).toEqual(["Verified", "Verified"]);
  expect(simulation.cluster().status.lastBackup).toBeUndefined();
});

const WINDOW = { recoverableFrom: "2026-11-01T10:00:00.000Z", time: "2026-11-01T11:00:00.000Z", revision: 9 };

test("a rebuild of the newest revision learns how far the archive of a suspended schedule has reached", async () => {
  await createArchivingSchedule();
  await reportArchiveState({}, { backupReason: "NoBackup", backupCause: "a start" });
  await reportArchiveState({ ...WINDOW, revision: 9_000_000 });
  simulation.objects.patch("schedules", "h", { spec: { suspend: true } });
  await simulation.settle();
  simulation.objects.create("backups", etcdBackup({ fromArchive: {} }));
  await simulation.settle();
  const { clusterID } = simulation.cluster().status;
  const stored = [{ clusterID, revision: 9_000_000, source: "EtcdBackupSchedule h", isCurrent: true }];
  const { command } = simulation.objects.get("jobs", "b-upload").spec.template.spec.containers[0];
  expect(command.find((flag) => flag.startsWith("--from-archive="))).toBe(
    `--from-archive=${JSON.stringify({ stored })}`,
  );
});

test("a gap in the archive sets Archiving to False, raises one event, and triggers a backup even right after the initial backup", async () => {
  const events = collectEvents(simulation);
  await createArchivingSchedule();
  await reportArchiveState({}, { backupReason: "NoBackup", backupCause: "a start", isInterrupted: true });
  await simulation.advanceDays(0.001);
  await reportArchiveState(WINDOW);
  const gap = { backupReason: "Gap", backupCause: "a gap", gapCause: "it was deleted", isInterrupted: true };
  await reportArchiveState({ ...WINDOW, lastGap: "revisions 10 to 20" }, gap);
  await simulation.advanceDays(0.001);
  expect([backups().length, archivingCondition().status, scheduleStatus().archive.revision]).toEqual([2, "False", 9]);
  expect(archivingCondition().message).toMatch(
    /^nothing after revision 9 can be restored; a gap: the schedule takes one at /,
  );
  expect(events.filter((event) => event.startsWith("ArchiveGap"))).toEqual([
    expect.stringContaining("the archive lacks revisions 10 to 20: it was deleted"),
  ]);
});

test("keeps the archiver during an in-place restore, and records the end of the previous archive in the status", async () => {
  await createArchivingSchedule();
  await reportArchiveState({ ...WINDOW, lastGap: "revisions 2 to 3" });
  const { clusterID } = simulation.cluster().status;
  const { uid } = simulation.objects.get("deployments", "h-archiver").metadata;
  simulation.objects.create("backups", etcdBackup());
  simulation.objects.create("restores", etcdRestore({ clusterName: "x", inPlace: true }));
  const restore = () => simulation.objects.get("restores", "r").status;
  await simulation.runUntil("it is restored", () => restore()?.phase === "Completed");
  await simulation.advanceDays(0.001);
  expect(simulation.objects.get("deployments", "h-archiver").metadata.uid).toBe(uid);
  await reportArchiveState({});
  await simulation.advanceDays(0.001);
  expect([scheduleStatus().archive.previous, scheduleStatus().archive.lastGap]).toEqual([
    { clusterID, revision: WINDOW.revision },
    undefined,
  ]);
});

test("the Job that checks a backup for an in-place restore references the first claim without mounting it", async () => {
  simulation.objects.create("backups", etcdBackup());
  simulation.objects.create("restores", etcdRestore({ clusterName: "x", inPlace: true }));
  const checkJob = () => simulation.objects.list("jobs").find(({ metadata }) => metadata.name.includes("-check-"));
  for (let round = 0; round < 50 && !checkJob(); round++) await simulation.runRound();
  const { spec } = checkJob().spec.template;
  const { name } = spec.volumes.find(({ persistentVolumeClaim }) => persistentVolumeClaim?.claimName === "data-x-0");
  expect(spec.containers[0].volumeMounts.map((mount) => mount.name)).not.toContain(name);
});

test("a rehearsal (a trial restore) rebuilds the revision in status.archive, and its failure message names the archive", async () => {
  await createArchivingSchedule({ immediate: true });
  await reportArchiveState(WINDOW);
  simulation.objects.patch("schedules", "h", { spec: { rehearsal: { schedule: "@hourly" } } });
  const restorableAfter = async (days) => {
    for (const stepDays of [days, 0.0001, 0.0001, 0.0001]) await simulation.advanceDays(stepDays);
    return findCondition(scheduleStatus().conditions, "Restorable");
  };
  expect((await restorableAfter(0)).message).toContain("includes a rebuild of the revision in status.archive");
  simulation.environment.jobs.rehearsalFailure = "ArchiveBroken";
  expect(await restorableAfter(1 / 24)).toMatchObject({
    status: "False",
    message: expect.stringContaining("the revision in status.archive cannot be restored"),
  });
});

test("the recovery window of a suspended schedule shrinks as its backups are deleted", async () => {
  await createArchivingSchedule({ schedule: "@hourly", immediate: true });
  const timeFromNow = (ms) => new Date(simulation.clock.nowMs + ms).toISOString();
  const recoverableFrom = timeFromNow(5000);
  await simulation.advanceDays(1 / 24);
  const window = { recoverableFrom, time: timeFromNow(60_000), revision: 100_000 };
  await reportArchiveState(window);
  await simulation.advanceDays(0.001);
  simulation.objects.patch("schedules", "h", { spec: { suspend: true } });
  await simulation.settle();
  expect(scheduleStatus().archive).toMatchObject(window);
  const [first, second] = backups().toSorted((a, b) => a.metadata.name.localeCompare(b.metadata.name));
  simulation.objects.delete("backups", first.metadata.name);
  await simulation.settle();
  expect(Date.parse(scheduleStatus().archive.recoverableFrom)).toBeGreaterThan(Date.parse(second.status.completedAt));
  simulation.objects.delete("backups", second.metadata.name);
  await simulation.settle();
  expect(Object.keys(scheduleStatus().archive)).toEqual(["clusterID"]);
});

test("the archiver leaves a dead node soon, is replaced without waiting for its old pod, and does not pin its node", async () => {
  await createArchivingSchedule();
  const { strategy, template } = simulation.objects.get("deployments", "h-archiver").spec;
  expect(strategy?.type).not.toBe("Recreate");
  expect(template.spec.tolerations).toMatchObject([{ tolerationSeconds: 15 }, { tolerationSeconds: 15 }]);
  expect(template.metadata.annotations).toEqual({
    "cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes": "tmp",
  });
});

const processes = () => [...simulation.members.processes.values()].filter(({ cluster }) => cluster === "x");
const holdRequests = () => simulation.members.calls.filter((call) => call === "compaction-hold").length;

/** Returns the revision at which each member's automatic compaction waits, after the next reconciles. */
async function heldRevisions() {
  await simulation.advanceDays(0.001);
  return processes().map((process) => simulation.members.compactionHoldOf(process).revision);
}

test("every member's compaction waits at the archived revision while the archiver is down, and no pod restarts", async () => {
  const podUids = processes().map(({ podUid }) => podUid);
  expect([await heldRevisions(), holdRequests()]).toEqual([[undefined, undefined, undefined], 0]);
  await createArchivingSchedule();
  await reportArchiveState(WINDOW);
  expect(await heldRevisions()).toEqual([9, 9, 9]);
  const requests = holdRequests();
  simulation.objects.delete("pods", "archiver");
  await simulation.advanceDays(0.001);
  await simulation.advanceDays(0.1);
  expect([await heldRevisions(), holdRequests()]).toEqual([[9, 9, 9], requests]);
  expect(archivingCondition().message).toContain("automatic compaction waits for the archive");
  expect(processes().map(({ podUid }) => podUid)).toEqual(podUids);
  await simulation.settle({ replicas: 5 });
  expect(await heldRevisions()).toEqual([9, 9, 9, 9, 9]);
  await reportArchiveState({ ...WINDOW, revision: 20 });
  expect(await heldRevisions()).toEqual([20, 20, 20, 20, 20]);
  expect(archivingCondition().message).not.toContain("compaction");
});

test("an archiver that restarts while its store is down reports no revision, and all history is held", async () => {
  await createArchivingSchedule();
  await reportArchiveState(WINDOW);
  await reportArchiveState({}, { problem: { reason: "StoreUnreachable", message: "no route" } });
  expect(await heldRevisions()).toEqual([0, 0, 0]);
});

test.each([
  ["is suspended", () => simulation.objects.patch("schedules", "h", { spec: { suspend: true } })],
  ["loses its archive", () => simulation.objects.patch("schedules", "h", { spec: { archive: null } })],
  ["is deleted", () => simulation.objects.delete("schedules", "h")],
])("the hold on compaction ends when the schedule %s", async (_, change) => {
  await createArchivingSchedule();
  await reportArchiveState(WINDOW);
  expect(await heldRevisions()).toEqual([9, 9, 9]);
  change();
  expect(await heldRevisions()).toEqual([undefined, undefined, undefined]);
});

test("a member of an older image gets no request to hold its compaction", async () => {
  Object.assign(processes()[0], { image: IMAGE_WITHOUT_HOLD });
  await createArchivingSchedule();
  await reportArchiveState(WINDOW);
  expect(await heldRevisions()).toEqual([undefined, 9, 9]);
});
