import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { issueSecret } from "#/operator/certificates/issue-secret.ts";
import { KubeError } from "#/operator/kube/kube-error.ts";
import { clusterCertificates } from "#/operator/resources/tls/cluster-certificates.ts";
import { FIELD_MANAGER } from "#/operator/types/names.ts";
import { CHART_ROLE } from "#/test/support/kubernetes/chart-role.ts";
import {
  BUCKET,
  etcdBackup,
  etcdBackupSchedule,
  etcdBackupStore,
  etcdCluster,
  etcdRestore,
  etcdUser,
  PLAIN,
} from "#/test/support/operator/operator-objects.ts";
import { deleteWithCascade } from "./other-tools.ts";
import { createHealthyCluster, isClusterHealthy } from "./scenarios.ts";
import { Simulation } from "./simulation.ts";
import { RESOURCES } from "./stored-objects.ts";

const inheritedMetadata = { labels: { "cost-center": "42" }, annotations: { "example.com/owner": "shop" } };
const SPEC = { replicas: 1, storage: { size: "1Gi" }, ...PLAIN };
const LIMITS = [{ prefix: "/shop/" }];

let simulation;
/** Every object as it was when the operator, or a Kubernetes controller on its behalf, created it. */
let created;
/** The kind and name of the objects that the test creates as a user. */
let usersObjects;

beforeEach(async () => {
  simulation = await Simulation.start();
  created = [];
  usersObjects = new Set(["EtcdCluster x", "EtcdBackupStore s"]);
  simulation.kube.store.onChange(({ resource, type, object }) => {
    if (type === "ADDED" && isOperators(object)) created.push({ resource, ...structuredClone(object) });
  });
});
afterEach(() => simulation.stop());

const nameOf = ({ kind, metadata }) => `${kind} ${metadata.name}`;
const isOperators = (object) => object.kind !== "Event" && !usersObjects.has(nameOf(object));
const existing = () =>
  Object.keys(RESOURCES)
    .flatMap((kind) => simulation.objects.list(kind))
    .filter(isOperators);
/** Returns the metadata of an object, and that of the template from which Kubernetes or cert-manager creates others. */
const metadataOf = ({ metadata, spec }) => [metadata, spec?.template?.metadata, spec?.secretTemplate].filter(Boolean);
const isMarked = ({ labels, annotations }) =>
  labels?.["cost-center"] === "42" && annotations?.["example.com/owner"] === "shop";
const unmarked = (objects) => objects.filter((object) => !metadataOf(object).every(isMarked)).map(nameOf);

function createAsUser(kind, object) {
  usersObjects.add(nameOf(object));
  simulation.objects.create(kind, object);
}

/** Creates a cluster with TLS from cert-manager, a policy, a user, and a schedule with an archive and rehearsals. */
async function createEverything(spec) {
  simulation.eventsPerReconcile = Infinity;
  const tls = { mode: "Required", issuerRef: { name: "company" } };
  createAsUser("stores", etcdBackupStore(BUCKET));
  createAsUser("clusters", etcdCluster({ ...SPEC, tls, auth: { enabled: true }, limits: LIMITS, ...spec }));
  const [desired] = clusterCertificates(etcdCluster({}, "elsewhere"));
  const annotations = {
    "cert-manager.io/common-name": `Kvorum ${simulation.cluster().metadata.uid}`,
    "cert-manager.io/issuer-name": "company",
    "cert-manager.io/issuer-kind": "Issuer",
    "cert-manager.io/issuer-group": "cert-manager.io",
  };
  createAsUser("secrets", {
    kind: "Secret",
    metadata: { name: "x-kvorum-issued", labels: { "kvorum.io/authority-of": "x" }, annotations },
    data: await issueSecret(desired, { caSecret: undefined, former: undefined, nowMs: Date.now() }),
  });
  await simulation.runUntil("the cluster is healthy", () => isClusterHealthy(simulation));
  createAsUser("users", etcdUser());
  const schedule = { schedule: "@yearly", immediate: true, archive: {}, rehearsal: { schedule: "@yearly" } };
  createAsUser("schedules", etcdBackupSchedule(schedule));
  await simulation.settle();
}

describe("an object has the entries from its creation", () => {
  test("for every kind that the operator may create", async () => {
    const finalBackup = { deletionPolicy: "SnapshotThenDelete", finalBackup: { storeRef: { name: "s" } } };
    await createEverything({ inheritedMetadata, ...finalBackup });
    createAsUser("backups", etcdBackup());
    await simulation.settle();
    const source = { latest: { storeRef: { name: "s" }, clusterName: "x" } };
    createAsUser("restores", etcdRestore({ source, template: { ...SPEC, inheritedMetadata } }));
    await simulation.runUntil(
      "it is restored",
      () => simulation.objects.get("restores", "r").status?.phase === "Completed",
    );
    createAsUser("restores", etcdRestore({ clusterName: "x", inPlace: true }, "in-place"));
    await simulation.settle();
    simulation.objects.delete("clusters", "x");
    await simulation.runUntil("it is deleted", () => !simulation.objects.find("clusters", "x"));

    expect(unmarked(created)).toEqual([]);
    const plurals = new Set(created.map(({ resource }) => resource.split("/").at(-1)));
    const creatable = CHART_ROLE.filter((rule) => rule.startsWith("create ")).map((rule) => rule.split("/").at(-1));
    const neverCreated = [...creatable, "certificates"].filter((plural) => !plurals.has(plural));
    expect(new Set(neverCreated)).toEqual(new Set(["events", "eviction"]));
    const jobs = created.filter(({ kind }) => kind === "Job");
    expect(new Set(jobs.map(({ spec }) => spec.template.spec.containers[0].name))).toEqual(
      new Set(["upload", "find", "check", "restore"]),
    );
    expect(created.map(nameOf)).toEqual(
      expect.arrayContaining(["Job h-rehearsal", "Secret shop", "ConfigMap x-kvorum-policy", "EtcdCluster y"]),
    );
  });

  test("during a takeover, whose anchor also follows a change", async () => {
    const bootstrap = { takeOver: { endpoints: ["http://etcd:2379"] } };
    createAsUser("clusters", etcdCluster({ ...SPEC, replicas: 2, bootstrap, inheritedMetadata }));
    simulation.members.startSource(simulation.cluster().metadata.uid, 1, "http");
    await simulation.runUntil("it holds", () => simulation.cluster().status?.takeOver?.phase === "Holding");
    expect(unmarked(created)).toEqual([]);
    await simulation.settle({ inheritedMetadata: { labels: { team: "a" } } });
    expect(simulation.objects.get("configMaps", "x-takeover").metadata.labels.team).toBe("a");
  });

  test("from the store, for an external etcd and for a deleted cluster", async () => {
    await createHealthyCluster(simulation, SPEC);
    simulation.objects.patch("stores", "s", { spec: { jobs: { inheritedMetadata } } });
    created.length = 0;
    createAsUser("backups", etcdBackup({ deletionPolicy: "Delete" }));
    await simulation.settle();
    expect(unmarked(simulation.objects.list("jobs"))).toEqual([]);
    simulation.objects.delete("clusters", "x");
    await simulation.runUntil("it is deleted", () => !simulation.objects.find("clusters", "x"));
    simulation.objects.delete("backups", "b");
    const external = { endpoints: ["http://etcd:2379"] };
    createAsUser("schedules", etcdBackupSchedule({ clusterRef: { name: "other" }, external, immediate: true }));
    await simulation.runUntil("the snapshot is deleted", () => !simulation.objects.find("backups", "b"));
    expect(created.map(nameOf).join()).toMatch(/(?=.*Job b-delete)(?=.*EtcdBackup h-\d)(?=.*Job h-\d+-upload)/);
    expect(unmarked(created)).toEqual([]);
  });
});

test("adding, changing and removing entries updates every object, keeps other tools' entries and restarts nothing", async () => {
  await createEverything({});
  const { podsCreated } = simulation.environment;
  const statefulSetUid = simulation.objects.get("statefulSets", "x").metadata.uid;
  const foreign = [
    ["pods", "x-0"],
    ["claims", "data-x-0"],
    ["services", "x-client"],
    ["secrets", "shop"],
  ];
  for (const [kind, name] of foreign) simulation.objects.patch(kind, name, { metadata: { labels: { tool: "a" } } });
  const snapshot = () => Object.fromEntries(existing().map((object) => [nameOf(object), object.metadata.labels]));
  const before = snapshot();
  const valuesOf = (key) => [...new Set(existing().map(({ metadata }) => metadata.labels[key]))];

  await simulation.settle({ inheritedMetadata });
  // A Job's pod template is immutable.
  const mutable = existing().map((object) => (object.kind === "Job" ? { ...object, spec: {} } : object));
  expect(unmarked(mutable)).toEqual([]);
  await simulation.settle({ inheritedMetadata: { labels: { "cost-center": "43", team: "a" } } });
  expect([valuesOf("cost-center"), valuesOf("team")]).toEqual([["43"], ["a"]]);
  await simulation.settle({ inheritedMetadata: { labels: { team: null } } });
  expect([valuesOf("cost-center"), valuesOf("team")]).toEqual([["43"], [undefined]]);
  await simulation.settle({ inheritedMetadata: null });
  expect(snapshot()).toEqual(before);
  expect(JSON.stringify(existing())).not.toMatch(/example.com\/owner|inherited-metadata/);
  expect(simulation.environment.podsCreated).toBe(podsCreated);
  expect(simulation.objects.get("statefulSets", "x").metadata.uid).toBe(statefulSetUid);
});

describe("a claim template with outdated entries", () => {
  beforeEach(() => createHealthyCluster(simulation, SPEC));

  test("makes the operator create the claims of new members", async () => {
    created.length = 0;
    // The operator is faster than the StatefulSet controller, as it is if a policy rejects that controller's claims.
    simulation.eventsPerReconcile = 1 / 4;
    simulation.objects.patch("clusters", "x", { spec: { inheritedMetadata, replicas: 2 } });
    await simulation.runUntil("the cluster has grown", () => isClusterHealthy(simulation));
    expect(created.map(nameOf)).toEqual(["PersistentVolumeClaim data-x-1", "Pod x-1"]);
    expect(unmarked(created)).toEqual([]);
  });

  test("leaves no claim without the entries if the StatefulSet is faster", async () => {
    simulation.eventsPerReconcile = Infinity;
    await simulation.settle({ inheritedMetadata, replicas: 3 });
    expect([simulation.objects.list("claims").length, unmarked(existing())]).toEqual([3, []]);
  });
});

test("a rejected update of the entries is reported, and does not keep the cluster from growing", async () => {
  await createHealthyCluster(simulation, SPEC);
  simulation.kube.refuse = ({ verb, kind }) =>
    verb === "patch" && kind === "PersistentVolumeClaim" && simulation.cluster().spec.inheritedMetadata
      ? new KubeError({ kind: "Forbidden" }, "denied by the policy", { status: 403 })
      : undefined;
  await simulation.settle({ inheritedMetadata, replicas: 3 });
  expect(simulation.cluster().status.voters).toBe(3);
  expect(JSON.stringify(simulation.cluster().status.conditions)).toContain("denied by the policy");
});

test.each([1, 30])("%i rejected objects do not keep the others from being updated", async (count) => {
  await createHealthyCluster(simulation, SPEC);
  const { labels } = simulation.objects.get("pods", "x-0").metadata;
  const names = [...Array.from({ length: count }, (_, index) => `denied-${index}`), "other"];
  for (const name of names) {
    const job = { kind: "Job", metadata: { name, labels }, spec: { template: { spec: { containers: [] } } } };
    simulation.objects.create("jobs", job);
    simulation.objects.setStatus("jobs", name, { conditions: [{ type: "Complete", status: "True" }] });
  }
  simulation.kube.refuse = ({ name }) =>
    name.startsWith("denied-") ? new KubeError({ kind: "Forbidden" }, "denied", { status: 403 }) : undefined;
  simulation.objects.patch("clusters", "x", { spec: { inheritedMetadata } });
  await simulation.runUntil("it is updated", () => isMarked(simulation.objects.get("jobs", "other").metadata));
  expect(isMarked(simulation.objects.get("jobs", "denied-0").metadata)).toBe(false);
});

/** Runs a mutating or validating webhook on the body of each of the operator's merge patches. */
function admitPatches(admit) {
  const { store } = simulation.kube;
  const mergePatch = store.mergePatch.bind(store);
  store.mergePatch = (target, body, writer) => {
    if (writer.manager === FIELD_MANAGER && body.metadata) admit(store.get(target), body.metadata);
    return mergePatch(target, body, writer);
  };
}

test("a webhook that removes an entry is reported, and does not keep the cluster from growing", async () => {
  await createHealthyCluster(simulation, SPEC);
  admitPatches((_, patch) => delete patch.labels?.["cost-center"]);
  await simulation.settle({ inheritedMetadata, replicas: 3 });
  expect(simulation.cluster().status.voters).toBe(3);
  expect(JSON.stringify(simulation.cluster().status.conditions)).toContain("an admission webhook removes");
});

test("adoption adds the entries in the same update as the owner, and keeps a Service's own entry", async () => {
  const spec = { ...SPEC, tls: { mode: "Required" }, service: { annotations: { "example.com/owner": "own" } } };
  await createHealthyCluster(simulation, spec);
  const adopt = simulation.cluster().metadata.uid;
  deleteWithCascade(simulation, "clusters", "x", "orphan");
  await simulation.runUntil("it is deleted", () => !simulation.objects.find("clusters", "x"));
  const updates = [];
  admitPatches((live, { labels, annotations }) => {
    if (!isOperators(live) || live.kind === "Pod") return;
    const owner = { ...live.metadata.annotations, ...annotations }["example.com/owner"];
    updates.push([nameOf(live), { ...live.metadata.labels, ...labels }["cost-center"], owner]);
  });
  createAsUser("clusters", etcdCluster({ ...spec, inheritedMetadata, bootstrap: { adopt } }));
  await simulation.runUntil("it is adopted", () => isClusterHealthy(simulation));
  expect(updates.filter(([, costCenter]) => costCenter !== "42")).toEqual([]);
  expect(updates).toContainEqual(["Service x-client", "42", "own"]);
  expect(updates).toContainEqual(["PersistentVolumeClaim data-x-0", "42", "shop"]);
});

test.each(["mine", "x"])("a cluster switches to the user's ServiceAccount %s and back", async (name) => {
  await createHealthyCluster(simulation, { ...SPEC, serviceAccount: { annotations: { role: "a" } } });
  expect(simulation.objects.get("serviceAccounts", "x-kvorum").metadata.annotations).toEqual({ role: "a" });
  const account = simulation.objects.create("serviceAccounts", { kind: "ServiceAccount", metadata: { name } });
  const state = () => [
    simulation.objects.get("pods", "x-0").spec.serviceAccountName,
    simulation.objects.list("serviceAccounts").length,
    isClusterHealthy(simulation),
  ];
  await simulation.settle({ serviceAccount: { name, annotations: null } });
  expect(state()).toEqual([name, 1, true]);
  await simulation.settle({ serviceAccount: null });
  expect(state()).toEqual(["x-kvorum", 2, true]);
  expect(simulation.objects.get("serviceAccounts", name)).toEqual(account);
});
