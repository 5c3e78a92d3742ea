import { describe, expect, test } from "vitest";
import type { PodSpec } from "#/operator/resources/kubernetes-objects.ts";
import { podTemplate } from "#/operator/resources/pod/pod-template.ts";
import { restoreJob } from "#/operator/resources/restore/restore-job.ts";
import { everyJob } from "#/test/support/operator/operator-jobs.ts";
import { BUCKET, etcdBackupStore, etcdCluster, VOLUME } from "#/test/support/operator/operator-objects.ts";
import { PLATFORM } from "#/test/support/operator/operator-platform.ts";

/** Kinds of volumes that the restricted profile of the Pod Security Standards allows. */
const ALLOWED_VOLUMES = new Set([
  "configMap",
  "csi",
  "downwardAPI",
  "emptyDir",
  "ephemeral",
  "persistentVolumeClaim",
  "projected",
  "secret",
]);

/** Returns a pod's violations of the restricted profile. */
function profileViolations(pod: PodSpec): readonly string[] {
  const { securityContext, initContainers = [], containers, volumes } = pod;
  const violations: string[] = [];
  const check = (isMet: boolean, violation: string): void => void (isMet || violations.push(violation));
  check(!Object.keys(pod).some((field) => field.startsWith("host")), "host namespaces");
  check(securityContext.runAsNonRoot && securityContext.runAsUser !== 0, "runs as root");
  check(securityContext.seccompProfile.type === "RuntimeDefault", "seccomp");
  for (const volume of volumes) {
    const kinds = Object.keys(volume).filter((field) => field !== "name");
    check(
      kinds.every((kind) => ALLOWED_VOLUMES.has(kind)),
      `volume ${kinds.join()}`,
    );
  }
  for (const container of [...initContainers, ...containers]) {
    const security: Readonly<Record<string, unknown>> = { ...container.securityContext };
    check(security["allowPrivilegeEscalation"] === false, `${container.name}: privilege escalation`);
    check(security["readOnlyRootFilesystem"] === true, `${container.name}: root file system`);
    check(security["privileged"] === undefined, `${container.name}: privileged`);
    check(JSON.stringify(security["capabilities"]) === '{"drop":["ALL"]}', `${container.name}: capabilities`);
    check(!(container.ports ?? []).some((port) => "hostPort" in port), `${container.name}: host ports`);
  }
  return violations;
}

const member = podTemplate(etcdCluster(), PLATFORM).spec;
const jobs = [BUCKET, VOLUME].flatMap((store) => Object.values(everyJob(store)));

describe("the restricted profile of the Pod Security Standards", () => {
  test.each<[string, PodSpec]>([
    ["a member", member],
    ...jobs.map(({ metadata, spec }) => [`the Job ${metadata.name}`, spec.template.spec] as [string, PodSpec]),
  ])("the restricted profile allows %s", (_, pod) => {
    expect(profileViolations(pod)).toEqual([]);
    expect(pod.automountServiceAccountToken).toBe(false);
  });

  test("the restricted profile rejects an insecure pod", () => {
    const security = { allowPrivilegeEscalation: true, capabilities: { add: ["SYS_ADMIN"] } };
    const insecurePod = {
      ...member,
      hostNetwork: true,
      securityContext: { ...member.securityContext, runAsUser: 0 },
      containers: member.containers.map((container) => ({ ...container, securityContext: security })),
      volumes: [{ name: "host", hostPath: { path: "/" } }],
    } as unknown as PodSpec;
    expect(profileViolations(insecurePod)).toEqual([
      "host namespaces",
      "runs as root",
      "volume hostPath",
      "member: privilege escalation",
      "member: root file system",
      "member: capabilities",
    ]);
  });
});

test.each([true, false])("members and Jobs set their user IDs unless admission assigns them: %s", (assignsUserIds) => {
  const platform = { ...PLATFORM, assignsUserIds };
  const job = restoreJob(etcdCluster(), { store: etcdBackupStore(BUCKET), key: "k" }, platform);
  for (const { spec } of [podTemplate(etcdCluster(), platform), job.spec.template]) {
    expect(JSON.stringify(spec).match(/"(runAsUser|runAsGroup|fsGroup)"/g) ?? []).toHaveLength(assignsUserIds ? 0 : 3);
    expect(profileViolations(spec)).toEqual([]);
  }
});
