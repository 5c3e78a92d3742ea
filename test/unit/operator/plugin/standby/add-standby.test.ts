import { readFileSync } from "node:fs";
import { beforeEach, describe, expect, test } from "vitest";
import { parse, parseAllDocuments } from "yaml";
import { issueSecret } from "#/operator/certificates/issue-secret.ts";
import { secretData, secretText } from "#/operator/certificates/secret-data.ts";
import { networkPolicy } from "#/operator/resources/network/network-policy.ts";
import { caCertificate } from "#/operator/resources/tls/cluster-certificates.ts";
import { etcdCluster, etcdUser } from "#/test/support/operator/operator-objects.ts";
import { condition, run, SERVING, useTwoContexts } from "./two-contexts.ts";

const { east, west } = useTwoContexts();
const ADD = "add-standby east --context east --partner west --partner-context west";
const BACK = "add-standby west --context west --partner-context east";
const CA = await issueSecret(caCertificate(etcdCluster()), { caSecret: undefined, former: undefined, nowMs: 0 });
const NEW_CLUSTER = {
  clusterID: "c1",
  etcdVersion: "3.7.4",
  tls: { mode: "Required" },
  defaults: { retention: "1h", requests: true },
  maintenance: { defragment: "Automatic" },
  restricted: true,
  protectSurvivors: true,
};
const READY = [...SERVING, ...["StandbyInSync", "SwitchoverPossible"].map((type) => condition(type, "True", "InSync"))];

const specIn = (page) => parse(/```yaml\n([^]*?)```/.exec(readFileSync(page, "utf8"))[1]).spec;
const writesOf = (site) => site.writes.filter(({ query }) => !query.has("dryRun"));
const names = (site, kind) => site.objects.list(kind).map(({ metadata }) => metadata.name);
const patch = (site, spec) => site.objects.patch("clusters", site.name, { spec });
const createIn = (site, resource, name, fields = {}, namespace?) =>
  site.kube.store.create(
    { resource, name, namespace },
    { ...fields, metadata: { name, ...fields.metadata } },
    { manager: "test" },
  );
const createNode = (name, labels = {}, spec = {}) => createIn(west, "v1/nodes", name, { metadata: { labels }, spec });

/** Acts as both operators and both clouds, before each read. A test can change what they report. */
let world;
beforeEach(() => {
  world = { primary: east, prefixes: { east: "10.1.0.", west: "10.2.0." }, conditions: {} };
  for (const site of [east, west]) site.kube.fail(({ verb }) => void (["get", "list"].includes(verb) && operate(site)));
});

function operate(site) {
  const { objects, name } = site;
  for (const { metadata } of objects.list("services")) {
    const ip = world.prefixes[name] + /\d/.exec(metadata.name)[0];
    objects.setStatus("services", metadata.name, { loadBalancer: { ingress: [{ ip }] } });
  }
  const cluster = objects.find("clusters", name);
  if (!cluster?.spec.partner || world.isFrozen) return;
  const partner = { ...site.partner, role: site === world.primary ? "Primary" : "Standby" };
  const conditions = world.conditions[name] ?? (west.objects.find("clusters", "west") ? READY : SERVING);
  site.report({ ...(!cluster.status?.clusterID && NEW_CLUSTER), partner, conditions });
  for (const { metadata } of objects.list("users")) {
    if (world.withoutAuth?.includes(name)) {
      const disabled = condition("Ready", "False", "AuthDisabled", "authentication is off");
      const status = { conditions: [{ ...disabled, observedGeneration: metadata.generation }] };
      objects.setStatus("users", metadata.name, status);
      continue;
    }
    const exists = world.primary.objects.find("users", metadata.name) !== undefined;
    const ready = exists ? condition("Ready", "True", "UserReady") : condition("Ready", "False", "DiffersFromPrimary");
    objects.setStatus("users", metadata.name, { conditions: [{ ...ready, observedGeneration: metadata.generation }] });
    if (!objects.find("secrets", metadata.name)) issuePassword(site, metadata.name);
  }
}

function issuePassword({ objects, name }, user) {
  const ownerReferences = [{ uid: objects.get("users", user).metadata.uid }];
  objects.create("secrets", {
    metadata: { name: user, ownerReferences },
    data: secretData({ password: `secret of ${name}` }),
  });
}

function createUser(name) {
  east.objects.create("users", etcdUser({ clusterRef: { name: "east" }, login: "Password" }, name));
  issuePassword(east, name);
}

function createPrimary(spec = specIn("README.md"), status = NEW_CLUSTER) {
  east.objects.create("clusters", etcdCluster(spec, "east"));
  east.report({ ...status, conditions: SERVING });
  east.objects.create("secrets", { metadata: { name: "east-kvorum-authority" }, data: CA });
  createUser("app");
}

async function succeed(command = ADD) {
  const result = await run(command);
  expect(result.code, result.stderr).toBe(0);
  return result;
}

function expectPair() {
  for (const [site, prefix] of [
    [east, "10.2.0."],
    [west, "10.1.0."],
  ]) {
    expect(site.cluster.spec.partner).toEqual({ ...site.partner, hosts: [0, 1, 2].map((ordinal) => prefix + ordinal) });
    expect(site.cluster.spec.tls).toEqual({ mode: "Required", authoritySecretRef: { name: "shared-ca" } });
    expect(site.objects.get("secrets", "shared-ca").data["tls.key"]).toBe(CA["tls.key"]);
  }
  expect(secretText(west.objects.get("secrets", "app").data, "password")).toBe("secret of east");
}

const isWrite = ({ verb, query }) => !["get", "list"].includes(verb) && !query.has("dryRun");

const schedule = (name, spec) => ({
  metadata: { name: "nightly" },
  spec: { clusterRef: { name }, schedule: "@daily", storeRef: { name: "s3" }, ...spec },
});

const partnerRule = (site) =>
  networkPolicy(site.cluster, { isRestricted: true, operatorNamespace: "o" }).spec.ingress[2];

describe("a first run", () => {
  test("pairs the README's cluster, after its plan, and a second run writes nothing", async () => {
    createPrimary();
    const { stdout, stderr } = await succeed();
    expectPair();
    expect(west.cluster.spec).toMatchObject({
      storage: { size: "4Gi" },
      server: { autoCompaction: { retention: "1h" } },
    });
    expect(stderr).toMatch(/^Plan for the primary ns\/east[^]*west has no backups yet.* an EtcdBackupStore/);
    expect(stdout).toMatch(/a switchover is possible\n$/);
    const counts = [east, west].map((site) => site.writes.length);
    expect((await succeed()).stderr).not.toMatch(/Create|Put the CA|Set spec|Give west|its own/);
    expect([east, west].map((site) => site.writes.length)).toEqual(counts);
  });

  test("copies the whole production manifest to a site that has three zones", async () => {
    const spec = specIn("docs/production.md");
    createPrimary(spec);
    for (const zone of ["a", "b", "c"]) createNode(zone, { "topology.kubernetes.io/zone": zone });
    expect((await succeed()).stderr).not.toContain("Left out");
    expect(west.cluster.spec).toMatchObject(spec);
  });

  test("keeps the settings of a cluster from before the defaults, and the size that its volumes have reached", async () => {
    const status = { clusterID: "c1", tls: { mode: "Required" }, autoGrowSize: "30Gi", volumeSize: "30Gi" };
    createPrimary({}, status);
    await succeed();
    expect(west.cluster.spec).toMatchObject({
      server: { compatibility: "v3.6", autoCompaction: { retention: "0s" }, quotaBackendBytes: 15 * 2 ** 30 },
      storage: { size: "30Gi" },
      access: { networkPolicy: "None" },
    });
  });

  test("is finished by a second run, whichever write it stops at", async () => {
    createPrimary();
    let writesLeft;
    for (const site of [east, west])
      site.kube.fail((call) => (isWrite(call) && writesLeft-- <= 0 ? { kind: "status", code: 403 } : undefined));
    let runs = 0;
    do writesLeft = 1;
    while (++runs < 20 && (await run(ADD)).code !== 0);
    // Six Services, two CAs, two clusters, a user and its password.
    expect(runs).toBe(12);
    expectPair();
  });

  test("asks on a terminal", async () => {
    createPrimary();
    expect([(await run(ADD, ["n\n"], { isTTY: true })).code, writesOf(east), writesOf(west)]).toEqual([1, [], []]);
    expect((await run(ADD, ["y\n"], { isTTY: true })).code).toBe(0);
  });

  test.each([
    ["west", condition("SwitchoverPossible", "False", "SwitchoverBlocked", "an obstacle")],
    ["east", condition("SwitchoverPossible", "False", "SwitchoverBlocked", "an obstacle")],
    ["east", condition("PolicyApplied", "False", "PolicyPending", "an obstacle")],
  ])("does not end while %s reports %j", async (name, reported) => {
    createPrimary();
    await succeed();
    world.conditions[name] = [...READY.filter(({ type }) => type !== reported.type), reported];
    expect(await run(`${ADD} --timeout 1ms`)).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/timed out.*an obstacle/),
    });
  });

  test("shows the primary's stalled rollout, for which the standby waits", async () => {
    createPrimary();
    const stalled = ["Ready", "Progressing"].map((type) => condition(type, "False", "RolloutStalled", "no pod"));
    world.conditions = { east: stalled, west: [condition("Ready", "False", "StandbyBlocked", "not admitted")] };
    expect((await run(`${ADD} --timeout 1ms`)).stderr).toMatch(/timed out.*east: no pod/);
  });

  test("names the schedule that the new site lacks", async () => {
    createPrimary();
    east.objects.create("schedules", schedule("east", { archive: {} }));
    expect((await succeed()).stderr).toContain('like nightly ("@daily", store s3) of east, with its archive');
    west.objects.create("schedules", schedule("west"));
    expect((await succeed()).stderr).toContain("nightly backs up west, but it lacks the archive");
  });
});

describe("the network", () => {
  test("admits every source to both ports, until --peers narrows that for good", async () => {
    createPrimary();
    await succeed();
    for (const site of [east, west])
      expect(partnerRule(site)).toEqual({ ports: [2379, 2380].map((port) => ({ port, protocol: "TCP" })) });
    await succeed(`${ADD} --peers 10.0.0.0/8`);
    await succeed();
    for (const site of [east, west]) expect(partnerRule(site).from).toEqual([{ ipBlock: { cidr: "10.0.0.0/8" } }]);
    expect((await run(`${ADD} --peers 10.0.0.0/33`)).stderr).toContain("Use a range");
  });

  test("of a cluster with listed clients is opened only on request", async () => {
    createPrimary({ access: { clients: [{ podSelector: { matchLabels: { app: "shop" } } }] } });
    for (const flags of ["", " --dry-run", " --peers any --peers 10.0.0.0/8"])
      expect(await run(ADD + flags)).toMatchObject({ code: 1, stderr: expect.stringContaining("--peers any") });
    expect([writesOf(east), writesOf(west)]).toEqual([[], []]);
    await succeed(`${ADD} --peers 10.0.0.0/8`);
    await succeed();
    expect(partnerRule(east).from).toEqual([{ ipBlock: { cidr: "10.0.0.0/8" } }]);
    await succeed(`${ADD} --peers any`);
    await succeed();
    for (const site of [east, west]) expect(partnerRule(site).from).toBeUndefined();
  });

  test("is not opened behind a public load balancer, which the status reports too", async () => {
    createPrimary();
    world.prefixes.west = "203.0.113.";
    expect((await run(ADD)).stderr).toContain("west-2-link have public addresses");
    expect([east.cluster.spec.partner, names(west, "clusters")]).toEqual([undefined, []]);
    await succeed(`${ADD} --peers 203.0.113.0/24`);
    expect((await run("status west")).stdout).not.toContain("LinkPublic");
    patch(west, { partner: { peers: null } });
    expect((await run("status west")).stdout).toContain("LinkPublic");
  });

  test("follows new load balancers and more replicas, and keeps a DNS name", async () => {
    createPrimary();
    await succeed();
    patch(east, { replicas: 4, partner: { hosts: ["west-0.example.test", "10.2.0.1", "10.2.0.2"] } });
    world.prefixes.west = "10.3.0.";
    await succeed();
    expect(east.cluster.spec.partner.hosts).toEqual(["west-0.example.test", "10.3.0.1", "10.3.0.2", "10.3.0.3"]);
    expect([west.cluster.spec.replicas, west.cluster.spec.partner.hosts.length]).toEqual([4, 4]);
  });
});

describe("the settings of one site", () => {
  const term = { matchExpressions: [{ key: "disk", operator: "In", values: ["nvme"] }] };
  const near = { topologyKey: "zone", labelSelector: { matchLabels: { app: "shop" } } };
  const NAMING = {
    storage: { storageClassName: "fast" },
    image: { pullSecrets: [{ name: "registry" }] },
    serviceAccount: { name: "members" },
    podSecurityContext: { runAsUser: 1000 },
    env: [
      { name: "TOKEN", valueFrom: { secretKeyRef: { name: "token", key: "value" } } },
      { name: "TZ", value: "UTC" },
    ],
    deletionPolicy: "SnapshotThenDelete",
    finalBackup: { storeRef: { name: "last" } },
    scheduling: {
      priorityClassName: "high",
      nodeSelector: { pool: "etcd" },
      nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms: [term] } },
      podAntiAffinity: "Required",
      topologySpread: [{ topologyKey: "zone", whenUnsatisfiable: "DoNotSchedule" }],
      additionalPodAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [near] },
      tolerations: [{ key: "dedicated", operator: "Exists" }],
    },
  };
  const LABELS = { pool: "etcd", disk: "nvme", zone: "a" };

  function provideAll() {
    createIn(west, "storage.k8s.io/v1/storageclasses", "fast");
    createIn(west, "scheduling.k8s.io/v1/priorityclasses", "high");
    for (const name of ["a", "b", "c"])
      createNode(name, LABELS, { taints: [{ key: "dedicated", effect: "NoSchedule" }] });
    for (const name of ["registry", "token"])
      west.objects.create("secrets", { metadata: { name }, data: { value: "" } });
    west.objects.create("serviceAccounts", { metadata: { name: "members" } });
    west.objects.create("stores", { metadata: { name: "last" }, spec: { persistentVolumeClaim: { claimName: "b" } } });
    west.objects.create("pods", { metadata: { name: "shop", labels: { app: "shop" } } });
  }

  test("are left out and named", async () => {
    const service = { type: "LoadBalancer", annotations: { address: "10.1.1.1" } };
    const tls = { mode: "Required", issuerRef: { name: "company" }, names: ["10.1.1.1", "etcd.example.test"] };
    createPrimary({
      ...NAMING,
      service,
      tls,
      bootstrap: { adopt: "uid" },
      recovery: { quorumLostAt: "2026-01-01T00:00:00Z" },
    });
    createNode("other");
    createNode("tainted", LABELS, { taints: [{ key: "gpu", effect: "NoSchedule" }] });
    createIn(west, "v1/namespaces", "ns", {
      metadata: { annotations: { "openshift.io/sa.scc.uid-range": "5000/100" } },
    });
    west.objects.create("secrets", { metadata: { name: "token" }, data: { other: "" } });
    const [, omitted] = /Left out.*?: (.*)\./.exec((await succeed()).stderr);
    const scheduling =
      "additionalPodAffinity,nodeAffinity,nodeSelector,podAntiAffinity,priorityClassName,topologySpread zone";
    expect(omitted.split(", ").toSorted()).toEqual([
      ..."bootstrap,deletionPolicy,env TOKEN,finalBackup,image.pullSecrets registry,podSecurityContext,recovery".split(
        ",",
      ),
      ...scheduling.split(",").map((field) => `scheduling.${field}`),
      ..."service,serviceAccount.name,storage.storageClassName,tls.issuerRef,tls.names 10.1.1.1".split(","),
    ]);
    const { spec } = west.cluster;
    expect(spec.scheduling).toEqual({ podAntiAffinity: "Preferred", tolerations: NAMING.scheduling.tolerations });
    expect(spec).toMatchObject({
      deletionPolicy: "Retain",
      env: [{ name: "TZ" }],
      tls: { names: ["etcd.example.test"] },
    });
    expect(JSON.stringify(spec)).not.toMatch(
      /fast|registry|members|runAsUser|last|LoadBalancer|company|adopt|quorumLostAt/,
    );
    expect(east.cluster.spec.tls).not.toHaveProperty("issuerRef");
  });

  test("stay where the other Kubernetes has what they name, even if it loses that later", async () => {
    createPrimary(NAMING);
    provideAll();
    expect((await succeed()).stderr).not.toContain("Left out");
    expect(west.cluster.spec).toMatchObject(NAMING);
    west.objects.delete("secrets", "token");
    west.objects.delete("serviceAccounts", "members");
    west.objects.delete("pods", "shop");
    await succeed();
    expect(west.cluster.spec).toMatchObject(NAMING);
  });

  test("are in the plan with their values, for a new standby and for a later change", async () => {
    const podMetadata = { annotations: { "sidecar.example.test/image": "b\u001B[2K" } };
    createPrimary({ ...NAMING, image: { repository: "example.test/a" }, podMetadata });
    provideAll();
    expect((await succeed()).stderr.split("\n").map((line) => line.trim())).toEqual(
      expect.arrayContaining([
        'image.repository: "example.test/a"',
        'serviceAccount.name: "members"',
        'env TOKEN: {"name":"TOKEN","valueFrom":{"secretKeyRef":{"key":"value","name":"token"}}}',
        String.raw`podMetadata.annotations.sidecar.example.test/image: "b\u001b[2K"`,
      ]),
    );
    patch(east, { image: { repository: "example.test/b" }, podMetadata: null });
    const { stderr } = await succeed();
    expect(stderr).toMatch(/image.repository: "example.test\/b"\n.*sidecar.example.test\/image: unset\n/);
    expect(stderr).not.toContain("serviceAccount.name");
  });

  test("do not reach the standby if they change after the plan", async () => {
    createPrimary();
    east.kube.fail((call) => void (isWrite(call) && patch(east, { image: { repository: "example.test/late" } })));
    expect(await run(ADD)).toMatchObject({ code: 1, stderr: expect.stringContaining("changed since the plan") });
    expect([names(west, "clusters"), names(west, "secrets")]).toEqual([[], []]);
  });

  test("arrive with a later run once it has that, except the StorageClass", async () => {
    createPrimary(NAMING);
    await succeed(`${ADD} --storage-class own`);
    provideAll();
    await succeed();
    expect(west.cluster.spec).toMatchObject({ ...NAMING, storage: { storageClassName: "own" } });
  });

  test("are copied, with a note, if the user may not check them", async () => {
    const scheduling = { nodeSelector: { pool: "etcd" }, priorityClassName: "high" };
    createPrimary({ scheduling });
    west.kube.deniedPermissions.add("list core/nodes").add("get scheduling.k8s.io/priorityclasses");
    expect((await succeed()).stderr).toContain("You may not read the PriorityClass high, the nodes");
    expect(west.cluster.spec.scheduling).toMatchObject(scheduling);
  });
});

const variable = (name) => ({ name, value: "1" });

const ownPartner = (site) => ({ ...site.partner, hosts: ["a.clusterset.local"], peers: [] });

describe("a later run", () => {
  test("brings the primary's changes, and keeps the standby's own", async () => {
    createPrimary({
      resources: { requests: { cpu: "1", memory: "1Gi" } },
      env: [variable("OLD")],
      autoReplace: { damagedData: true },
    });
    await succeed();
    const server = { autoCompaction: { retention: "9h" } };
    patch(west, {
      resources: { requests: { cpu: "500m" } },
      env: ["OLD", "OWN"].map(variable),
      storage: { size: "20Gi" },
      server,
    });
    patch(east, { resources: { requests: { cpu: "2", memory: "2Gi" } }, env: [variable("NEW")], autoReplace: null });
    expect((await succeed()).stderr).toContain("west keeps its own resources.requests.cpu, env OWN.");
    await succeed();
    expect(west.cluster.spec).toMatchObject({
      resources: { requests: { cpu: "500m", memory: "2Gi" } },
      env: ["NEW", "OWN"].map(variable),
      storage: { size: "20Gi" },
      server: { autoCompaction: { retention: "1h" } },
    });
    expect(west.cluster.spec).not.toHaveProperty("autoReplace");
  });

  test("works in the other direction after a switchover", async () => {
    createPrimary({ resources: { requests: { cpu: "1", memory: "1Gi" } } });
    await succeed();
    patch(west, { resources: { requests: { cpu: "500m" } } });
    await succeed();
    world.primary = west;
    expect(await run(ADD)).toMatchObject({ code: 1, stderr: expect.stringContaining("east is not the primary") });
    patch(west, { resources: { requests: { memory: "2Gi" } }, maintenance: { defragment: "Disabled" } });
    await succeed(BACK);
    expect(east.cluster.spec).toMatchObject({
      resources: { requests: { cpu: "1", memory: "2Gi" } },
      maintenance: { defragment: "Disabled" },
    });
  });

  test("completes a standby that was written by hand, and leaves its connection alone", async () => {
    const tls = { mode: "Required", authoritySecretRef: { name: "ca" } };
    createPrimary({ ...specIn("docs/production.md"), tls, partner: ownPartner(east) });
    east.objects.create("secrets", {
      metadata: { name: "ca", labels: { "kvorum.io/authority-of": "east" } },
      data: CA,
    });
    west.objects.create("clusters", etcdCluster({ tls, partner: ownPartner(west), replicas: 1 }, "west"));
    await succeed();
    const { resources, autoReplace } = east.cluster.spec;
    expect(west.cluster.spec).toMatchObject({ resources, autoReplace, replicas: 1, tls, partner: ownPartner(west) });
    expect([names(east, "services"), names(west, "services")]).toEqual([[], []]);
  });

  test.each([
    ["waits until the standby has seen the primary's authentication", ["west"], /timed out.*authentication is off/],
    ["fails if the primary has none either", ["east", "west"], /error: EtcdUser app: authentication is off/],
  ])("for a password that the standby has no Secret for, it %s", async (_, withoutAuth, error) => {
    createPrimary();
    world.withoutAuth = withoutAuth;
    expect((await run(`${ADD} --timeout 1ms`)).stderr).toMatch(error);
  });

  test("copies a new user, and deletes a removed one only with --prune", async () => {
    createPrimary();
    await succeed();
    createUser("second");
    east.objects.delete("users", "app");
    expect(await run(ADD)).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/^error: no switchover.* app.*--prune/m),
    });
    expect((await succeed(`${ADD} --dry-run`)).stderr).not.toContain("- Delete");
    expect((await succeed(`${ADD} --prune`)).stderr).toContain("- Delete the EtcdUsers app of west");
    expect(names(west, "users")).toEqual(["second"]);
  });
});

const createWest = (spec, status = {}) => {
  west.objects.create("clusters", etcdCluster(spec, "west"));
  west.report(status);
};
const PARTNER = { partner: { name: "east", namespace: "ns" } };

test.each([
  ["so it is another cluster", () => createWest({}, { clusterID: "c2" })],
  ["so it is another cluster", () => createWest({ partner: { name: "north", namespace: "ns" } })],
  ["west has other data than east", () => createWest(PARTNER, { clusterID: "c2" })],
  [
    "west is not the standby",
    () => createWest(PARTNER, { clusterID: "c1", partner: { ...PARTNER.partner, role: "Primary" } }),
  ],
  ["has the partner ns/north", () => patch(east, { partner: { name: "north", namespace: "ns" } })],
  ["check --partner-context", () => east.report({ conditions: READY })],
  ["a standby needs TLS", () => patch(east, { tls: { mode: "Optional" } })],
  ["east is paused", () => patch(east, { paused: true })],
  [
    "your own certificates",
    () => patch(east, { tls: { secrets: { members: { name: "m" }, operator: { name: "o" } } } }),
  ],
  ["--ca-secret", () => west.objects.create("secrets", { metadata: { name: "shared-ca" } })],
  [
    "has left the PVCs data-west-0",
    () => west.objects.create("claims", { metadata: { name: "data-west-0", labels: { "kvorum.io/cluster": "west" } } }),
  ],
  ["needs the operator", () => west.kube.missing.add("kvorum.io/v1alpha1/etcdclusters")],
])("it writes nothing, and says %j", async (text, prepare) => {
  createPrimary();
  world.isFrozen = true;
  prepare();
  expect(await run(ADD)).toMatchObject({ code: 1, stderr: expect.stringContaining(text) });
  expect([writesOf(east), writesOf(west)]).toEqual([[], []]);
});

test("a primary with its owner's certificates gets a standby once that has its own", async () => {
  const secrets = { members: { name: "m" }, operator: { name: "o" } };
  createPrimary({ tls: { secrets } });
  for (const name of ["m", "o"])
    west.objects.create("secrets", { metadata: { name, labels: { "kvorum.io/certificate-of": "west" } } });
  await succeed();
  for (const site of [east, west]) expect(site.cluster.spec.tls).toEqual({ mode: "Required", secrets });
});

test("--dry-run prints each site's manifests without a Secret, and they are what the command would write", async () => {
  createPrimary();
  const { stdout, stderr } = await succeed(`${ADD} --dry-run -o yaml`);
  const kinds = parseAllDocuments(stdout).map((document) =>
    document
      .toJS()
      .items.map(({ kind }) => kind)
      .join(),
  );
  expect(kinds).toEqual(["Service,Service,Service,EtcdCluster", "Service,Service,Service,EtcdCluster,EtcdUser"]);
  for (const secret of [CA["tls.key"], "PRIVATE KEY", "secret of", btoa("secret of east")])
    expect(stdout + stderr).not.toContain(secret);
  expect([east.writes, west.writes, stderr]).toEqual([[], [], expect.stringContaining("hosts is missing")]);
  for (const { name } of [east, west]) await succeed(`link ${name} --context ${name}`);
  const manifest = async ({ name }) =>
    JSON.parse((await succeed(`${ADD} --dry-run -o json --site ${name}`)).stdout).items[3];
  const manifests = [await manifest(east), await manifest(west)];
  await succeed();
  for (const [index, { cluster }] of [east, west].entries()) {
    expect({ ...manifests[index].spec, paused: false }).toEqual({ paused: false, ...cluster.spec });
    expect(manifests[index].metadata.annotations).toEqual(cluster.metadata.annotations);
  }
});
