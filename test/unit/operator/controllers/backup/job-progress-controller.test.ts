import { afterEach, beforeEach, expect, test } from "vitest";
import { EtcdBackupController } from "#/operator/controllers/backup/etcd-backup-controller.ts";
import { JobProgressController } from "#/operator/controllers/job-progress-controller.ts";
import { backupProgress } from "#/operator/plugin/commands/backup.ts";
import { BUCKET, etcdBackup, etcdBackupStore, etcdCluster } from "#/test/support/operator/operator-objects.ts";
import { ControllerFixture, healthyStatus, successfulUpload } from "./controller-fixture.ts";

const WEEK_SECONDS = 7 * 24 * 3600;
const EXTENSION_SECONDS = 6 * 3600;
const uploaded = (gibibytes: number) => ({ step: "Uploading", doneBytes: gibibytes * 2 ** 30, totalBytes: 2 ** 32 });

let fixture: ControllerFixture;
let controller: JobProgressController;
let response: unknown;
const driveBackup = () => fixture.drive(new EtcdBackupController(fixture.dependencies), "ns/b");
const progress = () => fixture.status("backups", "b")["progress"];
const spec = () => fixture.get("jobs", "b-upload")["spec"];

beforeEach(async () => {
  fixture = await ControllerFixture.start();
  await fixture.put("stores", etcdBackupStore(BUCKET));
  await fixture.put("clusters", { ...etcdCluster(), status: healthyStatus() } as never);
  await fixture.put("backups", etcdBackup());
  await driveBackup();
  fixture.setStatus("pods", await fixture.addJobPod("b-upload", { running: {} }), {
    phase: "Running",
    podIP: "127.0.0.1",
  });
  await fixture.waitForCaches();
  controller = new JobProgressController({
    ...fixture.dependencies,
    requestPeer: () =>
      response instanceof Error
        ? Promise.reject(response)
        : Promise.resolve({ status: 200, text: JSON.stringify(response) }),
  });
});
afterEach(() => fixture.stop());

async function report(value: unknown, afterMs = 0): Promise<void> {
  response = value;
  fixture.harness.clock.nowMs += afterMs;
  await fixture.drive(controller, "ns/b-upload");
  await driveBackup();
}

test("the status and the plugin show a Job's progress every five seconds, until it has finished", async () => {
  await report(uploaded(1));
  expect(backupProgress(fixture.get("backups", "b") as never).message).toContain("uploading: 1 GiB of 4 GiB (25%)");
  await report(uploaded(2), 4999);
  expect(progress()).toEqual(uploaded(1));
  await report(uploaded(2), 1);
  expect(progress()).toEqual(uploaded(2));
  await fixture.addFinishedJobPod("b-upload", successfulUpload("b", "uid"));
  await fixture.finishJob("b-upload", "Complete");
  await driveBackup();
  expect(progress()).toBeUndefined();
  expect(await controller.reconcile("ns/b-upload")).toBeUndefined();
});

test("the deadline stays six hours ahead of a Job that advances, and not of one that stalls", async () => {
  await report(uploaded(1), (WEEK_SECONDS - EXTENSION_SECONDS - 4) * 1000);
  expect(spec()).toMatchObject({ activeDeadlineSeconds: WEEK_SECONDS });
  await report(uploaded(2), 5000);
  expect(spec()).toMatchObject({ activeDeadlineSeconds: WEEK_SECONDS + 1 });
  await report(uploaded(2), 5000);
  expect(spec()).toMatchObject({ activeDeadlineSeconds: WEEK_SECONDS + 1 });
});

test("a pod that is unreachable or reports something else leaves the status without progress", async () => {
  for (const value of [new Error("refused"), null, {}, { ...uploaded(1), step: "Other" }, uploaded(-1)]) {
    await report(value, 5000);
    expect(progress()).toBeUndefined();
  }
});
