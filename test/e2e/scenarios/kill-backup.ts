import { waitForVerifiedBackup } from "../harness/wait-for-phase.ts";
import type { Scenario } from "../harness/scenario.ts";

const FAILPOINT = "after-create-backup-job";

/**
 * Checks invariant I8 for a backup: killing the operator does not change the result. The Job outlives the operator, and
 * the restarted operator collects the Job's result.
 */
export const scenario: Scenario = {
  title: `a backup; the operator is killed ${FAILPOINT}`,
  needsS3: true,
  run: async (test) => {
    const cluster = await test.createCluster("x", { replicas: 1 });
    await cluster.waitUntilSettled(1);
    const spec = { clusterRef: { name: "x" }, storeRef: { name: "s3" } };
    try {
      await test.operator.setFailpoint(FAILPOINT);
      await test.applyKvorum("EtcdBackup", "first", spec);
      const restarts = await test.operator.waitUntilKilled();
      test.report(`the operator was killed ${FAILPOINT} (restarts: ${String(restarts)})`);
    } finally {
      await test.operator.setFailpoint(undefined);
    }
    const backup = await waitForVerifiedBackup(test, "first", 180_000);
    test.report(`I8 the backup is still Verified, at revision ${String(backup.revision)}`);
    const events = await test.objects.events("first");
    const uploads = events.filter(({ reason }) => reason === "BackupCompleted").length;
    test.check(uploads === 1, `it was stored once (BackupCompleted: ${String(uploads)})`);
  },
};
