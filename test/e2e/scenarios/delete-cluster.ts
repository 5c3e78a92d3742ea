import { waitUntil } from "#/test/support/time/wait-until.ts";
import type { Scenario } from "../harness/scenario.ts";
import type { TestCase } from "../harness/test-case.ts";

const DELETION_TIMEOUT_MS = 180_000;

/** Deletes one cluster with each deletion policy. */
export const scenario: Scenario = {
  title: "delete clusters with the policies Retain, Delete and SnapshotThenDelete",
  needsS3: true,
  run: async (test) => {
    const retainCluster = await test.createCluster("keep", { replicas: 3, deletionPolicy: "Retain" });
    const deletePolicyCluster = await test.createCluster("drop", { replicas: 1, deletionPolicy: "Delete" });
    const finalBackup = { storeRef: { name: "s3" } };
    const snapshotCluster = await test.createCluster("save", {
      replicas: 1,
      deletionPolicy: "SnapshotThenDelete",
      finalBackup,
    });
    await retainCluster.waitUntilSettled(3);
    for (const cluster of [deletePolicyCluster, snapshotCluster]) await cluster.waitUntilSettled(1);
    const retainedClaims = await retainCluster.claims();
    for (const cluster of [retainCluster, deletePolicyCluster, snapshotCluster]) await test.checkInvariants(cluster);

    test.report(`Retain: deleted in ${await deleteAndWait(test, "keep")}`);
    const remainingUids = new Set((await test.objects.claims("keep")).map(({ metadata }) => metadata.uid));
    test.check(
      [...retainedClaims.values()].every((uid) => remainingUids.has(uid)),
      `its ${String(remainingUids.size)} claims are kept`,
    );

    const hasCA = async (name: string) => (await test.objects.secret(`${name}-kvorum-authority`)) !== undefined;
    test.report(`Delete: deleted in ${await deleteAndWait(test, "drop")}`);
    test.check(await waitForClaimDeletion(test, "drop"), "its claim is deleted");

    test.report(`SnapshotThenDelete: deleted in ${await deleteAndWait(test, "save")}`);
    const [backup] = (await test.objects.backups()).filter(({ spec }) => spec.clusterRef.name === "save");
    const phase = backup?.status?.phase ?? "none";
    test.check(
      phase === "Verified" || phase === "Completed",
      `a final backup was taken: ${backup?.metadata.name ?? ""} ${phase}`,
    );
    test.check(await waitForClaimDeletion(test, "save"), "then its claim is deleted");

    test.check(test.isPlain || (await hasCA("keep")), "the retained claims keep their CA");
    await test.kubectl("delete", "pvc", "--selector=kvorum.io/cluster=keep", "--timeout=60s");
    for (const name of ["keep", "drop", "save"])
      await waitUntil(`the CA of ${name} has gone with its claims`, async () => !(await hasCA(name)) || undefined);

    await test.applyKvorum("EtcdCluster", "dead", {
      replicas: 3,
      deletionPolicy: "Delete",
      image: { repository: "localhost/there-is-none", pullPolicy: "Never" },
      storage: { size: "1Gi" },
    });
    await waitUntil("its first pod is created", async () => (await test.objects.pods("dead"))[0]);
    test.report(`a cluster that never ran: deleted in ${await deleteAndWait(test, "dead")}`);
    test.check(await waitForClaimDeletion(test, "dead"), "its claims are deleted");
  },
};

async function deleteAndWait(test: TestCase, name: string): Promise<string> {
  const startMs = performance.now();
  await test.kubectl("delete", "etcdcluster", name, "--wait=false");
  await waitUntil(
    `${name}, its StatefulSet and its pods are gone`,
    async () => {
      const [cluster, statefulSet, pods] = await Promise.all([
        test.objects.cluster(name),
        test.objects.statefulSet(name),
        test.objects.pods(name),
      ]);
      return cluster === undefined && statefulSet === undefined && pods.length === 0 ? true : undefined;
    },
    { timeoutMs: DELETION_TIMEOUT_MS, everyMs: 300 },
  );
  return `${((performance.now() - startMs) / 1000).toFixed(1)} s`;
}

async function waitForClaimDeletion(test: TestCase, name: string): Promise<boolean> {
  const areDeleted = async (): Promise<true | undefined> =>
    (await test.objects.claims(name)).length === 0 ? true : undefined;
  return waitUntil(`the claims of ${name} are gone`, areDeleted, { timeoutMs: 60_000 }).catch(() => false);
}
