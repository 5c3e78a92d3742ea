import { describe, expect, test } from "vitest";
import { backupJob } from "#/operator/resources/backup/backup-job.ts";
import { rehearsalJob } from "#/operator/resources/backup/rehearsal-job.ts";
import { podSecurity } from "#/operator/resources/pod/pod-security.ts";
import { podTemplate } from "#/operator/resources/pod/pod-template.ts";
import { statefulSet } from "#/operator/resources/workload/stateful-set.ts";
import { templateChange } from "#/operator/resources/workload/template-change.ts";
import { ENV } from "#/operator/types/cluster-spec/env-schema.ts";
import { LAUNCHER_ENVIRONMENT } from "#/tools/build/launcher.ts";
import { everyJob } from "#/test/support/operator/operator-jobs.ts";
import {
  BUCKET,
  etcdBackup,
  etcdBackupSchedule,
  etcdBackupStore,
  etcdCluster,
  VOLUME,
} from "#/test/support/operator/operator-objects.ts";
import { PLATFORM } from "#/test/support/operator/operator-platform.ts";

const REQUIRED = "requiredDuringSchedulingIgnoredDuringExecution";
const PREFERRED = "preferredDuringSchedulingIgnoredDuringExecution";
const term = (app) => ({ topologyKey: "zone", labelSelector: { matchLabels: { app } } });
const IDENTITY_STORE = { s3: { bucket: "backups", serviceAccountName: "role" } };
const SETTINGS = {
  podSecurityContext: { runAsUser: 1001, fsGroup: 2000 },
  serviceAccount: { name: "mine" },
  env: [{ name: "TZ", valueFrom: { configMapKeyRef: { name: "site", key: "zone" } } }],
};

/** Returns the pod spec of the members and of each kind of Job, by name. */
function everyPod(spec, storeSpec = BUCKET) {
  const [cluster, store, backup] = [etcdCluster(spec), etcdBackupStore(storeSpec), etcdBackup()];
  const task = { purpose: "upload", key: "k", endpoint: "", claim: "data-x-0" };
  const jobs = {
    ...everyJob(storeSpec, spec),
    fromVolume: backupJob({ backup, store, task, cluster: cluster.spec }, PLATFORM),
    rehearsal: rehearsalJob({ schedule: etcdBackupSchedule(), cluster, store, backup }, PLATFORM),
  };
  const pods = Object.entries(jobs).map(([name, job]) => [name, job.spec.template.spec]);
  return { member: podTemplate(cluster, PLATFORM).spec, ...Object.fromEntries(pods) };
}

function changeCause(before, after) {
  const existing = statefulSet(etcdCluster(before), PLATFORM, { replicas: 3 });
  const cluster = etcdCluster(after);
  const changed = { ...cluster, metadata: { ...cluster.metadata, generation: 2 } };
  return templateChange(changed, PLATFORM, existing, { diskBytes: 10 * 2 ** 30 }).cause;
}

test("members and Jobs get the IDs, the ServiceAccount and the variables, and stay restricted", () => {
  for (const pod of Object.values(everyPod(SETTINGS))) {
    expect(pod).toMatchObject({ serviceAccountName: "mine", automountServiceAccountToken: false });
    expect(pod.securityContext).toEqual({
      runAsNonRoot: true,
      runAsUser: 1001,
      runAsGroup: 1001,
      fsGroup: 2000,
      fsGroupChangePolicy: "Always",
      seccompProfile: { type: "RuntimeDefault" },
    });
    for (const { env } of [...(pod.initContainers ?? []), ...pod.containers])
      expect(env).toContainEqual(SETTINGS.env[0]);
  }
});

test("a store's IDs apply to the Jobs that mount no member's volume, and its identity keeps precedence", () => {
  const jobs = { podSecurityContext: { runAsUser: 7 }, serviceAccountName: "jobs" };
  const pods = everyPod(SETTINGS, { ...BUCKET, jobs });
  const withClusterIds = Object.keys(pods).filter((name) => pods[name].securityContext.runAsUser !== 7);
  expect(withClusterIds).toEqual(["member", "restore", "fromVolume"]);
  expect([pods.member.serviceAccountName, pods.upload.serviceAccountName]).toEqual(["mine", "jobs"]);
  expect(everyPod(SETTINGS, { ...IDENTITY_STORE, jobs }).upload.serviceAccountName).toBe("role");
});

test("with custom IDs, the kubelet may fix the group of a store's volume, but a restore still cannot write to it", () => {
  const { volumes, initContainers } = everyPod(SETTINGS, VOLUME).restore;
  expect(volumes).toContainEqual({ name: "backups", persistentVolumeClaim: { claimName: "backups" } });
  expect(initContainers[0].volumeMounts).toContainEqual(expect.objectContaining({ name: "backups", readOnly: true }));
});

test("a restore reads a volume store as the store's user, and writes the data as the cluster's user", () => {
  const jobs = { podSecurityContext: { runAsUser: 10_001, fsGroup: 3000 } };
  const { securityContext, initContainers, containers, volumes } = everyPod({}, { ...VOLUME, jobs }).restore;
  expect(initContainers[0].securityContext).toMatchObject({ runAsUser: 10_001, runAsGroup: 10_001 });
  expect(containers[0].securityContext.runAsUser).toBeUndefined();
  expect(securityContext).toMatchObject({
    runAsUser: 65_532,
    fsGroup: 65_532,
    supplementalGroups: [3000],
    fsGroupChangePolicy: "Always",
  });
  expect(volumes).toContainEqual({ name: "backups", persistentVolumeClaim: { claimName: "backups" } });
});

test("a variable cannot name a container, because the containers of the members and the Jobs differ", () => {
  const { resourceFieldRef } = ENV.items.properties.valueFrom.properties;
  expect(Object.keys(resourceFieldRef.properties)).toEqual(["resource", "divisor"]);
});

test("if admission assigns the IDs, a pod has only those that the spec sets", () => {
  const { runAsUser, runAsGroup, fsGroup } = podSecurity({ ...PLATFORM, assignsUserIds: true }, { fsGroup: 2000 });
  expect([runAsUser, runAsGroup, fsGroup]).toEqual([undefined, undefined, 2000]);
});

test("the schema's message names every variable that the operator or the image sets", () => {
  const { message } = ENV.items.properties.name["x-kubernetes-validations"].at(-1);
  const reserved = message
    .match(/\b[A-Z][A-Z_]+\*?(?=,| \()/g)
    .map((name) => new RegExp(`^${name.replace("*", ".*")}$`));
  const member = podTemplate(etcdCluster(), PLATFORM, { policy: true }).spec;
  const containers = [member, ...Object.values(everyPod({}, IDENTITY_STORE))].flatMap((pod) => pod.containers);
  const names = [
    ...containers.flatMap(({ env = [] }) => env.map(({ name }) => name)),
    // A stored spec may set this one, and then only loses some speed.
    ...Object.keys(LAUNCHER_ENVIRONMENT).filter((name) => name !== "GLIBC_TUNABLES"),
  ];
  expect(names.filter((name) => !reserved.some((pattern) => pattern.test(name)))).toEqual([]);
});

describe("pod affinity", () => {
  const scheduling = {
    additionalPodAffinity: { [REQUIRED]: [term("shop")] },
    additionalPodAntiAffinity: { [REQUIRED]: [term("batch")] },
  };

  test.each([
    ["Preferred", [term("batch")], 1],
    ["Required", [expect.objectContaining({ topologyKey: "kubernetes.io/hostname" }), term("batch")], undefined],
    ["None", [term("batch")], undefined],
  ])("the terms are added to podAntiAffinity %s", (podAntiAffinity, required, preferredCount) => {
    const { affinity } = everyPod({ scheduling: { ...scheduling, podAntiAffinity } }).member;
    expect(affinity.podAffinity).toEqual(scheduling.additionalPodAffinity);
    expect([affinity.podAntiAffinity[REQUIRED], affinity.podAntiAffinity[PREFERRED]?.length]).toEqual([
      required,
      preferredCount,
    ]);
  });

  test("among the Jobs, only the one that fills the first volume gets the terms, and only prefers the affinity", () => {
    const pods = everyPod({ scheduling });
    expect(Object.keys(pods).filter((name) => pods[name].affinity)).toEqual(["member", "restore"]);
    expect(pods.restore.affinity).toEqual({
      podAffinity: { [PREFERRED]: [{ weight: 100, podAffinityTerm: term("shop") }] },
      podAntiAffinity: scheduling.additionalPodAntiAffinity,
    });
  });
});

test.each([...Object.entries(SETTINGS), ["scheduling", { additionalPodAffinity: { [REQUIRED]: [term("shop")] } }]])(
  "adding or removing %s restarts the members as a change of the spec",
  (field, value) => {
    expect([changeCause({}, { [field]: value }), changeCause({ [field]: value }, {})]).toEqual(["Spec", "Spec"]);
  },
);

test.each([
  { inheritedMetadata: { labels: { a: "1" } } },
  { serviceAccount: { annotations: { a: "1" } } },
  {
    podSecurityContext: {},
    env: [],
    scheduling: { additionalPodAffinity: {}, additionalPodAntiAffinity: { [REQUIRED]: [] } },
  },
])("%j restarts nothing", (spec) => {
  expect(changeCause({}, spec)).toBe("None");
});
