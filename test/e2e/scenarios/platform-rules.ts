import { waitUntil } from "#/test/support/time/wait-until.ts";
import type { ClusterUnderTest } from "../harness/cluster-under-test.ts";
import type { Scenario } from "../harness/scenario.ts";
import type { TestCase } from "../harness/test-case.ts";
import { waitForCompletedRestore, waitForVerifiedBackup } from "../harness/wait-for-phase.ts";

const POLICY_NAME = "e2e-cost-center";
const LABEL = "cost-center";
/** The kinds that the operator creates, and those that Kubernetes creates from its templates. */
const RESOURCES = [
  "pods",
  "persistentvolumeclaims",
  "services",
  "secrets",
  "configmaps",
  "serviceaccounts",
  "statefulsets",
  "controllerrevisions",
  "jobs",
  "poddisruptionbudgets",
  "networkpolicies",
  "etcdclusters",
  "etcdbackups",
];
const OPERATORS_OBJECTS = "--selector=app.kubernetes.io/managed-by=kvorum-operator";

const term = { topologyKey: "kubernetes.io/hostname", labelSelector: { matchLabels: { app: "batch" } } };
const settings = (costCenter: string, runAsUser: number) => ({
  storage: { size: "1Gi" },
  image: { pullPolicy: "Never" },
  tls: { mode: "Required" },
  inheritedMetadata: { labels: { [LABEL]: costCenter } },
  podSecurityContext: { runAsUser, fsGroup: 3000 },
  env: [{ name: "MAX_OPS", valueFrom: { configMapKeyRef: { name: "site", key: "maxOps" } } }],
  server: { extraArgs: [{ name: "max-txn-ops", value: "$(MAX_OPS)" }] },
  scheduling: { additionalPodAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [term] } },
});

/** Runs a cluster in a namespace with the restricted profile, in which a policy demands a label on every object. */
export const scenario: Scenario = {
  title: "a cluster, a backup and a restore under a label policy, with other user IDs",
  run: async (test) => {
    await createPrerequisites(test);
    try {
      await requireLabel(test, "1");
      await applyLabeled(test, "EtcdCluster", "x", { ...settings("1", 1001), replicas: 1 });
      const cluster = test.observe("x", 10);
      await cluster.waitUntilSettled(1);
      await backUp(test, "first");
      await changeLabelAndGrow(test, cluster);
      await changeUser(test, cluster);
      await test.checkInvariants(cluster);
      await restore(test);
    } finally {
      await test.kubectl(
        "delete",
        "validatingadmissionpolicybinding,validatingadmissionpolicy",
        POLICY_NAME,
        "--ignore-not-found",
      );
    }
  },
};

async function createPrerequisites(test: TestCase): Promise<void> {
  await test.kubectl("create", "configmap", "site", "--from-literal=maxOps=200");
  await test.kubectl("create", "serviceaccount", "mine");
  await test.apply({
    apiVersion: "v1",
    kind: "PersistentVolumeClaim",
    metadata: { name: "backups", labels: { [LABEL]: "user" } },
    spec: { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } },
  });
  await test.applyKvorum("EtcdBackupStore", "volume", { persistentVolumeClaim: { claimName: "backups" } });
}

/** Installs a policy that rejects the creation of an object unless its label has this value or `user`. */
async function requireLabel(test: TestCase, value: string): Promise<void> {
  const common = { apiVersion: "admissionregistration.k8s.io/v1", metadata: { name: POLICY_NAME } };
  const matchConstraints = {
    namespaceSelector: { matchLabels: { "kubernetes.io/metadata.name": test.namespace } },
    resourceRules: [{ apiGroups: ["*"], apiVersions: ["*"], operations: ["CREATE"], resources: RESOURCES }],
  };
  const message = `${LABEL} must be ${value}`;
  const validations = [
    { expression: `object.metadata.?labels['${LABEL}'].orValue('') in ['${value}', 'user']`, message },
  ];
  await test.apply({ ...common, kind: "ValidatingAdmissionPolicy", spec: { matchConstraints, validations } });
  const binding = { policyName: POLICY_NAME, validationActions: ["Deny"] };
  await test.apply({ ...common, kind: "ValidatingAdmissionPolicyBinding", spec: binding });
  const probe = ["create", "configmap", "probe", "--dry-run=server"];
  await waitUntil(
    "the policy is in effect",
    async () => (await test.refusal(...probe))?.includes(message) || undefined,
  );
}

function applyLabeled(test: TestCase, kind: string, name: string, spec: object): Promise<void> {
  return test.apply({ apiVersion: "kvorum.io/v1alpha1", kind, metadata: { name, labels: { [LABEL]: "user" } }, spec });
}

async function backUp(test: TestCase, name: string): Promise<void> {
  await applyLabeled(test, "EtcdBackup", name, { clusterRef: { name: "x" }, storeRef: { name: "volume" } });
  const { revision } = await waitForVerifiedBackup(test, name);
  test.check(revision !== undefined, `the backup ${name} to a volume is verified at revision ${String(revision)}`);
}

/** The claim template keeps the old value, so the policy rejects the claims that the StatefulSet creates. */
async function changeLabelAndGrow(test: TestCase, cluster: ClusterUnderTest): Promise<void> {
  const { uid } = (await cluster.pod(0)).metadata;
  await test.kubectl("label", "pod/x-0", "pvc/data-x-0", "service/x-client", "tool=other");
  await requireLabel(test, "2");
  await cluster.patch({ inheritedMetadata: { labels: { [LABEL]: "2" } }, replicas: 3 });
  await cluster.waitUntilSettled(3);
  test.check((await cluster.pod(0)).metadata.uid === uid, "another label restarts no member, and the cluster grows");
  const kinds = RESOURCES.filter((kind) => kind !== "controllerrevisions").join();
  const names = async (selector: string) =>
    (await test.kubectl("get", kinds, `${OPERATORS_OBJECTS},${selector}`, "--output=name"))
      .split(/\s+/)
      .filter(Boolean);
  const [updated, outdated] = [await names(`${LABEL}=2`), await names(`${LABEL}!=2`)];
  test.check(
    outdated.length === 0,
    [`${String(updated.length)} objects have the new value`, ...outdated].join("; not "),
  );
  test.check((await names("tool=other")).length === 3, "the labels of another tool remain");
}

/** The fsGroup stays the same, so the volumes' root directories do not reveal the change. */
async function changeUser(test: TestCase, cluster: ClusterUnderTest): Promise<void> {
  const [uids, claims] = [(await cluster.pods()).map(({ metadata }) => metadata.uid), await cluster.claims()];
  await cluster.patch({ podSecurityContext: { runAsUser: 1002 }, serviceAccount: { name: "mine" } });
  await cluster.waitUntilRecovered(3, uids);
  const identity = await test.kubectl(
    "get",
    "pod/x-0",
    "--output=jsonpath={.spec.securityContext.runAsUser} {.spec.serviceAccountName}",
  );
  const keepsVolumes = [...(await cluster.claims())].every(([name, uid]) => claims.get(name) === uid);
  test.check(identity === "1002 mine" && keepsVolumes, `the members keep their volumes, and run as ${identity}`);
  await backUp(test, "second");
}

/** One user has written the backup, the store's user fetches it, and a third user writes the data. */
async function restore(test: TestCase): Promise<void> {
  await test.applyKvorum("EtcdBackupStore", "volume", {
    persistentVolumeClaim: { claimName: "backups" },
    jobs: { podSecurityContext: { runAsUser: 1004 } },
  });
  const template = { ...settings("2", 1003), replicas: 1 };
  await test.applyKvorum("EtcdRestore", "again", {
    source: { backupRef: { name: "second" } },
    clusterName: "y",
    template,
  });
  const copy = test.observe("y", 0);
  const { restoredRevision = 0 } = await waitForCompletedRestore(test, "again");
  test.check(restoredRevision > 1, `a third user restores the backup at revision ${String(restoredRevision)}`);
  await copy.waitUntilSettled(1);
  const { uid } = (await copy.pod(0)).metadata;
  // The observer would report the restart of the only member as a loss of quorum.
  await test.checkInvariants(copy);
  await copy.patch({ podSecurityContext: null });
  await copy.waitUntilRecovered(1, [uid]);
  test.report("the restored cluster returns to the default IDs with its data");
}
