import { waitUntil } from "../../support/wait-until.ts";
import { completed, verified } from "../harness/backup-ends.ts";
import { snapshotsOf } from "../harness/etcdutl.ts";
import { judgeNewLife } from "../harness/judge-new-life.ts";
import { followRunbook } from "../harness/follow-runbook.ts";
import type { Scenario } from "../harness/scenario.ts";
import { APPENDED, readAppended } from "../observer/appending-client.ts";

const KEYS = 100;

/** A cluster goes back to its backup, under its own name. */
export const restoreInPlace: Scenario = {
  id: "in-place",
  title: "a cluster goes back to the data of its backup, in place",
  needsS3: true,
  run: async (test) => {
    const before = await test.createCluster("x", { replicas: 3 });
    await before.settled(3);
    const { writer } = before.observer;
    await waitUntil(`${String(KEYS)} keys are written`, () => writer.writes.length >= KEYS || undefined);
    const { clusterID: formerId } = await before.status();
    const claims = await before.claims();
    await test.judge(before);
    const after = test.observe("x", 0);
    const snapshots = await snapshotsOf(after);
    await test.applyKvorum("EtcdBackup", "first", { clusterRef: { name: "x" }, storeRef: { name: "s3" } });
    const { revision = 0, hashKV } = await verified(test, "first");
    const [member] = await after.serving();
    for (let n = 0; n < KEYS; n++) await member?.client.kv.put({ key: Buffer.from(`${APPENDED}lost-${String(n)}`) });

    const startMs = performance.now();
    const made = await followRunbook(test, "no-survivor.md#restore-the-newest-backup", { STORE: "s3" });
    await completed(test, made.slice(made.indexOf("/") + 1));
    await after.settled(3);
    test.check(true, `restored and settled after ${((performance.now() - startMs) / 1000).toFixed(1)} s`);
    const serving = await after.serving();
    const [first] = serving;
    const found = first ? await readAppended(first.client) : new Map<string, never>();
    const kept = writer.writes.filter((write) => write.revision <= revision);
    const isThere = kept.every(({ key, revision: at }) => found.get(key)?.modRevision === at);
    // On a busy machine some writes are done although nobody heard of it in time.
    const isNoLater = [...found.values()].every(({ modRevision }) => modRevision <= revision);
    test.check(
      isThere && isNoLater && kept.length >= KEYS,
      `it has the ${String(kept.length)} keys of the backup and none of the ${String(KEYS)} later ones`,
    );
    const { clusterID } = await after.status();
    test.check(clusterID !== formerId, `it is another cluster now: ${String(clusterID)}, before ${String(formerId)}`);
    const hashes = await Promise.all(serving.map(({ client }) => client.maintenance.hashKV({ revision: 0n })));
    const [{ header, hash } = { header: undefined, hash: 0 }] = hashes;
    test.check(
      hashes.length === 3 && hashes.every((each) => each.hash === hash),
      `all members have one HashKV (${String(hash)}; the backup's was ${String(hashKV)})`,
    );
    test.check(
      Number(header?.revision ?? 0) > revision + writer.writes.length,
      `revisions go on above all that was ever told: ${String(header?.revision)}`,
    );
    const claimsAfter = await after.claims();
    const isFirstKept = claims.get("data-x-0") === claimsAfter.get("data-x-0");
    test.check(isFirstKept, "the first volume is the same one");
    await judgeNewLife(test, after, snapshots);

    await test.kubectl("delete", "secret/s3-credentials", "etcdbackupstore/s3");
    const uids = (await after.pods()).map(({ metadata }) => metadata.uid);
    await after.deletePods(0, 1, 2);
    test.check(true, `without the store and its Secret all pods are back after ${await after.recovered(3, uids)}`);
    await test.judge(after, { except: ["I3", "I4"] });
  },
};
