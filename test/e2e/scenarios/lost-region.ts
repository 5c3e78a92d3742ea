import { waitUntil } from "#/test/support/time/wait-until.ts";
import { manualPages } from "#/test/support/docs/manual.ts";
import { checkPluginSucceeds, etcdctlAsRoot, runPlugin } from "../harness/run-plugin.ts";
import type { Scenario } from "../harness/scenario.ts";

export const scenario: Scenario = {
  title: "after the loss of a cluster and its objects, the manual's restore makes old clients list again",
  needsS3: true,
  run: async (test) => {
    const cluster = await test.createCluster("example", { replicas: 1, deletionPolicy: "Delete" });
    await cluster.waitUntilSettled(1);
    const schedule = { clusterRef: { name: "example" }, storeRef: { name: "s3" }, schedule: "@yearly" };
    await test.applyKvorum("EtcdBackupSchedule", "h", { ...schedule, archive: { period: "2s" } });
    await test.kubectl("wait", "etcdbackupschedule/h", "--for=condition=Archiving", "--timeout=110s");
    const { key, value, revision } = cluster.observer.writer.writes.at(-1);
    await test.checkInvariants(cluster);
    const archived = async () => (await test.objects.custom("etcdbackupschedules", "h")).status.archive.revision;
    await waitUntil("the write is archived", async () => (await archived()) >= revision || undefined, {
      timeoutMs: 180_000,
      everyMs: 1000,
    });
    await test.kubectl("delete", "etcdbackupschedule/h", "--cascade=orphan");
    await test.kubectl("delete", "etcdcluster/example", "deployment/h-archiver", "--ignore-not-found");
    await test.kubectl("wait", "pvc", "--all", "--for=delete", "--timeout=110s");

    const [{ text }] = manualPages().find(({ path }) => path === "docs/operator/lost-region.md").blocks;
    await checkPluginSucceeds(test, text.split(" ").slice(2), /example is restored, from revision 100000\d{4} on/);
    const read = await etcdctlAsRoot(test, "example", "get", key, "--print-value-only");
    test.check(read.stdout.trim() === value, `the restored cluster has the archived write${read.text}`);
    const watch = await etcdctlAsRoot(test, "example", "watch", key, `--rev=${revision}`);
    test.check(
      watch.text.includes("compacted"),
      `a watch from a revision of the lost cluster must list again${watch.text}`,
    );
    await loseAgain(test, key, value);
  },
};

/** The restored cluster is lost too, with its objects, and GitOps creates it again. */
async function loseAgain(test, key, value) {
  await checkPluginSucceeds(test, ["backup", "example"], /verified revision/);
  const { uid } = (await test.objects.cluster("example")).metadata;
  await test.kubectl("delete", "etcdclusters,etcdrestores,etcdbackups,pvc", "--all", "--timeout=110s");
  await test.applyKvorum("EtcdCluster", "example", {
    replicas: 1,
    storage: { size: "1Gi" },
    image: { pullPolicy: "Never" },
  });
  await checkPluginSucceeds(test, ["backup", "example"], /verified revision/);
  for (const flags of [[], ["--to=latest"]]) {
    const { code, stderr, text } = await runPlugin(test, ["restore", "example", ...flags, "--into=never"]);
    const isListed = stderr.includes("2 clusters of this name") && stderr.includes(`clusterUID to ${uid}`);
    test.check(
      code === 1 && isListed,
      `the restore lists the lost cluster and the empty one, but not the first${text}`,
    );
  }
  const inPlace = ["restore", "example", `--source-uid=${uid}`, "--in-place", "--yes"];
  await checkPluginSucceeds(test, inPlace, /example is restored, from revision 200000\d{4} on/);
  await checkPluginSucceeds(test, ["backup", "example"], /verified revision/);
  await checkPluginSucceeds(test, ["restore", "example"], /example-restored is restored, from revision 300000\d{4} on/);
  const read = await etcdctlAsRoot(test, "example-restored", "get", key, "--print-value-only");
  test.check(read.stdout.trim() === value, `latest follows the cluster that has the lost data again${read.text}`);
}
