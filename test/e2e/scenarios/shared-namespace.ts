import { waitUntil } from "#/test/support/time/wait-until.ts";
import { waitForCompletedRestore, waitForVerifiedBackup } from "../harness/wait-for-phase.ts";
import type { Scenario } from "../harness/scenario.ts";
import type { TestCase } from "../harness/test-case.ts";

const WAIT_OPTIONS = { timeoutMs: 120_000, everyMs: 500 };
const POLICY_NAME = "e2e-sidecar";
const resources = { requests: { cpu: "10m", memory: "64Mi" }, limits: { cpu: "1", memory: "512Mi" } };
const nodeSelectorTerms = [{ matchExpressions: [{ key: "kubernetes.io/hostname", operator: "Exists" }] }] as const;
const SPEC = {
  replicas: 1,
  resources,
  storage: { size: "1Gi" },
  image: { pullPolicy: "Never" },
  podMetadata: { labels: { mesh: "on" } },
  scheduling: { nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms } } },
} as const;

/**
 * A JSON patch that injects a sidecar container that keeps running until it is terminated, as a service mesh does. The
 * sidecar's name sorts before the names of the operator's containers.
 */
const SIDECAR_PATCH = `[JSONPatch{op: "add", path: "/spec/containers/0", value: Object.spec.containers{
  name: "a-proxy",
  image: object.spec.containers[0].image,
  imagePullPolicy: "Never",
  command: ["node", "--eval", "process.on('SIGTERM', () => process.exit()); setInterval(() => {}, 1000)"],
  resources: Object.spec.containers.resources{requests: {"cpu": "10m"}, limits: {"cpu": "1", "memory": "128Mi"}},
  securityContext: Object.spec.containers.securityContext{
    allowPrivilegeEscalation: false,
    capabilities: Object.spec.containers.securityContext.capabilities{drop: ["ALL"]}
  }
}}]`;

/**
 * Backs up and restores a cluster in a namespace with a ResourceQuota and injected sidecars. It requires
 * MutatingAdmissionPolicy, which is available from Kubernetes 1.36.
 */
export const scenario: Scenario = {
  title: "backup and restore under a quota that requires limits, with a sidecar in every pod",
  needsS3: true,
  run: async (test) => {
    const hard = { "limits.cpu": "20", "limits.memory": "20Gi" };
    await test.apply({ apiVersion: "v1", kind: "ResourceQuota", metadata: { name: "limits" }, spec: { hard } });
    await injectSidecars(test);
    try {
      await backUpAndRestore(test);
    } finally {
      await test.kubectl(
        "delete",
        `mutatingadmissionpolicybinding/${POLICY_NAME}`,
        `mutatingadmissionpolicy/${POLICY_NAME}`,
      );
    }
  },
};

async function backUpAndRestore(test: TestCase): Promise<void> {
  const cluster = await test.createCluster("x", SPEC);
  await cluster.waitUntilSettled(1);
  await test.applyKvorum("EtcdBackup", "first", { clusterRef: { name: "x" }, storeRef: { name: "s3" } });
  const isRefused = async (): Promise<true | undefined> =>
    (await test.objects.backups())[0]?.status?.message?.includes("Set spec.jobs.resources") === true || undefined;
  await waitUntil("the backup's quota error names the field to set", isRefused, WAIT_OPTIONS);

  const patch = JSON.stringify({ spec: { jobs: { resources } } });
  await test.kubectl("patch", "etcdbackupstore", "s3", "--type=merge", `--patch=${patch}`);
  await test.kubectl("delete", "job", "first-upload", "--wait=false");
  const { revision } = await waitForVerifiedBackup(test, "first");
  const hasNoJob = async (): Promise<true | undefined> =>
    (await test.kubectl("get", "jobs", "--output=name")) === "" || undefined;
  await waitUntil("the Job is deleted although its sidecar is still running", hasNoJob, WAIT_OPTIONS);
  await test.checkInvariants(cluster);

  const source = { latest: { storeRef: { name: "s3" }, clusterName: "x" } };
  await test.applyKvorum("EtcdRestore", "again", {
    source,
    clusterName: "y",
    template: await test.withSecurityDefaults("y", SPEC),
  });
  const { snapshot } = await waitForCompletedRestore(test, "again");
  test.check(snapshot?.revision === revision, `the backup is found and restored at revision ${String(revision)}`);
  const firstContainers = await test.kubectl(
    "get",
    "pods",
    "--selector=mesh=on",
    "-o=jsonpath={.items[*].spec.containers[0].name}",
  );
  test.check(
    firstContainers === "a-proxy a-proxy a-proxy",
    `both members and the Job that found the backup have the sidecar: ${firstContainers}`,
  );
}

async function injectSidecars(test: TestCase): Promise<void> {
  const served = await test.kubectl("api-resources", "--api-group=admissionregistration.k8s.io", "--output=name");
  if (!served.includes("mutatingadmissionpolicies."))
    throw new Error("this Kubernetes has no MutatingAdmissionPolicy: set KVORUM_KUBERNETES to 1.36 or newer");
  const commonFields = { apiVersion: "admissionregistration.k8s.io/v1", metadata: { name: POLICY_NAME } };
  const matchConstraints = {
    namespaceSelector: { matchLabels: { "kubernetes.io/metadata.name": test.namespace } },
    objectSelector: { matchLabels: SPEC.podMetadata.labels },
    resourceRules: [{ apiGroups: [""], apiVersions: ["v1"], operations: ["CREATE"], resources: ["pods"] }],
  };
  const mutations = [{ patchType: "JSONPatch", jsonPatch: { expression: SIDECAR_PATCH } }];
  const spec = { matchConstraints, mutations, reinvocationPolicy: "Never", failurePolicy: "Fail" };
  await test.apply({ ...commonFields, kind: "MutatingAdmissionPolicy", spec });
  await test.apply({ ...commonFields, kind: "MutatingAdmissionPolicyBinding", spec: { policyName: POLICY_NAME } });
  const pod = ["run", "probe", "--image=none", "--labels=mesh=on", "--dry-run=server"];
  // The namespace's security profile rejects this pod. The error lists all of the pod's containers, so it shows whether
  // the sidecar was injected.
  await waitUntil(
    "the policy is in effect",
    async () => (await test.refusal(...pod))?.includes("a-proxy") || undefined,
  );
}
