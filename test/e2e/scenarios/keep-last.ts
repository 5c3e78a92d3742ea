import type { EtcdBackupSchedule } from "../../../operator/types/backup/etcd-backup-schedule.ts";
import { waitUntil } from "../../support/wait-until.ts";
import type { Scenario } from "../harness/scenario.ts";

const TAKEN = 4;

export const keepLast: Scenario = {
  id: "keep-last",
  title: "a schedule of every minute keeps its last two backups",
  needsS3: true,
  run: async (test) => {
    const cluster = await test.createCluster("x", { replicas: 1 }, { writesPerSecond: 2 });
    await cluster.settled(1);
    await test.applyKvorum("EtcdBackupSchedule", "often", {
      clusterRef: { name: "x" },
      storeRef: { name: "s3" },
      schedule: "* * * * *",
      immediate: true,
      retention: { keepLast: 2 },
    });
    const ever = new Set<string>();
    const left = await waitUntil(
      "four backups were taken and two are left",
      async () => {
        const verified = (await test.objects.backups()).filter(({ status }) => status?.phase === "Verified");
        for (const { metadata } of verified) ever.add(metadata.name);
        const { status } = (await test.objects.custom<EtcdBackupSchedule>("etcdbackupschedules", "often")) ?? {};
        const isSettled = ever.size >= TAKEN && verified.length <= 2 && status?.retained === undefined;
        return isSettled ? verified.map(({ metadata }) => metadata.name) : undefined;
      },
      { timeoutMs: 360_000, everyMs: 1000 },
    );
    test.check(left.join(" ") === [...ever].slice(-2).join(" "), `the newest two are left: ${left.join(", ")}`);
    await test.kubectl("delete", "etcdbackupschedule", "often");
    await test.kubectl("delete", "etcdbackups", "--all", "--timeout=100s");
  },
};
