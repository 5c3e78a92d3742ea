import { waitUntil } from "../../support/wait-until.ts";
import { condition } from "../harness/cluster-under-test.ts";
import { completed, verified } from "../harness/backup-ends.ts";
import type { Scenario } from "../harness/scenario.ts";
import { readAppended } from "../observer/appending-client.ts";

/** Two of three disks are lost for good, and somebody does what the status says. */
export const loseTheQuorum: Scenario = {
  id: "quorum",
  title: "two of three disks are lost, and the cluster comes back from the third",
  needsS3: true,
  run: async (test) => {
    const before = await test.createCluster("x", { replicas: 3 });
    await before.settled(3);
    const { writes } = before.observer.writer;
    await waitUntil("200 keys are written", () => (writes.length >= 200 ? true : undefined), { timeoutMs: 60_000 });
    const { clusterID: formerId } = await before.status();
    await test.judge(before);
    const after = test.observe("x", 0);
    for (const ordinal of [0, 1])
      await test.kubectl("delete", "persistentvolumeclaim", `data-x-${String(ordinal)}`, "--wait=false");
    // All pods at once, as when nodes fail: the survivor has to say what it has without anybody to lead it.
    await test.kubectl("delete", "pod", "x-0", "x-1", "x-2", "--grace-period=1", "--wait=false");
    const { status } = await after.until("the survivor is named", (object) => {
      return condition(object.status?.conditions, "RecoveryPossible")?.status === "True";
    });
    const message = condition(status?.conditions, "RecoveryPossible")?.message ?? "";
    test.check(message.startsWith("x-2 has revision"), `the status names the survivor: ${message}`);

    const spec = { clusterRef: { name: "x" }, storeRef: { name: "s3" }, member: "x-2" };
    await test.applyKvorum("EtcdBackup", "survivor", spec);
    const backup = await verified(test, "survivor");
    const startMs = performance.now();
    const source = { backupRef: { name: "survivor" } };
    await test.applyKvorum("EtcdRestore", "back", { source, clusterName: "x", inPlace: true });
    await completed(test, "back");
    await after.settled(3);
    test.check(true, `three members serve again after ${((performance.now() - startMs) / 1000).toFixed(1)} s`);

    const [first] = await after.serving();
    const found = first ? await readAppended(first.client) : new Map<string, never>();
    const kept = writes.filter(({ key, revision }) => found.get(key)?.modRevision === revision);
    test.check(
      kept.length === writes.length,
      `${String(kept.length)} of ${String(writes.length)} writes are there (revision ${String(backup.revision)})`,
    );
    const { clusterID } = await after.status();
    test.check(clusterID !== formerId, `under another cluster id: ${String(clusterID)}, before ${String(formerId)}`);
    await test.judge(after, { except: ["I3", "I4"] });
  },
};
