import { waitUntil } from "#/test/support/time/wait-until.ts";
import { waitForCompletedRestore, waitForVerifiedBackup } from "../harness/wait-for-phase.ts";
import type { Scenario } from "../harness/scenario.ts";
import type { TestCase } from "../harness/test-case.ts";
import { readAppendedKeys } from "../observer/appending-client.ts";

const MIN_KEYS = 200;

/** Backs up a cluster to S3 and restores the backup into a second cluster. */
export const scenario: Scenario = {
  title: "a backup to S3, restored into a second cluster",
  needsS3: true,
  run: (test) => backUpAndRestoreIn(test, "s3"),
};

/** Creates the cluster x, backs it up to the store, and restores it as the cluster y. */
export async function backUpAndRestoreIn(test: TestCase, store: string): Promise<void> {
  const source = await test.createCluster("x", { replicas: 3 });
  await source.waitUntilSettled(3);
  await waitUntil(
    "enough keys are written for a backup",
    () => (source.observer.writer.writes.length >= MIN_KEYS ? true : undefined),
    { timeoutMs: 60_000 },
  );
  const { clusterID: sourceId } = await source.status();
  const startMs = performance.now();
  const seconds = (): string => `${((performance.now() - startMs) / 1000).toFixed(1)} s`;
  await test.applyKvorum("EtcdBackup", "first", { clusterRef: { name: "x" }, storeRef: { name: store } });
  const backup = await waitForVerifiedBackup(test, "first");
  const { revision = 0, hashKV, sha256, uri } = backup;
  test.check(
    sha256 !== undefined && hashKV !== undefined && revision > 0,
    `Verified after ${seconds()}: revision ${String(revision)}, ${String(backup.sizeBytes)} bytes at ${String(uri)}`,
  );
  const [member] = await source.servingMembers();
  const hash = await member?.client.maintenance.hashKV({ revision: BigInt(revision) });
  test.check(hash?.hash === hashKV, `its HashKV matches the source's at that revision (${String(hashKV)})`);
  await test.checkInvariants(source);

  await test.applyKvorum("EtcdRestore", "again", {
    source: { backupRef: { name: "first" } },
    clusterName: "y",
    bumpRevision: false,
    template: await test.withSecurityDefaults("y", {
      replicas: 3,
      storage: { size: "1Gi" },
      image: { pullPolicy: "Never" },
    }),
  });
  // The observer must not write, so that the data stays identical to the backup.
  const copy = test.observe("y", 0);
  const restore = await waitForCompletedRestore(test, "again");
  test.check(
    restore.restoredRevision === revision,
    `restored after ${seconds()} at revision ${String(restore.restoredRevision)}`,
  );
  await copy.waitUntilSettled(3);
  const restoredMembers = await copy.servingMembers(3);
  for (const { name, client } of restoredMembers) {
    const response = await client.maintenance.hashKV({ revision: BigInt(revision) });
    test.check(
      response.hash === hashKV,
      `${name} has the same HashKV at revision ${String(revision)}: ${String(response.hash)}`,
    );
  }
  const [firstMember] = restoredMembers;
  const restoredKeys = firstMember ? await readAppendedKeys(firstMember.client) : new Map<string, never>();
  const backedUpWrites = source.observer.writer.writes.filter((write) => write.revision <= revision);
  const lost = backedUpWrites.filter(
    ({ key, revision: writeRevision }) => restoredKeys.get(key)?.modRevision !== writeRevision,
  );
  test.check(
    lost.length === 0 && backedUpWrites.length >= MIN_KEYS,
    `all ${String(backedUpWrites.length)} writes up to that revision are restored with their revisions`,
  );
  const { clusterID } = await copy.status();
  test.check(
    clusterID !== undefined && clusterID !== sourceId,
    `the restored cluster has a new ID: ${String(clusterID)}`,
  );
}
