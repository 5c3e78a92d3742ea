import { join } from "node:path";
import { certificateSecretName } from "#/operator/types/names.ts";
import { Client } from "#/server/client/client.ts";
import { loadImage } from "#/tools/kubernetes/cluster.ts";
import { repositoryRoot } from "#/tools/repository-root.ts";
import { ensureReleaseBuilt, releaseFolder } from "#/test/integration/promises/built-release.ts";
import { LAST_RELEASE } from "#/test/integration/promises/releases.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import type { Scenario } from "../harness/scenario.ts";
import { stopPod } from "../harness/stop-pod.ts";
import { waitForCompletedRestore, waitForVerifiedBackup } from "../harness/wait-for-phase.ts";

const WAIT = { timeoutMs: 600_000, everyMs: 1000 };
const KEYS = 50;
const HOLD = "hold-seeding";
/** The revision of each cluster's last write. */
const lastRevisions = new Map();
const inPhase = (phase) => `oldObject.?status.?seeding.?phase.orValue('') == '${phase}'`;

/** The clusters, each with the stored status at which the last release's operator stops. */
const CASES = [
  { name: "stop", replicas: 1, hold: inPhase("Stop") },
  { name: "preserve", replicas: 1, hold: inPhase("Preserve") },
  { name: "prepare", replicas: 1, hold: inPhase("Prepare") },
  { name: "permit", replicas: 1, hold: "has(oldObject.status.seed) && has(oldObject.status.restoring)" },
  { name: "serve", replicas: 1, hold: `${inPhase("Serve")} && has(oldObject.status.clusterID)` },
  { name: "retire", replicas: 3, hold: inPhase("Retire") },
  { name: "recover-preserve", replicas: 3, hold: inPhase("Preserve"), isRecovery: true },
  { name: "recover-retire", replicas: 3, hold: inPhase("Retire"), isRecovery: true },
];

/** Holds one cluster in each phase of a replacement under the last release, and then upgrades the operator. */
export const scenario: Scenario = {
  title: "restores and recoveries that the last release began finish after an upgrade",
  run: async (test) => {
    await using cleanUp = new AsyncDisposableStack();
    const forAll = (action) => Promise.all(CASES.map((each) => action(test, each)));
    cleanUp.defer(() => test.operator.install(test.image));
    await installLastRelease(test);
    await test.kubectl("apply", "-f", join(repositoryRoot, "charts/kvorum/examples/backup-store-volume.yaml"));
    await forAll(createCluster);
    const release = () =>
      test.kubectl("delete", "validatingadmissionpolicy,validatingadmissionpolicybinding", HOLD, "--ignore-not-found");
    cleanUp.defer(release);
    await holdStatuses(test);
    await forAll(beginReplacement);
    await test.kubectl("scale", "deployment/kvorum", "--namespace=kvorum-system", "--replicas=0");
    const operatorPods = () => test.kubectl("get", "pods", "--namespace=kvorum-system", "--output=name");
    await waitUntil("the operator has stopped", async () => (await operatorPods()) === "" || undefined, WAIT);
    await release();
    await test.operator.install(test.image);
    await forAll(checkResult);
  },
};

async function installLastRelease(test) {
  await ensureReleaseBuilt(LAST_RELEASE);
  const folder = releaseFolder(LAST_RELEASE);
  await test.operator.install(await loadImage({ folder, image: `localhost/kvorum:${LAST_RELEASE.name}` }), folder);
}

/** Refuses further writes of a status. The operator takes no step without that write. */
async function holdStatuses(test) {
  const [apiVersion, metadata] = ["admissionregistration.k8s.io/v1", { name: HOLD }];
  const rule = {
    apiGroups: ["kvorum.io"],
    apiVersions: ["*"],
    operations: ["UPDATE"],
    resources: ["etcdclusters/status"],
  };
  const validations = CASES.map(({ name, hold }) => ({
    expression: `!(object.metadata.name == '${name}' && ${hold})`,
  }));
  const policy = { matchConstraints: { resourceRules: [rule] }, validations };
  await test.apply({ apiVersion, kind: "ValidatingAdmissionPolicy", metadata, spec: policy });
  const binding = { policyName: HOLD, validationActions: ["Deny"] };
  await test.apply({ apiVersion, kind: "ValidatingAdmissionPolicyBinding", metadata, spec: binding });
}

function waitForStatus(test, name, description, isReached) {
  const find = async () => {
    const { status = {} } = await test.objects.cluster(name);
    return isReached(status) ? status : undefined;
  };
  return waitUntil(`${name} ${description}`, find, WAIT);
}

const waitUntilFull = (test, { name, replicas }) =>
  waitForStatus(
    test,
    name,
    "has all members",
    (status) => !status.seeding && status.readyReplicas === replicas && status.voters === replicas,
  );

/** Calls the first pod of a cluster, and tries again while that pod restarts. */
function callFirstPod(test, name, call) {
  const attempt = async () => {
    const address = await test.kubectl("get", "pod", `${name}-0`, "--output=jsonpath={.status.podIP}");
    const tls = await test.certificate(certificateSecretName(name, "Operator"), `${name}-client`);
    const client = new Client({ endpoints: [`https://${address}:2379`], tls, ignoresProxy: true });
    return call(client.kv).finally(() => client.close());
  };
  return waitUntil(`${name}-0 responds`, attempt, WAIT);
}

const writeKeys = (test, name, prefix) =>
  callFirstPod(test, name, async (kv) => {
    let response;
    for (let n = 0; n < KEYS; n++)
      response = await kv.put({ key: Buffer.from(`${prefix}/${n}`) }, { timeoutMs: 10_000 });
    return Number(response.header.revision);
  });

const countKeys = (test, name, prefix) =>
  callFirstPod(test, name, async (kv) => {
    const range = { key: Buffer.from(`${prefix}/`), rangeEnd: Buffer.from(`${prefix}0`), countOnly: true };
    return Number((await kv.range(range, { timeoutMs: 10_000 })).count);
  });

async function createCluster(test, each) {
  const { name, replicas, isRecovery } = each;
  const spec = { replicas, storage: { size: "1Gi" }, resources: { requests: { cpu: "10m" } } };
  await test.apply({ apiVersion: "kvorum.io/v1alpha1", kind: "EtcdCluster", metadata: { name }, spec });
  await waitUntilFull(test, each);
  await writeKeys(test, name, "early");
  if (isRecovery) return;
  await test.applyKvorum("EtcdBackup", name, { clusterRef: { name }, storeRef: { name: "volume" } });
  await waitForVerifiedBackup(test, name, WAIT.timeoutMs);
}

async function beginReplacement(test, { name, isRecovery }) {
  lastRevisions.set(name, await writeKeys(test, name, "late"));
  if (isRecovery) await requestRecovery(test, name);
  else
    await test.applyKvorum("EtcdRestore", name, { clusterName: name, inPlace: true, source: { backupRef: { name } } });
  const probe = [
    "patch",
    "etcdcluster",
    name,
    "--subresource=status",
    "--dry-run=server",
    "--type=merge",
    "--patch={}",
  ];
  await waitUntil(`${name} is held`, async () => (await test.refusal(...probe))?.includes(HOLD) || undefined, {
    ...WAIT,
    everyMs: 3000,
  });
  const { seeding, restoring, seed } = (await test.objects.cluster(name)).status;
  test.report(`${name} is held at ${JSON.stringify({ seeding, restoring, seed })}`);
}

async function requestRecovery(test, name) {
  await Promise.all([1, 2].map((ordinal) => stopPod(test, `${name}-${ordinal}`)));
  const { quorumLostAt } = await waitForStatus(
    test,
    name,
    "has a survivor",
    (status) => status.quorumLostAt && status.members[0].survivor,
  );
  const patch = JSON.stringify({ spec: { recovery: { quorumLostAt, storeRef: { name: "volume" } } } });
  await test.kubectl("patch", "etcdcluster", name, "--type=merge", `--patch=${patch}`);
}

async function checkResult(test, each) {
  const { name, isRecovery } = each;
  if (!isRecovery) await waitForCompletedRestore(test, name, WAIT.timeoutMs);
  const { replacedData, lineage } = await waitUntilFull(test, each);
  const [early, late] = [await countKeys(test, name, "early"), await countKeys(test, name, "late")];
  test.check(early === KEYS && late === (isRecovery ? KEYS : 0), `${name} has ${early} early and ${late} late keys`);
  test.check(
    replacedData?.revision === lastRevisions.get(name) && lineage.cause === (isRecovery ? "Recovery" : "Restore"),
    `${name} has saved revision ${lastRevisions.get(name)}: ${JSON.stringify({ replacedData, lineage })}`,
  );
}
