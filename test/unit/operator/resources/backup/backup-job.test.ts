import { expect, test } from "vitest";
import { JobExit } from "#/operator/backup/job/job-result.ts";
import { backupJob } from "#/operator/resources/backup/backup-job.ts";
import type { BackupTask } from "#/operator/resources/jobs/backup-commands.ts";
import { LABELS, memberSelector } from "#/operator/types/names.ts";
import { BUCKET, etcdBackup, etcdBackupStore, etcdCluster, VOLUME } from "#/test/support/operator/operator-objects.ts";
import { PLATFORM } from "#/test/support/operator/operator-platform.ts";

const UPLOAD: BackupTask = {
  purpose: "upload",
  key: "u/a.db",
  endpoint: "http://x-1.x-peers.ns.svc:2379",
  backup: "b",
  backupUid: "b-uid",
  clusterUid: "u",
  clusterId: "c0de",
};
const VERIFY: BackupTask = { purpose: "verify", key: "u/a.db", sha256: "0".repeat(64) };
const DELETE: BackupTask = { purpose: "delete", key: "u/a.db" };

const jobOf = (task: BackupTask, store = BUCKET, spec = etcdCluster().spec) =>
  backupJob({ backup: etcdBackup(), store: etcdBackupStore(store), task, cluster: spec }, PLATFORM);
const commandOf = (task: BackupTask, store = BUCKET) =>
  jobOf(task, store).spec.template.spec.containers[0]?.command.slice(1);

test("the upload command names the store, the key, the member, the backup and the cluster", () => {
  expect(commandOf(UPLOAD)).toEqual([
    "backup-upload",
    "--store=s3://backups/team",
    "--s3-region=us-east-1",
    "--s3-endpoint=http://s3:7070",
    "--s3-credentials-folder=/etc/kvorum/s3-credentials",
    "--key=u/a.db",
    "--endpoint=http://x-1.x-peers.ns.svc:2379",
    "--backup=b",
    "--backup-uid=b-uid",
    "--cluster-uid=u",
    "--cluster-id=c0de",
  ]);
});

test("the backup of a volume mounts the claim read-only, and no certificate", () => {
  const { volumes, containers } = jobOf({ ...UPLOAD, endpoint: "", claim: "data-x-1" }).spec.template.spec;
  expect(volumes).toContainEqual({ name: "data", persistentVolumeClaim: { claimName: "data-x-1" } });
  expect(volumes.map(({ name }) => name)).not.toContain("tls");
  expect(containers[0]?.volumeMounts).toContainEqual({ name: "data", mountPath: "/var/lib/kvorum", readOnly: true });
});

test("the verify command includes the checksum, and the delete command does not", () => {
  expect(commandOf(VERIFY)?.at(-1)).toBe(`--sha256=${"0".repeat(64)}`);
  expect(commandOf(DELETE)?.at(-1)).toBe("--key=u/a.db");
});

test("forcePathStyle adds the path-style flag", () => {
  const store = { s3: { bucket: "backups", forcePathStyle: true, credentialsSecretRef: { name: "keys" } } };
  expect(commandOf(DELETE, store)).toEqual([
    "backup-delete",
    "--store=s3://backups",
    "--s3-region=us-east-1",
    "--s3-force-path-style",
    "--s3-credentials-folder=/etc/kvorum/s3-credentials",
    "--key=u/a.db",
  ]);
});

test("mounts only the bucket's access keys from their Secret, as group-readable files", () => {
  const { containers, volumes } = jobOf(UPLOAD).spec.template.spec;
  const items = ["accessKeyId", "secretAccessKey"].map((key) => ({ key, path: key }));
  expect(volumes).toContainEqual({
    name: "s3-credentials",
    secret: { secretName: "keys", defaultMode: 0o440, items, optional: true },
  });
  expect(containers[0]?.volumeMounts).toContainEqual({
    name: "s3-credentials",
    mountPath: "/etc/kvorum/s3-credentials",
    readOnly: true,
  });
});

test.each([
  [undefined, { configMap: { name: "authority", defaultMode: 0o440 } }],
  ["Secret" as const, { secret: { secretName: "authority", defaultMode: 0o440 } }],
])("mounts only ca.crt from the reference to a private CA (kind: %s)", (kind, volume) => {
  const caCertificateRef = { name: "authority", ...(kind && { kind }) };
  const s3 = { bucket: "backups", endpoint: "https://s3", credentialsSecretRef: { name: "keys" }, caCertificateRef };
  const { containers, volumes } = jobOf(UPLOAD, { s3 }).spec.template.spec;
  expect(volumes.find(({ name }) => name === "s3-ca")).toMatchObject(volume);
  expect(JSON.stringify(volumes)).toContain('[{"key":"ca.crt","path":"ca.crt"}]');
  expect(containers[0]?.command).toContain("--s3-ca-file=/etc/kvorum/s3-ca/ca.crt");
});

test("a Job without access keys runs as the store's ServiceAccount, and has no token for the API server", () => {
  const stsEndpoint = "https://sts:4223/sts/tenant";
  const pod = jobOf(UPLOAD, { s3: { bucket: "backups", serviceAccountName: "etcd-backups", stsEndpoint } }).spec
    .template.spec;
  expect(pod).toMatchObject({ serviceAccountName: "etcd-backups", automountServiceAccountToken: false });
  const sources = [{ serviceAccountToken: { audience: "sts.min.io", path: "token" } }];
  expect(pod.volumes).toEqual([
    { name: "tmp", emptyDir: {} },
    { name: "s3-token", projected: { sources } },
  ]);
  expect(pod.containers[0]?.command).toEqual(
    expect.arrayContaining([`--s3-sts-endpoint=${stsEndpoint}`, "--s3-token-file=/etc/kvorum/s3-token/token"]),
  );
  const cloudIdentityPod = jobOf(UPLOAD, { s3: { bucket: "backups", serviceAccountName: "etcd-backups" } }).spec
    .template.spec;
  expect(cloudIdentityPod.volumes).toEqual([{ name: "tmp", emptyDir: {} }]);
});

test.each([
  [UPLOAD, undefined],
  [VERIFY, true],
  [DELETE, undefined],
])("a volume store is mounted for $purpose (read-only: %s)", (task, readOnly) => {
  const { containers, volumes } = jobOf(task, VOLUME).spec.template.spec;
  const readOnlyField = readOnly ? { readOnly } : {};
  expect(volumes).toContainEqual({
    name: "backups",
    persistentVolumeClaim: { claimName: "backups", ...readOnlyField },
  });
  expect(containers[0]?.volumeMounts).toContainEqual({
    name: "backups",
    mountPath: "/var/lib/kvorum-backups",
    ...readOnlyField,
  });
  expect(containers[0]?.command).toContain("--store=file:///var/lib/kvorum-backups/etcd");
});

test("a Job is named after its backup and its purpose, and is owned by the backup", () => {
  const { metadata } = jobOf(VERIFY);
  expect(metadata.name).toBe("b-verify");
  expect(metadata.ownerReferences).toMatchObject([{ kind: "EtcdBackup", name: "b" }]);
  expect(metadata.labels).toMatchObject({ [LABELS.backup]: "b", [LABELS.cluster]: "x" });
});

test("a Job's pod does not match the member selector of the Services and the StatefulSet", () => {
  const { labels } = jobOf(UPLOAD).spec.template.metadata;
  expect(Object.entries(memberSelector("x")).every(([key, value]) => labels[key] === value)).toBe(false);
});

test("each attempt runs in a new pod, and both retries and duration are limited", () => {
  expect(jobOf(UPLOAD).spec).toMatchObject({
    backoffLimit: 3,
    activeDeadlineSeconds: 604_800,
    template: { spec: { restartPolicy: "Never" } },
  });
});

test.each([UPLOAD, VERIFY, DELETE])(
  "$purpose: a permanent failure is not retried, and a node drain does not count as an attempt",
  (task) => {
    const { podFailurePolicy, template } = jobOf(task).spec;
    expect(podFailurePolicy.rules).toEqual([
      {
        action: "FailJob",
        onExitCodes: { containerName: template.spec.containers[0]?.name, operator: "In", values: [JobExit.failed] },
      },
      { action: "Ignore", onPodConditions: [{ type: "DisruptionTarget", status: "True" }] },
    ]);
  },
);

test("a Job runs the operator's image with the members' node selector and pull secrets", () => {
  const scheduling = { nodeSelector: { disk: "ssd" } };
  const cluster = etcdCluster({ version: "0.1.0", scheduling, image: { pullSecrets: [{ name: "registry" }] } });
  const { containers, nodeSelector, imagePullSecrets } = jobOf(UPLOAD, BUCKET, cluster.spec).spec.template.spec;
  expect(containers[0]?.image).toBe(PLATFORM.image);
  expect(nodeSelector).toEqual({ disk: "ssd" });
  expect(imagePullSecrets).toEqual([{ name: "registry" }]);
});

test("a backup can be deleted after its cluster is deleted", () => {
  const work = { backup: etcdBackup(), store: etcdBackupStore(BUCKET), task: DELETE };
  const { serviceAccountName, containers } = backupJob(work, PLATFORM).spec.template.spec;
  expect(serviceAccountName).toBeUndefined();
  expect(containers[0]?.imagePullPolicy).toBe("IfNotPresent");
});
