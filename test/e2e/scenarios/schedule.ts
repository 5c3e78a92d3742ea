import type { EtcdBackupSchedule } from "#/operator/types/backup/etcd-backup-schedule.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import type { Scenario } from "../harness/scenario.ts";
import { waitForCompletedRestore } from "../harness/wait-for-phase.ts";
import type { TestCase } from "../harness/test-case.ts";

const MIN_SKIPPED_RUNS = 2;
const MIN_BACKUPS_TAKEN = 4;

export const scenario: Scenario = {
  title: "a schedule that runs every minute skips runs while a backup is in progress, and keeps its last two backups",
  needsS3: true,
  run: async (test) => {
    const cluster = await test.createCluster("x", { replicas: 1 }, { writesPerSecond: 2 });
    await cluster.waitUntilSettled(1);
    await skipRuns(test);
    await keepLastTwo(test);
  },
};

/** A backup takes longer than the schedule's interval. The next runs are skipped and counted. */
async function skipRuns(test: TestCase): Promise<void> {
  const podCount = (await test.kubectl("get", "pods", "--output=name")).trim().split("\n").length;
  // The quota blocks the backup's pod, so the test controls how long the backup takes.
  await test.apply({
    apiVersion: "v1",
    kind: "ResourceQuota",
    metadata: { name: "full" },
    spec: { hard: { pods: String(podCount) } },
  });
  await test.apply({
    apiVersion: "kvorum.io/v1alpha1",
    kind: "EtcdBackupSchedule",
    metadata: { name: "often" },
    spec: { clusterRef: { name: "x" }, storeRef: { name: "s3" }, schedule: "* * * * *", immediate: true },
  });
  const fetchSchedule = (): Promise<EtcdBackupSchedule | undefined> =>
    test.objects.custom<EtcdBackupSchedule>("etcdbackupschedules", "often");
  let maxBackups = 0;
  const status = await waitUntil(
    "two runs are skipped",
    async () => {
      maxBackups = Math.max(maxBackups, (await test.objects.backups()).length);
      const scheduleStatus = (await fetchSchedule())?.status;
      return (scheduleStatus?.skippedRuns ?? 0) >= MIN_SKIPPED_RUNS ? scheduleStatus : undefined;
    },
    { timeoutMs: 200_000, everyMs: 1000 },
  );
  test.report(
    `${String(status.skippedRuns)} runs were skipped while ${status.active?.map(({ name }) => name).join(", ") ?? "none"} ran`,
  );
  test.check(maxBackups === 1, `at most one backup existed at any time (${String(maxBackups)})`);
  await test.kubectl("patch", "etcdbackupschedule", "often", "--type=merge", '--patch={"spec":{"suspend":true}}');
  await test.kubectl("delete", "resourcequota", "full");
  const backup = await waitUntil(
    "the backup is verified",
    async () => (await test.objects.backups()).find((candidate) => candidate.status?.phase === "Verified"),
    { timeoutMs: 200_000, everyMs: 1000 },
  );
  test.report(`without the quota, the backup is Verified at revision ${String(backup.status?.revision)}`);
  const available = await test.kubectl("wait", "--for=condition=Available", "etcdcluster/x", "--timeout=5s");
  test.check(available.includes("condition met"), "the cluster is still Available");
}

async function keepLastTwo(test: TestCase): Promise<void> {
  const spec = { suspend: false, retention: { keepLast: 2 } };
  await test.kubectl("patch", "etcdbackupschedule", "often", "--type=merge", `--patch=${JSON.stringify({ spec })}`);
  const allBackupNames = new Set<string>();
  const remaining = await waitUntil(
    "four backups were taken and two are left",
    async () => {
      const verified = (await test.objects.backups()).filter(({ status }) => status?.phase === "Verified");
      for (const { metadata } of verified) allBackupNames.add(metadata.name);
      const { status } = (await test.objects.custom<EtcdBackupSchedule>("etcdbackupschedules", "often")) ?? {};
      const isSettled =
        allBackupNames.size >= MIN_BACKUPS_TAKEN && verified.length <= 2 && status?.retained === undefined;
      return isSettled ? verified.map(({ metadata }) => metadata.name) : undefined;
    },
    { timeoutMs: 360_000, everyMs: 1000 },
  );
  test.check(
    remaining.join(" ") === [...allBackupNames].slice(-2).join(" "),
    `the newest two are left: ${remaining.join(", ")}`,
  );
  await test.kubectl("delete", "etcdbackupschedule", "often");
  await test.kubectl("delete", "etcdbackups", "--all", "--timeout=100s");
  const [kept, expired] = [remaining[0], [...allBackupNames][0]];
  const { uid } = (await test.objects.cluster("x")).metadata;
  for (const backup of [kept, expired]) {
    const snapshot = { storeRef: { name: "s3" }, key: `${test.namespace}/x/${uid}/${backup}/snapshot.db` };
    const template = await test.withSecurityDefaults(backup, {
      replicas: 1,
      storage: { size: "1Gi" },
      image: { pullPolicy: "Never" },
    });
    await test.applyKvorum("EtcdRestore", backup, { source: { snapshot }, clusterName: backup, template });
  }
  await waitForCompletedRestore(test, kept);
  test.report("a snapshot can be restored after all EtcdBackups are deleted");
  await test.kubectl("wait", `etcdrestore/${expired}`, "--for=condition=Failed", "--timeout=100s");
  const { message } = (await test.objects.custom("etcdrestores", expired)).status;
  test.check(message.includes("does not exist"), `the retention has deleted its snapshot: ${message}`);
}
