import { setTimeout as sleep } from "node:timers/promises";
import { generateIdentity } from "age-encryption";
import { checkPluginSucceeds, runPlugin } from "../harness/run-plugin.ts";
import type { Scenario } from "../harness/scenario.ts";
import { readAppendedKeys } from "../observer/appending-client.ts";

const ARCHIVE_PERIOD_MS = 2000;

/**
 * Tests point-in-time recovery from the continuous archive, which stores every change of a cluster. It first undoes a
 * deletion in the running cluster, and then restores into a new cluster after the original is deleted.
 */
export const scenario: Scenario = {
  title:
    "a prefix deletion is undone under load, and the prefix is later restored from the archive after the whole cluster is lost",
  needsS3: true,
  run: async (test) => {
    const cluster = await test.createCluster("x", { replicas: 3, deletionPolicy: "Delete" });
    await cluster.waitUntilSettled(3);
    await test.apply({
      apiVersion: "v1",
      kind: "Secret",
      metadata: { name: "age" },
      stringData: { "key.txt": await generateIdentity() },
    });
    await test.kubectl(
      "patch",
      "etcdbackupstore",
      "s3",
      "--type=merge",
      "--patch=spec: {encryption: {keySecretRef: {name: age}}}",
    );
    const archive = { period: `${ARCHIVE_PERIOD_MS}ms` };
    await test.applyKvorum("EtcdBackupSchedule", "h", {
      clusterRef: { name: "x" },
      storeRef: { name: "s3" },
      schedule: "@yearly",
      archive,
    });
    await test.kubectl("wait", "etcdbackupschedule/h", "--for=condition=Archiving", "--timeout=110s");
    await checkPluginSucceeds(test, ["status", "x"], /Archive: +any moment from/);

    const etcdctl = async (name, ...args) =>
      (await runPlugin(test, ["etcdctl", name, "--as-root", "--", ...args])).stdout.trim();
    for (const key of ["a", "b"]) await etcdctl("x", "put", `/shop/${key}`, key);
    await sleep(3000);
    const time = new Date().toISOString();
    await etcdctl("x", "del", "--prefix", "/shop/");
    await sleep(2 * ARCHIVE_PERIOD_MS);
    const undoArgs = ["undo", "x", "--as-root", "--prefix=/shop/", `--to=${time}`];
    await checkPluginSucceeds(test, undoArgs, /^\+ \/shop\/a .*\n\+ \/shop\/b .*\nPass --apply/);
    await checkPluginSucceeds(test, [...undoArgs, "--apply"], /Wrote 2 keys/);
    test.check(
      (await etcdctl("x", "del", "--prefix", "/shop/")) === "2",
      "the undo restored both keys, and they are deleted again",
    );

    const { writes } = cluster.observer.writer;
    await test.checkInvariants(cluster);
    await test.kubectl("delete", "etcdcluster", "x");
    await test.kubectl("wait", "pvc", "--all", "--for=delete", "--timeout=110s");
    const refused = await runPlugin(test, ["restore", "x", "--to=999999", "--into=never"]);
    test.check(
      refused.code === 1 && /nearest that can be restored is revision/.test(refused.stderr),
      `a revision past the end of the archive is rejected${refused.text}`,
    );

    await checkPluginSucceeds(test, ["restore", "x", `--to=${time}`, "--size=1Gi"], /x-restored is restored/);
    const restoredValues = await etcdctl("x-restored", "get", "--prefix", "/shop/", "--print-value-only");
    test.check(restoredValues === "a\nb", "the restored cluster has the deleted keys");
    const revision = Number(
      await test.kubectl(
        "get",
        "etcdrestores",
        "-o=jsonpath={.items[?(@.spec.clusterName=='x-restored')].status.snapshot.revision}",
      ),
    );
    await test.applyKvorum("EtcdUser", "x-restored-observer", {
      clusterRef: { name: "x-restored" },
      name: "client of x-restored",
      roles: ["root"],
    });
    await test.kubectl("wait", "etcduser/x-restored-observer", "--for=condition=Ready", "--timeout=60s");
    const restoredCluster = test.observe("x-restored", 0);
    const restoredKeys = await readAppendedKeys((await restoredCluster.servingMembers())[0].client);
    const mismatches = writes.filter((write) => restoredKeys.has(write.key) !== write.revision <= revision);
    test.check(
      mismatches.length === 0 && restoredKeys.size > 0,
      `it has the ${restoredKeys.size} writes up to revision ${revision}, and none of the later ones`,
    );
  },
};
