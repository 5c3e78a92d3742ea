import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { feedBackupQueues, type BackupQueues } from "#/operator/controllers/backup/backup-queues.ts";
import {
  BUCKET,
  etcdBackup,
  etcdBackupSchedule,
  etcdBackupStore,
  etcdCluster,
  etcdRestore,
} from "#/test/support/operator/operator-objects.ts";
import { ControllerFixture } from "./controller-fixture.ts";

let fixture: ControllerFixture;
let enqueued: Set<string>;
beforeEach(async () => {
  fixture = await ControllerFixture.start();
  await fixture.put("stores", etcdBackupStore(BUCKET));
  await fixture.put("clusters", etcdCluster());
  await fixture.put("clusters", etcdCluster({}, "y"));
  await fixture.put("backups", etcdBackup({}, "waits"));
  await fixture.put("backups", { ...etcdBackup({}, "done"), status: { phase: "Verified" } } as never);
  await fixture.put("schedules", etcdBackupSchedule());
  await fixture.put("restores", etcdRestore({ source: { backupRef: { name: "done" } } }));
  enqueued = new Set();
  const queue = (name: string) => ({ add: (key: string) => void enqueued.add(`${name} ${key}`) });
  const queues = {
    clusters: queue("cluster"),
    backups: queue("backup"),
    schedules: queue("schedule"),
    restores: queue("restore"),
  };
  feedBackupQueues(fixture.dependencies.informers, queues as unknown as BackupQueues);
});
afterEach(() => fixture.stop());

const labeledPod = (name: string, labels: Readonly<Record<string, string>>) => ({
  apiVersion: "v1",
  kind: "Pod",
  metadata: { name, labels: { "app.kubernetes.io/managed-by": "kvorum-operator", ...labels } },
});

describe("a change enqueues the objects that it may affect", () => {
  test.each<readonly [what: string, change: () => Promise<unknown>, expected: readonly string[]]>([
    [
      "a cluster enqueues its schedules and unfinished backups",
      () => fixture.patch("clusters", "x", { spec: { replicas: 5 } }),
      ["backup ns/waits", "schedule ns/h"],
    ],
    [
      "a cluster that is being restored enqueues its restore",
      () => fixture.patch("clusters", "y", { spec: { replicas: 5 } }),
      ["restore ns/r"],
    ],
    [
      "a store enqueues its schedules and unfinished backups",
      () => fixture.patch("stores", "s", { metadata: { labels: { a: "b" } } }),
      ["backup ns/waits", "schedule ns/h"],
    ],
    [
      "a backup that is being restored enqueues itself, its cluster, its restore and its schedule",
      () => fixture.patch("backups", "done", { metadata: { labels: { "kvorum.io/schedule": "h" } } }),
      ["backup ns/done", "cluster ns/x", "restore ns/r", "schedule ns/h"],
    ],
    [
      "a Job enqueues its backup",
      () => fixture.put("jobs", labeledPod("waits-upload", { "kvorum.io/backup": "waits" })),
      ["backup ns/waits"],
    ],
    [
      "a Job's pod enqueues its backup",
      () =>
        fixture.put("pods", labeledPod("waits-upload-1", { "kvorum.io/backup": "waits", "kvorum.io/cluster": "x" })),
      ["backup ns/waits"],
    ],
    [
      "a pod of a cluster that is being restored enqueues the restore",
      () => fixture.put("pods", labeledPod("y-0", { "kvorum.io/cluster": "y" })),
      ["restore ns/r"],
    ],
    [
      "a schedule enqueues itself and its cluster",
      () => fixture.patch("schedules", "h", { spec: { suspend: true } }),
      ["cluster ns/x", "schedule ns/h"],
    ],
    [
      "a restore enqueues itself, its cluster and the schedules of its store",
      () => fixture.patch("restores", "r", { metadata: { labels: { a: "b" } } }),
      ["cluster ns/y", "restore ns/r", "schedule ns/h"],
    ],
  ])("a change to %s", async (_label, change, expected) => {
    await change();
    expect([...enqueued].toSorted()).toEqual(expected);
  });

  test("deleting a store enqueues a backup that is being deleted", async () => {
    await fixture.patch("backups", "done", { metadata: { finalizers: ["kvorum.io/backup"] } });
    await fixture.delete("backups", "done");
    enqueued.clear();
    await fixture.delete("stores", "s");
    expect(enqueued).toContain("backup ns/done");
  });
});
