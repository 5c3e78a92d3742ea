import { waitUntil } from "#/test/support/time/wait-until.ts";
import { waitForCompletedRestore, waitForVerifiedBackup } from "../harness/wait-for-phase.ts";
import { takeSnapshots } from "../harness/etcdutl.ts";
import { checkNewIncarnation } from "../harness/check-new-incarnation.ts";
import { followRunbook } from "../harness/follow-runbook.ts";
import type { Scenario } from "../harness/scenario.ts";
import { APPEND_PREFIX, readAppendedKeys } from "../observer/appending-client.ts";

const KEYS = 100;

/** Restores a backup into the existing cluster, which keeps its name. */
export const scenario: Scenario = {
  title: "a cluster is restored in place from its backup",
  needsS3: true,
  run: async (test) => {
    const originalCluster = await test.createCluster("x", { replicas: 3 });
    await originalCluster.waitUntilSettled(3);
    const { writer } = originalCluster.observer;
    await waitUntil(`${String(KEYS)} keys are written`, () => writer.writes.length >= KEYS || undefined);
    const { clusterID: oldClusterId } = await originalCluster.status();
    const claims = await originalCluster.claims();
    await test.checkInvariants(originalCluster);
    const restoredCluster = test.observe("x", 0);
    const snapshots = await takeSnapshots(restoredCluster);
    await test.applyKvorum("EtcdBackup", "first", { clusterRef: { name: "x" }, storeRef: { name: "s3" } });
    const { revision = 0, hashKV } = await waitForVerifiedBackup(test, "first");
    const [member] = await restoredCluster.servingMembers();
    for (let n = 0; n < KEYS; n++)
      await member?.client.kv.put({ key: Buffer.from(`${APPEND_PREFIX}lost-${String(n)}`) });

    const startMs = performance.now();
    const createdRestore = await followRunbook(test, "quorum-lost.md#restore-the-newest-backup", { STORE: "s3" });
    await waitForCompletedRestore(test, createdRestore.slice(createdRestore.indexOf("/") + 1));
    await restoredCluster.waitUntilSettled(3);
    test.report(`restored and settled after ${((performance.now() - startMs) / 1000).toFixed(1)} s`);
    const { replacedData, lineage } = await restoredCluster.status();
    test.check(
      replacedData?.revision === revision + KEYS && lineage?.parent?.clusterID === oldClusterId,
      `the status names the replaced data and the origin: ${JSON.stringify({ replacedData, lineage })}`,
    );
    const servingMembers = await restoredCluster.servingMembers(3);
    const [firstMember] = servingMembers;
    const restoredKeys = firstMember ? await readAppendedKeys(firstMember.client) : new Map<string, never>();
    const backedUpWrites = writer.writes.filter((write) => write.revision <= revision);
    const hasAllWrites = backedUpWrites.every(
      ({ key, revision: writeRevision }) => restoredKeys.get(key)?.modRevision === writeRevision,
    );
    // Compare revisions, because on a busy machine some writes are applied even though the client timed out.
    const hasNoLaterWrites = [...restoredKeys.values()].every(({ modRevision }) => modRevision <= revision);
    test.check(
      hasAllWrites && hasNoLaterWrites && backedUpWrites.length >= KEYS,
      `it has the ${String(backedUpWrites.length)} keys of the backup and none of the ${String(KEYS)} later ones`,
    );
    const { clusterID } = await restoredCluster.status();
    test.check(
      clusterID !== oldClusterId,
      `the cluster has a new ID: ${String(clusterID)}, before ${String(oldClusterId)}`,
    );
    const hashes = await Promise.all(servingMembers.map(({ client }) => client.maintenance.hashKV({ revision: 0n })));
    const [{ header, hash } = { header: undefined, hash: 0 }] = hashes;
    test.check(
      hashes.length === 3 && hashes.every((response) => response.hash === hash),
      `all members have the same HashKV (${String(hash)}; the backup's was ${String(hashKV)})`,
    );
    test.check(
      Number(header?.revision ?? 0) > revision + writer.writes.length,
      `revisions continue above every revision that clients have seen: ${String(header?.revision)}`,
    );
    const claimsAfter = await restoredCluster.claims();
    const isFirstClaimKept = claims.get("data-x-0") === claimsAfter.get("data-x-0");
    test.check(isFirstClaimKept, "the first member keeps its volume");
    await checkNewIncarnation(test, restoredCluster, snapshots);

    await test.kubectl("delete", "secret/s3-credentials", "etcdbackupstore/s3");
    const uids = (await restoredCluster.pods()).map(({ metadata }) => metadata.uid);
    await restoredCluster.deletePods(0, 1, 2);
    test.report(
      `without the store and its Secret all pods are back after ${await restoredCluster.waitUntilRecovered(3, uids)}`,
    );
    await test.checkInvariants(restoredCluster, { except: ["I3", "I4"] });
  },
};
