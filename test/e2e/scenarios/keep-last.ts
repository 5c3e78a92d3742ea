import type { EtcdBackupSchedule } from "../../../operator/types/backup/etcd-backup-schedule.ts";
import { waitUntil } from "../../support/time/wait-until.ts";
import type { Scenario } from "../harness/scenario.ts";

const MIN_BACKUPS_TAKEN = 4;

export const scenario: Scenario = {
  title: "a schedule that runs every minute keeps its last two backups",
  needsS3: true,
  run: async (test) => {
    const cluster = await test.createCluster("x", { replicas: 1 }, { writesPerSecond: 2 });
    await cluster.waitUntilSettled(1);
    await test.applyKvorum("EtcdBackupSchedule", "often", {
      clusterRef: { name: "x" },
      storeRef: { name: "s3" },
      schedule: "* * * * *",
      immediate: true,
      retention: { keepLast: 2 },
    });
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
  },
};
