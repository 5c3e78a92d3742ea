import type { EtcdRestore } from "#/operator/types/restore/etcd-restore.ts";
import { finalBackupName } from "#/operator/types/names.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { waitForCompletedRestore, waitForVerifiedBackup } from "../harness/wait-for-phase.ts";
import { findCondition, type ClusterUnderTest } from "../harness/cluster-under-test.ts";
import { followRunbook, waitForReason } from "../harness/follow-runbook.ts";
import type { List, ObjectMeta } from "../harness/kube-objects.ts";
import type { Scenario } from "../harness/scenario.ts";
import type { TestCase } from "../harness/test-case.ts";
import { APPEND_PREFIX, AppendingClient, readAppendedKeys } from "../observer/appending-client.ts";
import { noWriteLost } from "../observer/no-write-lost.ts";

const WAIT_OPTIONS = { timeoutMs: 240_000, everyMs: 500 } as const;
const RESOURCES = { requests: { cpu: "20m", memory: "128Mi" }, limits: { cpu: "1", memory: "512Mi" } } as const;
const SPEC = { replicas: 3, storage: { size: "1Gi" }, image: { pullPolicy: "Never" }, resources: RESOURCES } as const;
const STORE = { storeRef: { name: "s3" } } as const;
const WITH_FINAL_BACKUP = { deletionPolicy: "SnapshotThenDelete", finalBackup: STORE } as const;
const KVORUM_KINDS = "etcdclusters,etcdusers,etcdrestores,etcdbackups,etcdbackupstores";
const OWNED_KINDS = "secrets,serviceaccounts,configmaps,services,networkpolicies,poddisruptionbudgets,statefulsets";

/**
 * Simulates how GitOps tools and namespace backup tools delete and re-create a cluster's objects. Clients write
 * throughout. The operator has only the chart's Role, and the namespace has a ResourceQuota.
 */
export const scenario: Scenario = {
  title: "objects are created again with new UIDs, and deleted with each --cascade mode",
  needsS3: true,
  run: async (test) => {
    await test.kubectl("create", "quota", "team", "--hard=limits.cpu=8,limits.memory=4Gi,requests.memory=2Gi");
    const jobs = JSON.stringify({ spec: { jobs: { resources: RESOURCES } } });
    await test.kubectl("patch", "etcdbackupstore", "s3", "--type=merge", `--patch=${jobs}`);
    const cluster = await test.createCluster("x", { ...SPEC, replicas: 1 }, { writesPerSecond: 0 });
    await cluster.waitUntilSettled(1);
    await test.applyKvorum("EtcdBackup", "first", { clusterRef: { name: "x" }, ...STORE });
    await waitForVerifiedBackup(test, "first");
    await test.applyKvorum("EtcdRestore", "rewind", { clusterName: "x", inPlace: true, source: { latest: STORE } });
    await waitForCompletedRestore(test, "rewind");
    await cluster.scale(3);
    await cluster.waitUntilSettled(3);
    await checkWritesSurvive(test, cluster, "Retain, --cascade=foreground, new UIDs", () => recreateAll(test, cluster));
    await checkWritesSurvive(test, cluster, "--cascade=orphan", () => orphanAndAdopt(test, cluster));
    for (const cascade of ["foreground", "background"]) {
      const action = (): Promise<void> => deleteAndRestore(test, cluster, cascade);
      await checkWritesSurvive(test, cluster, `SnapshotThenDelete, --cascade=${cascade}`, action);
    }
    // The invariants I3 (quorum) and I4 (one cluster ID) do not apply. The scenario itself stops all pods, and each
    // restore creates a new cluster ID.
    await test.checkInvariants(cluster, { isAlive: false, except: ["I3", "I4"] });
  },
};

/** Writes before and during `action`, and then checks that no acknowledged write was lost. */
async function checkWritesSurvive(
  test: TestCase,
  cluster: ClusterUnderTest,
  description: string,
  action: () => Promise<void>,
) {
  const servingClient = async () => {
    const [first] = await cluster.servingMembers();
    if (!first) throw new Error("no member is serving");
    return first.client;
  };
  const range = { key: Buffer.from(APPEND_PREFIX), rangeEnd: Buffer.from(`${APPEND_PREFIX}~`) };
  await waitUntil(
    "earlier writes are deleted",
    async () => (await servingClient()).kv.deleteRange(range).catch(() => undefined),
    WAIT_OPTIONS,
  );
  const endpoints = () => cluster.observer.servingMembers().map(({ client }) => client);
  const writer = new AppendingClient({ perSecond: 20, endpoints });
  writer.start();
  try {
    await waitUntil("writes are acknowledged", () => writer.writes.length >= 20 || undefined, WAIT_OPTIONS);
    await action();
  } finally {
    await writer.stop();
  }
  const storedKeys = await waitUntil(
    "the keys can be read",
    async () => readAppendedKeys(await servingClient()).catch(() => undefined),
    WAIT_OPTIONS,
  );
  const lost = noWriteLost(writer.writes, storedKeys);
  test.check(
    lost.length === 0,
    `${description}: ${String(writer.writes.length)} acknowledged writes are preserved ${lost[0] ?? ""}`,
  );
}

async function recreateAll(test: TestCase, cluster: ClusterUnderTest): Promise<void> {
  const [{ metadata, status }, backup] = [await cluster.fetchResource(), await waitForVerifiedBackup(test, "first")];
  const caSecret = await test.objects.secret("x-kvorum-authority");
  const items = [
    ...(await exportObjects(test, OWNED_KINDS, "--selector=kvorum.io/cluster=x")),
    ...(await exportObjects(test, KVORUM_KINDS)),
  ];
  await deleteClusterAndWait(test, "foreground");
  await test.kubectl("delete", KVORUM_KINDS, "--all", "--timeout=100s");
  await waitUntil(
    "the user's Secret is gone",
    async () => !(await test.objects.secret("x-observer")) || undefined,
    WAIT_OPTIONS,
  );
  await test.apply({ apiVersion: "v1", kind: "List", items });
  await adoptVolumes(test, cluster, metadata.uid);

  const { clusterID, tls } = await cluster.status();
  test.check(
    clusterID === status?.clusterID,
    `${String(items.length)} objects were re-created, and the cluster ID is unchanged`,
  );
  const isSameCa = (await test.objects.secret("x-kvorum-authority"))?.data["tls.crt"] === caSecret?.data["tls.crt"];
  test.check(
    tls?.mode === status?.tls?.mode && tls?.notice === undefined && isSameCa,
    "its TLS mode and CA are the same",
  );
  const recreatedBackup = await waitForVerifiedBackup(test, "first");
  test.check(
    recreatedBackup.key === backup.key && recreatedBackup.completedAt === backup.completedAt,
    "the backup did not run again",
  );
  const restore = await test.objects.custom<EtcdRestore>("etcdrestores", "rewind");
  const reason = findCondition(restore?.status?.conditions, "Complete")?.reason;
  test.check(reason === "AlreadyRestored", `the restore did not run again: ${String(reason)}`);
  await test.kubectl("wait", "etcdusers", "--all", "--for=condition=Ready", "--timeout=100s");
}

async function orphanAndAdopt(test: TestCase, cluster: ClusterUnderTest): Promise<void> {
  await cluster.patch(WITH_FINAL_BACKUP);
  const { metadata } = await cluster.fetchResource();
  const podAndClaimUids = async (): Promise<string> => {
    const objects = [...(await cluster.pods()), ...(await test.objects.claims("x"))];
    return objects.map((object) => object.metadata.deletionTimestamp ?? object.metadata.uid).join();
  };
  const uidsBefore = await podAndClaimUids();
  await deleteClusterAndWait(test, "orphan");
  await test.applyKvorum("EtcdCluster", "x", SPEC);
  await waitForReason(test, "Degraded", "ForeignVolume");
  test.check((await podAndClaimUids()) === uidsBefore, "no pod and no claim is deleted");
  await adoptVolumes(test, cluster, metadata.uid);
}

async function deleteAndRestore(test: TestCase, cluster: ClusterUnderTest, cascade: string): Promise<void> {
  await cluster.patch(WITH_FINAL_BACKUP);
  const { metadata } = await cluster.fetchResource();
  await deleteClusterAndWait(test, cascade);
  const finalBackup = await waitForVerifiedBackup(test, finalBackupName("x", metadata.uid), 1000);
  await waitUntil("the claims are gone", async () => (await cluster.claims()).size === 0 || undefined, WAIT_OPTIONS);
  const template = await test.withSecurityDefaults("x", { ...SPEC, replicas: 1 });
  await test.applyKvorum("EtcdRestore", cascade, { clusterName: "x", source: { latest: STORE }, template });
  const { snapshot } = await waitForCompletedRestore(test, cascade);
  test.check(snapshot?.key === finalBackup.key, `source.latest selects the final backup: ${String(snapshot?.key)}`);
  await cluster.waitUntilSettled(1);
}

async function deleteClusterAndWait(test: TestCase, cascade: string): Promise<void> {
  const startMs = performance.now();
  await test.kubectl("delete", "etcdcluster", "x", `--cascade=${cascade}`, "--wait=false");
  await waitUntil("the deletion finishes", async () => !(await test.objects.cluster("x")) || undefined, WAIT_OPTIONS);
  test.report(`--cascade=${cascade} finishes after ${((performance.now() - startMs) / 1000).toFixed(1)} s`);
}

async function adoptVolumes(test: TestCase, cluster: ClusterUnderTest, oldUid: string): Promise<void> {
  await waitForReason(test, "Degraded", "ForeignVolume");
  await followRunbook(test, "bootstrap.md#adopt-the-volumes", { FORMER: oldUid });
  test.report(`adopted after ${await cluster.waitUntilSettled(3)}`);
}

interface ExportedObject {
  readonly kind: string;
  readonly metadata: ObjectMeta;
  readonly spec?: object;
  readonly status?: object;
}

/** Returns the objects as Velero restores them: without UID, owners, status and cluster IP. */
async function exportObjects(test: TestCase, ...selection: readonly string[]): Promise<readonly object[]> {
  const { items } = JSON.parse(await test.kubectl("get", ...selection, "--output=json")) as List<ExportedObject>;
  return items.map(({ metadata: { name, labels, annotations }, status: _status, ...content }) => {
    const hasAddress = content.kind === "Service" && name.endsWith("-client");
    const spec = hasAddress ? { ...content.spec, clusterIP: undefined, clusterIPs: undefined } : content.spec;
    return { ...content, spec, metadata: { name, labels, annotations } };
  });
}
