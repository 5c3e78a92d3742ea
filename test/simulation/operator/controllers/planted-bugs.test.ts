import { expect, test, vi } from "vitest";
import type { recordStatus as realRecordStatus } from "#/operator/controllers/cluster/steps/record-status.ts";
import type { scheduledBackup as realScheduledBackup } from "#/operator/resources/backup/requested-backup.ts";
import { runScenario, findDivergingKillPoints } from "./run-scenario.ts";
import { SCENARIOS } from "./scenarios.ts";

// Neither of these bugs has any effect unless the operator crashes.
vi.mock("#/operator/controllers/cluster/steps/record-status.ts", async (original) => {
  const { recordStatus, ...others } = await original<{ recordStatus: typeof realRecordStatus }>();
  return {
    ...others,
    /** Records the seed, which is the first member of a new cluster, as started as soon as it is chosen. */
    recordStatus: (...[context, update]: Parameters<typeof realRecordStatus>) =>
      recordStatus(
        context,
        update.seeding?.permit
          ? { ...update, seeding: { ...update.seeding, permit: { ...update.seeding.permit, started: true } } }
          : update,
      ),
  };
});
vi.mock("#/operator/resources/backup/requested-backup.ts", async (original) => {
  const { finalBackup, scheduledBackup } = await original<{
    finalBackup: unknown;
    scheduledBackup: typeof realScheduledBackup;
  }>();
  let createdCount = 0;
  return {
    finalBackup,
    /** Gives the backup a new name on every call, and omits the annotations that record its purpose. */
    scheduledBackup: (...args: Parameters<typeof realScheduledBackup>) => {
      const { metadata, ...rest } = scheduledBackup(...args);
      const { annotations: _dropped, ...remainingMetadata } = metadata;
      return { ...rest, metadata: { ...remainingMetadata, name: `${metadata.name}-${String(++createdCount)}` } };
    },
  };
});

test.each([
  ["a cluster of three members is bootstrapped", "after-latch-seed"],
  ["a schedule takes backups, and deletes old ones", "after-create-backup"],
])("%s: finds a planted bug by killing the operator at %s", async (name, failpoint) => {
  const scenario = SCENARIOS.find((candidate) => candidate.name === name);
  if (!scenario) throw new Error(`there is no scenario "${name}"`);
  const diverging = await findDivergingKillPoints(scenario, await runScenario(scenario));
  expect(diverging.map(({ killPoint }) => killPoint.split(" ")[0])).toContain(failpoint);
});
