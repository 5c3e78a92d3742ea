import { must } from "#/server/lib/base/assert.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { resumeArchiver, stopArchiver, waitForSchedule, waitUntilArchiving } from "../harness/archiver.ts";
import { findCondition, type ClusterUnderTest } from "../harness/cluster-under-test.ts";
import type { Scenario } from "../harness/scenario.ts";

const WAIT_OPTIONS = { timeoutMs: 90_000, everyMs: 1000 };

/** Stops the archiver for several retention periods under load. Meanwhile a member restarts and becomes the leader. */
export const scenario: Scenario = {
  title: "automatic compaction waits for an archiver that is down, so its archive has no gap",
  needsS3: true,
  run: async (test) => {
    const cluster = await test.createCluster("x", { replicas: 3, server: { autoCompaction: { retention: "5s" } } });
    await cluster.waitUntilSettled(3);
    const spec = { clusterRef: { name: "x" }, storeRef: { name: "s3" }, schedule: "@yearly" };
    await test.applyKvorum("EtcdBackupSchedule", "h", { ...spec, archive: { period: "2s" } });
    await waitUntilArchiving(test);
    await stopArchiver(test);
    const stopped = await waitForSchedule(
      test,
      "the operator misses the archiver",
      ({ conditions }) => findCondition(conditions, "Archiving")?.reason === "ArchiverNotRunning",
    );
    const archived = must(stopped.archive?.revision);

    const { uid } = (await cluster.pod(0)).metadata;
    await cluster.deletePods(0);
    await cluster.waitUntilRecovered(3, [uid]);
    await cluster.moveLeaderTo(0);
    const isWaiting = async (): Promise<true | undefined> =>
      (await test.kubectl("logs", "x-0")).includes("auto compaction waits for the archive") || undefined;
    await waitUntil("a compaction of the new leader is due", isWaiting, WAIT_OPTIONS);
    const { current, compacted } = await revisions(cluster);
    test.check(
      compacted <= archived && archived < current,
      `at revision ${current}, the archive ends at ${archived} and the history is compacted at ${compacted}`,
    );

    await resumeArchiver(test);
    const { archive } = await waitForSchedule(
      test,
      "the archive has caught up",
      (status) => (status.archive?.revision ?? 0) >= current,
    );
    test.check(
      archive?.lastGap === undefined && archive?.recoverableFrom === stopped.archive?.recoverableFrom,
      `the archive has no gap, and its window starts where it did: ${JSON.stringify(archive)}`,
    );
    const hasCompacted = async (): Promise<true | undefined> =>
      (await revisions(cluster)).compacted > archived || undefined;
    await waitUntil("the compaction continues", hasCompacted, WAIT_OPTIONS);
    // Once the store is gone, the archiver and the backups would delay the namespace's deletion.
    await test.kubectl("delete", "etcdbackupschedule", "h", "--cascade=foreground");
    await test.kubectl("delete", "etcdbackups", "--all");
  },
};

async function revisions(cluster: ClusterUnderTest): Promise<Readonly<Record<"current" | "compacted", number>>> {
  const { client } = must((await cluster.servingMembers(3))[0]);
  const { header, compactRevision } = await client.maintenance.hashKV({});
  return { current: Number(header?.revision), compacted: Number(compactRevision) };
}
