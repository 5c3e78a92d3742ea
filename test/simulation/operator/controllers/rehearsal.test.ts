import { afterEach, beforeEach, expect, test } from "vitest";
import { findCondition } from "#/operator/types/condition.ts";
import { seriesValue } from "#/operator/types/metrics-text.ts";
import { etcdBackupSchedule } from "#/test/support/operator/operator-objects.ts";
import { Simulation } from "./simulation.ts";
import { createHealthyCluster } from "./scenarios.ts";

const HOUR_IN_DAYS = 1 / 24;
let simulation;
beforeEach(async () => {
  simulation = await Simulation.start();
  await createHealthyCluster(simulation);
});
afterEach(() => simulation.stop());

const schedule = () => simulation.objects.get("schedules", "h");
const restorableCondition = () => findCondition(schedule().status.conditions, "Restorable");
async function metric(name = "restorable", labels = 'cluster="x"') {
  const series = `kvorum_cluster_${name}{namespace="ns",${labels}}`;
  return seriesValue((await simulation.metrics.text()).text, series);
}
const backups = () =>
  simulation.objects
    .list("backups")
    .map(({ metadata }) => metadata.name)
    .toSorted();

async function advanceAndPoll(days) {
  await simulation.advanceDays(days);
  for (let polls = 0; polls < 3; polls++) await simulation.advanceDays(4 / 86_400);
}

/** Creates a schedule with an hourly rehearsal, which is a trial restore of a backup in a throwaway Job. */
async function createRehearsingSchedule(spec = {}) {
  const rehearsal = { schedule: "@hourly" };
  simulation.objects.create(
    "schedules",
    etcdBackupSchedule({ schedule: "@hourly", immediate: true, rehearsal, ...spec }),
  );
  await simulation.settle();
  await advanceAndPoll(0);
}

test("rehearses the first backup immediately, deletes the Job, and clears the status when spec.rehearsal is removed", async () => {
  await createRehearsingSchedule();
  expect([restorableCondition().status, schedule().status.lastRehearsal.backup, await metric()]).toEqual([
    "True",
    backups()[0],
    1,
  ]);
  expect(simulation.objects.find("jobs", "h-rehearsal")).toBeUndefined();
  simulation.objects.patch("schedules", "h", { spec: { rehearsal: null } });
  await simulation.settle();
  expect([restorableCondition(), schedule().status.lastRehearsal, await metric()]).toEqual([
    undefined,
    undefined,
    undefined,
  ]);
});

test("retries a failed rehearsal until it passes, and retention keeps the last backup that passed", async () => {
  await createRehearsingSchedule({ retention: { keepLast: 2 } });
  const [first] = backups();
  await advanceAndPoll(HOUR_IN_DAYS);
  const lastPassedBackup = schedule().status.lastRehearsal.backup;
  simulation.environment.jobs.rehearsalFailure = "KeyNotFound";
  for (let hours = 0; hours < 3; hours++) await advanceAndPoll(HOUR_IN_DAYS);
  expect([restorableCondition().status, restorableCondition().reason, await metric()]).toEqual([
    "False",
    "KeyNotFound",
    0,
  ]);
  expect(restorableCondition().message).toMatch(/^h-\d+ cannot be restored: the cause/);
  expect(schedule().status.retained).toEqual([{ name: lastPassedBackup, reason: "Rehearsed" }]);
  expect(backups().includes(first)).toBe(first === lastPassedBackup);
  simulation.environment.jobs.rehearsalFailure = undefined;
  simulation.objects.patch("schedules", "h", { spec: { rehearsal: { schedule: "@daily" } } });
  await advanceAndPoll(0);
  expect([restorableCondition().status, backups().length]).toEqual(["True", 2]);
});

test("a Job that cannot run sets Restorable to Unknown, which does not replace False", async () => {
  simulation.environment.jobs.rehearsalFailure = "NoSpace";
  await createRehearsingSchedule();
  expect([restorableCondition().status, restorableCondition().reason, await metric()]).toEqual([
    "Unknown",
    "NoSpace",
    -1,
  ]);
  for (const failure of ["Damaged", "NoSpace"]) {
    simulation.environment.jobs.rehearsalFailure = failure;
    await advanceAndPoll(HOUR_IN_DAYS);
    expect([restorableCondition().status, restorableCondition().reason]).toEqual(["False", "Damaged"]);
  }
});

test("an external etcd is backed up and rehearsed without an EtcdCluster, once its Secret has the required label", async () => {
  simulation.objects.create("secrets", { kind: "Secret", metadata: { name: "root" }, data: { password: "cA==" } });
  const external = { endpoints: ["http://etcd.shop.svc:2379"], userSecretRef: { name: "root" } };
  await createRehearsingSchedule({ clusterRef: { name: "shop" }, external });
  const [{ status }] = simulation.objects.list("backups");
  expect([status.phase, restorableCondition().reason]).toEqual(["Pending", "NoBackup"]);
  expect(findCondition(schedule().status.conditions, "Ready").reason).toBe("SecretNotAllowed");
  expect(status.message).toContain("kubectl label secret root -n ns kvorum.io/external-etcd=true");
  simulation.objects.patch("secrets", "root", { metadata: { labels: { "kvorum.io/external-etcd": "true" } } });
  await advanceAndPoll(40 / 86_400);
  expect(simulation.objects.list("backups")[0].status.key).toMatch(/^ns\/shop\/external\//);
  expect(restorableCondition().status).toBe("True");
});

test("an external etcd has the metrics that the backup alerts read, until its schedule is deleted", async () => {
  const shopLabels = 'cluster="shop"';
  simulation.environment.jobs.rehearsalFailure = "Damaged";
  await createRehearsingSchedule({
    clusterRef: { name: "shop" },
    external: { endpoints: ["http://etcd.shop.svc:2379"] },
  });
  const completedAt = Date.parse(simulation.objects.list("backups")[0].status.completedAt) / 1000;
  expect(await metric("restorable", shopLabels)).toBe(0);
  expect(await metric("last_backup_timestamp_seconds", shopLabels)).toBe(completedAt);
  expect(await metric("condition", `${shopLabels},type="BackupReady"`)).toBe(1);
  expect(await metric("wanted_members", shopLabels)).toBeUndefined();
  simulation.objects.delete("schedules", "h");
  await advanceAndPoll(0);
  expect(await metric("restorable", shopLabels)).toBeUndefined();
});
