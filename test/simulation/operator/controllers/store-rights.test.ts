import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { findCondition } from "#/operator/types/condition.ts";
import {
  BUCKET,
  etcdBackup,
  etcdBackupSchedule,
  etcdBackupStore,
  etcdRestore,
  etcdUser,
} from "#/test/support/operator/operator-objects.ts";
import { createHealthyCluster } from "./scenarios.ts";
import { Simulation } from "./simulation.ts";

const [OWN, OTHER] = ["https://own.example.com:3128", "https://other.example.com"];
const SEND_TO = "kvorum.io/send-to";
const MINUTE_IN_DAYS = 1 / 1440;

let simulation;
/** The pod template of every Job and Deployment that has existed. */
let templates;
let backupCount;

beforeEach(async () => {
  [simulation, templates, backupCount] = [await Simulation.start(), [], 0];
  simulation.kube.store.onChange(({ object }) => {
    if (["Job", "Deployment"].includes(object.kind)) templates.push(JSON.stringify(object.spec.template));
  });
  await createHealthyCluster(simulation, { replicas: 1, storage: { size: "1Gi" }, auth: { enabled: true } });
  simulation.environment.jobs.stores.archives.set(simulation.members.allRafts[0], []);
  simulation.objects.create("secrets", { kind: "Secret", metadata: { name: "login" }, data: { password: "cA==" } });
  simulation.objects.create("serviceAccounts", { kind: "ServiceAccount", metadata: { name: "login" } });
});
afterEach(() => simulation.stop());

const proxy = (url, name = "login") => ({ url, credentialsSecretRef: { name } });
const withProxy = (url, name) => ({ s3: { ...BUCKET.s3, proxy: proxy(url, name) } });
const s3Identity = { bucket: "backups", endpoint: "https://s3", serviceAccountName: "login" };
const azure = { account: "acme", container: "backups" };
const azureIdentity = { ...azure, serviceAccountName: "login" };
const caCertificateRef = { name: "ca" };

const wasSentTo = (url) => templates.some((template) => template.includes(url));
const allow = (resource, urls) =>
  simulation.objects.patch(resource, "login", { metadata: { annotations: { [SEND_TO]: urls } } });
const createStore = (spec) => simulation.objects.create("stores", etcdBackupStore(spec, "t"));
const outcomeOf = (name) => {
  const { phase, conditions } = simulation.objects.get("backups", name).status;
  return phase === "Pending" ? findCondition(conditions, "Complete").reason : phase;
};

async function backUp(store = "t") {
  const name = `b${++backupCount}`;
  simulation.objects.create("backups", etcdBackup({ storeRef: { name: store } }, name));
  await simulation.settle();
  return outcomeOf(name);
}

/** Stores a store as a release that checks no credentials leaves it, and upgrades the operator. */
async function upgradeWith(spec) {
  createStore(spec);
  simulation.passTime(1000);
  simulation.checksStoresSinceMs = simulation.clock.nowMs;
  await simulation.upgrade(simulation.platform.image);
}

async function createPasswordUser() {
  simulation.objects.create("users", etcdUser({ login: "Password" }));
  await simulation.settle();
}

describe.each([
  ["an S3 proxy's password", "secrets", withProxy],
  [
    "an Azure proxy's password",
    "secrets",
    (url) => ({ azure: { ...azure, credentialsSecretRef: { name: "key" }, proxy: proxy(url) } }),
  ],
  ["a token for STS", "serviceAccounts", (url) => ({ s3: { ...s3Identity, stsEndpoint: `${url}/sts` } })],
  ["an Azure token", "serviceAccounts", (url) => ({ azure: { ...azureIdentity, endpoint: url } })],
  [
    "a token that a proxy can intercept",
    "serviceAccounts",
    (url) => ({ s3: { ...s3Identity, proxy: { url }, caCertificateRef } }),
  ],
])("%s", (_, resource, specFor) => {
  test("goes only where its owner allows, and only for as long", async () => {
    createStore(specFor(OWN));
    expect([await backUp(), wasSentTo(OWN)]).toEqual(["SecretNotAllowed", false]);
    expect(simulation.objects.get("backups", "b1").status.message).toContain(`login -n ns ${SEND_TO}=${OWN}"`);
    allow(resource, `https://third.example.com, ${OWN}/`);
    await simulation.settle();
    expect([outcomeOf("b1"), wasSentTo(OWN)]).toEqual(["Verified", true]);
    allow(resource, null);
    expect(await backUp()).toBe("SecretNotAllowed");
    simulation.objects.patch("stores", "t", { spec: specFor(OTHER) });
    allow(resource, OWN);
    expect([await backUp(), wasSentTo(OTHER)]).toEqual(["SecretNotAllowed", false]);
  });

  test("keeps its destination through an upgrade, and gets no other", async () => {
    await upgradeWith(specFor(OWN));
    expect(await backUp()).toBe("Verified");
    simulation.objects.patch("stores", "t", { spec: specFor(OTHER) });
    await simulation.upgrade(simulation.platform.image);
    expect([await backUp(), wasSentTo(OTHER)]).toEqual(["SecretNotAllowed", false]);
  });
});

test.each([
  ["access keys through a proxy", { s3: { ...BUCKET.s3, endpoint: OWN, proxy: { url: OWN }, caCertificateRef } }],
  ["a cloud's role through a proxy", { s3: { ...s3Identity, proxy: { url: OWN } } }],
  ["Azure's own servers", { azure: { ...azureIdentity, endpoint: "https://acme.blob.core.usgovcloudapi.net" } }],
])("a store with %s reveals no credential, and needs no annotation", async (_, spec) => {
  createStore(spec);
  expect(await backUp()).toBe("Verified");
});

test("an annotation ends what an upgrade has kept", async () => {
  await upgradeWith(withProxy(OWN));
  allow("secrets", "");
  expect(await backUp()).toBe("SecretNotAllowed");
});

test("the password of an EtcdUser goes to no proxy, even from a stored store", async () => {
  await createPasswordUser();
  await upgradeWith(withProxy(OTHER, "shop"));
  simulation.objects.patch("stores", "s", { spec: withProxy(OTHER, "shop") });
  expect([await backUp(), await backUp("s"), wasSentTo(OTHER)]).toEqual([
    "SecretNotAllowed",
    "SecretNotAllowed",
    false,
  ]);
});

test("no archiver, rehearsal, deletion or restore sends a password that a patch has redirected", async () => {
  const schedule = { schedule: "@yearly", immediate: true, archive: {} };
  simulation.objects.create("schedules", etcdBackupSchedule(schedule));
  simulation.objects.create("backups", etcdBackup({ deletionPolicy: "Delete" }, "old"));
  expect(await backUp("s")).toBe("Verified");
  simulation.objects.patch("stores", "s", { spec: withProxy(OTHER) });
  simulation.objects.patch("schedules", "h", { spec: { rehearsal: { schedule: "@hourly" } } });
  simulation.objects.delete("backups", "old");
  simulation.objects.create("restores", etcdRestore({ source: { backupRef: { name: "b1" } } }));
  await simulation.advanceDays(10 * MINUTE_IN_DAYS);
  const { conditions } = simulation.objects.get("schedules", "h").status;
  const messages = [
    findCondition(conditions, "Archiving").message,
    findCondition(conditions, "Restorable").message,
    simulation.objects.get("backups", "old").status.message,
    JSON.stringify(simulation.cluster("y").status.conditions),
  ];
  expect(wasSentTo(OTHER)).toBe(false);
  expect(messages).toEqual(messages.map(() => expect.stringContaining(`${SEND_TO}=${OTHER}`)));
  expect(simulation.objects.find("deployments", "h-archiver")).toBeUndefined();
});

test.each([
  ["login", "Completed", true],
  ["shop", "Validating", false],
])("a restore into a new cluster from a new store with the Secret %s is %s", async (secret, phase, isSent) => {
  await createPasswordUser();
  await backUp("s");
  createStore(withProxy(OWN, secret));
  const latest = { storeRef: { name: "t" }, clusterName: "x" };
  simulation.objects.create("restores", etcdRestore({ source: { latest } }));
  await simulation.settle();
  expect([simulation.objects.get("restores", "r").status.phase, wasSentTo(OWN)]).toEqual([phase, isSent]);
});

test("a backup from the archive needs no annotation while a restore into a new cluster waits for it", async () => {
  createStore(withProxy(OWN));
  simulation.objects.create("backups", etcdBackup({ storeRef: { name: "t" }, fromArchive: {} }));
  await simulation.settle();
  expect(outcomeOf("b")).toBe("SecretNotAllowed");
  simulation.objects.create("restores", etcdRestore());
  await simulation.settle();
  expect(simulation.objects.get("restores", "r").status.phase).toBe("Completed");
});

test.each([
  ["password", OWN, "Verified"],
  ["password", `${OTHER}:2379`, "SecretNotAllowed"],
  ["tls.key", OWN, "SecretNotAllowed"],
])("a backup that sends a labeled Secret's %s to the etcd at %s is %s", async (passwordKey, endpoint, outcome) => {
  const metadata = { labels: { "kvorum.io/external-etcd": "true" }, annotations: { [SEND_TO]: OWN } };
  simulation.objects.patch("secrets", "login", { metadata, data: simulation.readSecret("x-connection") });
  const external = { endpoints: [endpoint], userSecretRef: { name: "login" }, passwordKey };
  simulation.objects.create("backups", etcdBackup({ clusterRef: { name: "legacy" }, external }));
  await simulation.settle();
  expect([outcomeOf("b"), wasSentTo(endpoint)]).toEqual([outcome, outcome === "Verified"]);
});

const reports = () => simulation.objects.list("events").filter(({ reason }) => reason === "BackupDestinationChanged");
const reported = () => reports().map(({ regarding, type }) => `${type} ${regarding.kind} ${regarding.name}`);

describe("a changed destination", () => {
  const encrypted = { ...BUCKET, encryption: { keySecretRef: { name: "key" } } };

  beforeEach(async () => {
    createStore(encrypted);
    simulation.objects.create("schedules", etcdBackupSchedule({ schedule: "@yearly", storeRef: { name: "t" } }));
    await simulation.settle();
  });

  test.each([
    ["no encryption", { encryption: null }, "unencrypted"],
    ["another key", { encryption: { keySecretRef: { name: "known" } } }, "Secret known"],
    ["another endpoint", { s3: { endpoint: OTHER } }, OTHER],
    ["a proxy", { s3: { proxy: { url: OTHER } } }, OTHER],
  ])("with %s is reported on the store and its cluster, even across a restart", async (_, spec, text) => {
    expect(reports()).toEqual([]);
    simulation.objects.patch("stores", "t", { spec });
    await simulation.upgrade(simulation.platform.image);
    await simulation.settle();
    expect(reported()).toEqual(["Warning EtcdBackupStore t", "Warning EtcdCluster x"]);
    expect(reports()[1].note).toContain(text);
    expect(simulation.objects.get("stores", "t").status.lastChange.from).toContain("encrypted with the Secret key");
  });

  test("is reported if the store is created again", async () => {
    simulation.objects.delete("stores", "t");
    await simulation.settle();
    createStore(BUCKET);
    await simulation.settle();
    expect(reported()).toEqual(["Warning EtcdBackupStore t", "Warning EtcdCluster x"]);
  });

  test("is reported if a schedule names another store", async () => {
    simulation.objects.patch("schedules", "h", { spec: { storeRef: { name: "s" } } });
    await simulation.settle();
    expect(reported()).toContain("Warning EtcdCluster x");
  });

  test("is reported on a cluster that uses the store only for its final backup", async () => {
    await simulation.settle({ finalBackup: { storeRef: { name: "s" } } });
    simulation.objects.patch("stores", "s", { spec: { compression: "Zstd" } });
    await simulation.settle();
    expect(reported()).toEqual([]);
    simulation.objects.patch("stores", "s", { spec: { s3: { endpoint: OTHER } } });
    await simulation.settle();
    expect(reported()).toEqual(["Warning EtcdBackupStore s", "Warning EtcdCluster x"]);
  });
});
