import { describe, expect, test } from "vitest";
import { memberClaim } from "#/operator/resources/storage/member-claim.ts";
import { restoreJob } from "#/operator/resources/restore/restore-job.ts";
import { statefulSet } from "#/operator/resources/workload/stateful-set.ts";
import type { EtcdClusterSpecInput } from "#/operator/types/cluster/etcd-cluster-spec.ts";
import { LABELS, memberSelector } from "#/operator/types/names.ts";
import { BUCKET, etcdBackupStore, etcdCluster, VOLUME } from "#/test/support/operator/operator-objects.ts";
import { PLATFORM } from "#/test/support/operator/operator-platform.ts";

const SNAPSHOT = { store: etcdBackupStore(BUCKET), key: "team/a.db", sha256: "0".repeat(64) };
const jobOf = (spec: EtcdClusterSpecInput = {}, source = SNAPSHOT) => restoreJob(etcdCluster(spec), source, PLATFORM);
const podOf = (spec: EtcdClusterSpecInput = {}, source = SNAPSHOT) => jobOf(spec, source).spec.template.spec;

test("a restore Job fetches the snapshot from the store, and then builds the first member's data", () => {
  const { initContainers, containers } = podOf();
  expect(initContainers?.map(({ command }) => command)).toEqual([
    [
      "/kvorum/dist/bin/kvorum-operator",
      "backup-verify",
      "--store=s3://backups/team",
      "--s3-region=us-east-1",
      "--s3-endpoint=http://s3:7070",
      "--s3-credentials-folder=/etc/kvorum/s3-credentials",
      "--key=team/a.db",
      `--sha256=${"0".repeat(64)}`,
      "--keep-folder=/var/lib/kvorum-fetched",
    ],
  ]);
  expect(containers[0]?.command).toEqual([
    "/kvorum/dist/bin/kvorum-operator",
    "restore-fetch",
    "--store=file:///var/lib/kvorum-fetched",
    "--key=team/a.db",
    "--data-dir=/var/lib/kvorum",
    "--cluster-uid=uid-of-x",
    "--bump-revision",
    "--seed-pod=x-0",
    "--pod=x-0",
    "--peer-host-suffix=x-peers.ns.svc",
  ]);
});

test.each([true, false, undefined])("a new cluster's restore follows bumpRevision: %s", (bumpRevision) => {
  const { containers } = podOf({ bootstrap: { restore: { storeRef: { name: "s3" }, key: "k", bumpRevision } } });
  expect(containers[0].command.includes("--bump-revision")).toBe(bumpRevision ?? true);
});

test("the Job fills the first member's claim, which matches the StatefulSet's claim template", () => {
  expect(podOf().volumes).toContainEqual({ name: "data", persistentVolumeClaim: { claimName: "data-x-0" } });
  const cluster = etcdCluster({ storage: { size: "3Gi", storageClassName: "fast" } });
  const [template] = statefulSet(cluster, PLATFORM, { replicas: 1 }).spec.volumeClaimTemplates;
  expect(memberClaim(cluster, 0)).toEqual({
    ...template,
    metadata: { ...template?.metadata, name: "data-x-0", namespace: "ns" },
  });
});

test("the Job mounts a volume store read-only", () => {
  const { initContainers, volumes } = podOf({}, { ...SNAPSHOT, store: etcdBackupStore(VOLUME) });
  expect(volumes).toContainEqual({ name: "backups", persistentVolumeClaim: { claimName: "backups", readOnly: true } });
  expect(initContainers?.[0]?.volumeMounts).toContainEqual({
    name: "backups",
    mountPath: "/var/lib/kvorum-backups",
    readOnly: true,
  });
});

test("the Job is scheduled like a member, because the volume may become bound to its node", () => {
  const resources = { requests: { cpu: 2, memory: "4Gi" } };
  const spec = { resources, scheduling: { nodeSelector: { disk: "ssd" } } };
  const pod = podOf(spec);
  expect(pod.nodeSelector).toEqual({ disk: "ssd" });
  expect(pod.containers[0]?.resources).toEqual({ requests: { cpu: "2", memory: "4Gi" } });
});

describe("the members' image, which is untrusted because any user who may restore can choose it", () => {
  const SPEC = { version: "0.0.1", image: { repository: "somebody/else" } };

  test("the members' image builds the data, and has no access to the store", () => {
    const { initContainers, containers } = podOf(SPEC);
    expect(initContainers?.map(({ image }) => image)).toEqual([PLATFORM.image]);
    expect(containers.map(({ image }) => image)).toEqual(["somebody/else:0.0.1"]);
    expect(containers[0]?.volumeMounts).toEqual([
      { name: "data", mountPath: "/var/lib/kvorum" },
      { name: "tmp", mountPath: "/tmp" },
      { name: "fetched", mountPath: "/var/lib/kvorum-fetched", readOnly: true },
    ]);
  });

  test("the members' image never runs as the store's ServiceAccount", () => {
    const store = etcdBackupStore({ s3: { bucket: "b", serviceAccountName: "backups" } });
    const { initContainers = [], containers } = podOf(SPEC, { ...SNAPSHOT, store });
    expect([...initContainers, ...containers].map(({ image }) => image)).toEqual([PLATFORM.image, PLATFORM.image]);
  });
});

test("the Job is owned by its cluster, and its pod does not match the member selector", () => {
  const { metadata, spec } = jobOf();
  expect(metadata.name).toBe("x-restore");
  expect(metadata.ownerReferences).toMatchObject([{ kind: "EtcdCluster", name: "x" }]);
  expect(spec.template.metadata.labels).toMatchObject({ [LABELS.cluster]: "x" });
  expect(spec.template.metadata.labels).not.toMatchObject(memberSelector("x"));
});

test.each([{}, { version: "0.0.9" }])("the Job's deadline is a week with the spec %j", (spec) => {
  expect(jobOf(spec).spec.activeDeadlineSeconds).toBe(7 * 24 * 3600);
});
