import { readdirSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { expect, test } from "vitest";
import { parse } from "yaml";
import { BUCKET, etcdBackupStore, etcdUser } from "#/test/support/operator/operator-objects.ts";
import { condition, run, SERVING, useTwoContexts } from "./two-contexts.ts";

const { east, west } = useTwoContexts();
const REJOIN = "rejoin east --context east --partner-context west --timeout 1ms";
const IN_SYNC = [...SERVING, condition("StandbyInSync", "True", "InSync")];
const BOTH_WAYS = /--store.*--discard-writes/;
const claims = () => east.objects.list("claims").map(({ metadata }) => metadata.name);

/** West has failed over, and east is fenced. */
function failOver(eastSpec = {}) {
  const members = [{ name: "west-0", phase: "Running", healthy: true, role: "Leader" }];
  const status = { clusterID: "c2", life: "l", highestRevision: 1e9, leader: "west-0", members, conditions: SERVING };
  west.create("Primary", status);
  west.startPod();
  east.create("Primary", { clusterID: "c1", highestRevision: 50 }, { paused: true, ...eastSpec });
  for (const [name, cluster] of Object.entries({ "data-east-0": "east", backups: "east", "data-other-0": "other" })) {
    const metadata = { name, labels: { "kvorum.io/cluster": cluster } };
    east.objects.create("claims", { kind: "PersistentVolumeClaim", metadata });
  }
  east.objects.create("stores", etcdBackupStore(BUCKET));
  const results = {};
  east.kube.store.onChange(({ type, object: { kind, metadata, spec } }) => {
    if (type !== "ADDED" || kind !== "EtcdBackup") return;
    const result = results[`${spec.fromVolume ? "data-" : ""}${spec.member}`] ?? verified(1, 60);
    queueMicrotask(() => east.objects.setStatus("backups", metadata.name, result));
  });
  return results;
}

const verified = (raftTerm, raftIndex, fields = {}) => ({
  phase: "Verified",
  clusterID: "c1",
  raftTerm,
  raftIndex,
  revision: raftIndex - 10,
  ...fields,
});
const failed = (reason) => ({ phase: "Failed", message: reason, conditions: [condition("Failed", "True", reason)] });
const backups = () =>
  east.objects
    .list("backups")
    .map(({ spec }) => `${spec.member} ${spec.deletionPolicy}`)
    .toSorted();

function addClaim(ordinal, fields = {}) {
  const metadata = { name: `data-east-${ordinal}`, labels: { "kvorum.io/cluster": "east" }, ...fields };
  east.objects.create("claims", { kind: "PersistentVolumeClaim", metadata });
}

/** Starts a pod that stops when the site is fenced. */
function startStoppablePod() {
  east.startPod();
  east.objects.patch("clusters", "east", { spec: { paused: false } });
  east.after("patch", () => {
    east.report({ conditions: [condition("Paused", "True", "Paused")] });
    east.objects.delete("pods", "east-0");
  });
}

const join = () => east.report({ partner: { ...east.partner, role: "Standby" }, conditions: IN_SYNC });
const KEPT = { "kvorum.io/kept-copy": "true" };
const standby = { partner: { role: "Standby" } };

test("rejoin deletes the old site's volumes, and creates it again without its fence and its requests", async () => {
  failOver({ replicas: 5, bootstrap: { adopt: "u" }, recovery: { member: "east-0", quorumLostAt: "" } });
  const { uid } = east.cluster.metadata;
  east.kube.store.onChange(
    ({ type, object }) => type === "ADDED" && object.kind === "EtcdCluster" && queueMicrotask(join),
  );
  expect(await run(REJOIN, ["y\n"])).toMatchObject({ code: 0, stdout: expect.stringContaining("standby of west") });
  const { metadata, spec } = east.cluster;
  expect([metadata.uid === uid, spec.replicas, spec.partner.name]).toEqual([false, 5, "west"]);
  expect([spec.paused, spec.bootstrap, spec.recovery].filter(Boolean)).toEqual([]);
  expect([claims().toSorted(), west.writes, readdirSync(tmpdir())]).toEqual([
    ["backups", "data-other-0"],
    [],
    ["config"],
  ]);
});

test.each([
  ["copies the primary's EtcdUsers, and says how to finish that", "", ["east"], 1],
  ["with --no-wait says how to copy them", " --no-wait", [], 0],
])("rejoin %s", async (_, flags, copies, expectedCode) => {
  failOver();
  west.objects.create("users", etcdUser({ clusterRef: { name: "west" } }, "app"));
  east.kube.store.onChange(
    ({ type, object }) => type === "ADDED" && object.kind === "EtcdCluster" && queueMicrotask(join),
  );
  const { code, stderr } = await run(`${REJOIN} --yes${flags}`);
  expect([code, east.objects.list("users").map(({ spec }) => spec.clusterRef.name)]).toEqual([expectedCode, copies]);
  expect(stderr).toContain("kubectl kvorum copy-users west --context west -n ns --partner-context east");
});

test.each([
  ["the failover was canceled", "its role is Standby", () => west.report(standby)],
  ["the partner is not available", "is not the serving", () => west.report({ conditions: [] })],
  ["the partner's status outlives its pods", "stale", () => west.objects.delete("pods", "west-0")],
  ["the partner has no leader", "is the leader", () => west.report({ leader: "" })],
  ["the partner is being rebuilt", "rebuilt", () => west.report({ seeding: { request: { id: "u" } } })],
  [
    "the partner's spec has just changed",
    "not seen",
    () => west.objects.patch("clusters", "west", { spec: { replicas: 0 } }),
  ],
  [
    "the partner has another partner",
    "does not name",
    () => west.objects.patch("clusters", "west", { spec: { partner: { name: "b" } } }),
  ],
  ["the partner does not exist", "--partner-context", () => west.objects.delete("clusters", "west")],
  ["the site is a primary that is not fenced", "fence the other", () => east.startPod()],
  ["the sites are in sync", "need not rejoin", () => [west.report({ conditions: IN_SYNC }), join()]],
])("rejoin changes nothing, even with --yes and --discard-writes, if %s", async (_title, text, change) => {
  failOver();
  change();
  const { code, stderr } = await run(`${REJOIN} --yes --discard-writes`);
  expect([code, stderr, east.writes]).toEqual([1, expect.stringContaining(text), []]);
});

test.each([
  ["a diverged standby", () => east.report(standby)],
  ["a site with a kept copy", () => east.objects.patch("claims", "data-east-0", { metadata: { annotations: KEPT } })],
  ["a site with a higher revision", () => east.report({ highestRevision: 2e9 })],
  ["a site whose partner has never failed over", () => west.report({ life: null })],
])("%s gets a warning, and without a store loses its volumes only with --discard-writes", async (_title, change) => {
  failOver();
  change();
  expect((await run(`${REJOIN} --dry-run`)).stderr).toContain("only copy");
  east.objects.delete("stores", "s");
  expect([(await run(`${REJOIN} --yes`)).stderr, east.writes]).toEqual([expect.stringMatching(BOTH_WAYS), []]);
  const { code, stderr } = await run(`${REJOIN} --yes --discard-writes --no-wait`);
  expect([code, stderr, claims().length, backups()]).toEqual([0, expect.stringContaining("is lost"), 2, []]);
});

test("an EtcdCluster that was applied again beside retained PVCs saves them, although its pods wait", async () => {
  failOver();
  east.report({ clusterID: null, highestRevision: null, partner: null });
  startStoppablePod();
  expect([(await run(`${REJOIN} --yes --no-wait`)).code, claims().length, backups()]).toEqual([
    0,
    2,
    ["east-0 Retain"],
  ]);
});

test("a site that is adopting its volumes rejoins only once its operator has refused that", async () => {
  failOver();
  east.objects.patch("clusters", "east", { spec: { bootstrap: { adopt: "earlier" } } });
  east.report({ clusterID: null, highestRevision: null, partner: null });
  east.startPod();
  const command = `${REJOIN} --yes --discard-writes --no-wait`;
  expect((await run(command)).stderr).toContain("fence the other");
  east.report({ conditions: [condition("Ready", "False", "PartnerIsPrimary")] });
  expect((await run(command)).code).toBe(0);
});

test("a pasted line is no confirmation", async () => {
  failOver();
  expect([(await run(REJOIN, ["kubectl get pods\n"])).code, east.writes]).toEqual([1, []]);
});

function* confirmAfterSwitchover() {
  west.report(standby);
  yield "y\n";
}

test("rejoin checks the roles again after the confirmation", async () => {
  failOver();
  expect([(await run(REJOIN, confirmAfterSwitchover())).code, east.writes]).toEqual([1, []]);
});

test.each([
  ["the primary fails", () => west.objects.delete("pods", "west-0")],
  ["another tool creates the EtcdCluster again", () => east.create("Standby", {})],
])("if %s during the deletion, the volumes and the manifest remain", async (_title, change) => {
  failOver();
  east.after("delete", change);
  const { code, stderr } = await run(`${REJOIN} --yes`);
  expect([code, claims().length]).toEqual([1, 3]);
  expect(parse(readFileSync(/apply (\S+)/.exec(stderr)[1], "utf8")).spec.partner.name).toBe("west");
});

test("a site that was in a switchover hears how many of its writes the primary lacks", async () => {
  failOver();
  east.report({ partner: { role: "Switching" } });
  west.report({ lastFailover: { formerClusterID: "c1", revision: 35 } });
  const { code, stderr } = await run(`${REJOIN} --yes --no-wait`);
  expect([code, stderr]).toEqual([0, expect.stringMatching(/last seen revision 50[^]*up to revision 35.*at least 15/)]);
});

test("rejoin changes nothing while the site has no host for a member that a kept copy has moved", async () => {
  failOver({ partner: { ...east.partner, peers: [], hosts: ["a", "b", "c"] } });
  const members = [...west.cluster.status.members, { name: "west-3", phase: "Waiting", healthy: false }];
  west.report({ members, conditions: [...SERVING, condition("VolumesKept", "True", "CopyKept")] });
  expect([(await run(`${REJOIN} --yes`)).stderr, east.writes]).toEqual([expect.stringContaining("has no host"), []]);
});

test.each([
  ["c2", false],
  ["another", true],
])(
  "beside an adopted primary, a site whose successor is %s may hold the only copy: %s",
  async (successor, expected) => {
    failOver();
    west.report({ life: null });
    east.objects.patch("claims", "data-east-0", { metadata: { annotations: { "kvorum.io/successor": successor } } });
    expect((await run(`${REJOIN} --dry-run`)).stderr.includes("only copy")).toBe(expected);
  },
);

test.each([
  ["the longest log", [verified(2, 60), verified(2, 70), verified(2, 65)], [1]],
  ["the later term, and a longer log of an earlier one", [verified(2, 90), verified(3, 70), verified(3, 65)], [1, 0]],
  ["the data of each cluster ID", [verified(2, 60), verified(2, 50, { clusterID: "c0" }), verified(2, 65)], [2, 1]],
  ["the only volume with data", [failed("VolumeEmpty"), failed("VolumeEmpty"), verified(2, 65)], [2]],
])("rejoin keeps a snapshot of %s, and ends with the command that restores it", async (_title, volumes, kept) => {
  Object.assign(failOver(), Object.fromEntries(volumes.map((result, ordinal) => [`data-east-${ordinal}`, result])));
  [1, 2].forEach((ordinal) => addClaim(ordinal));
  const { code, stdout } = await run(`${REJOIN} --yes --no-wait`);
  expect([code, backups()]).toEqual([0, kept.map((ordinal) => `east-${ordinal} Retain`).toSorted()]);
  const command = stdout.trim().split("\n").at(-1).replace("  kubectl kvorum ", "");
  const { spec } = parse((await run(`${command} --dry-run`)).stdout);
  expect(east.objects.get("backups", spec.source.backupRef.name)).toMatchObject({
    metadata: { labels: { "kvorum.io/replaced-data": "true" } },
    spec: { member: `east-${kept[0]}`, fromVolume: true },
  });
  expect([spec.inPlace, spec.template.partner]).toEqual([undefined, undefined]);
});

test("a kept copy gets its own snapshot, even if its log is shorter", async () => {
  failOver()["data-east-1"] = verified(1, 20);
  addClaim(1, { annotations: KEPT });
  const { stderr } = await run(`${REJOIN} --yes --no-wait`);
  expect([backups(), stderr]).toEqual([
    ["east-0 Retain", "east-1 Retain"],
    expect.stringMatching(/-v1, at revision 10/),
  ]);
});

test.each([
  ["fails with StoreFull", failed("StoreFull"), BOTH_WAYS],
  ["fails with VolumeUnreadable", failed("VolumeUnreadable"), /kubectl delete pvc data-east-1.*--discard-writes/],
  ["is partial", verified(2, 70, { logTrouble: "torn", message: "torn" }), /torn.*kubectl delete pvc data-east-1/],
])("if a volume's backup %s, every volume stays", async (_, result, advice) => {
  failOver()["data-east-1"] = result;
  addClaim(1);
  const { code, stderr } = await run(`${REJOIN} --yes`);
  expect([code, stderr, claims().length, east.cluster.spec.paused]).toEqual([
    1,
    expect.stringMatching(advice),
    4,
    true,
  ]);
});

test.each([
  ["the store fails", { "east-0": failed("StoreRefused") }, 1, 0],
  ["a volume fails after the stop", { "data-east-0": failed("StoreFull") }, 1, 2],
  ["its member gives no snapshot", { "east-0": failed("NoHealthyMember") }, 0, 1],
  [
    "its member has stopped",
    { "east-0": { phase: "Pending", conditions: [condition("Complete", "False", "NoHealthyMember")] } },
    0,
    1,
  ],
  ["all backups succeed", {}, 0, 1],
])(
  "a running standby stops only once the store works, and does not stay paused: %s",
  async (_title, results, code, pauses) => {
    Object.assign(failOver(), results);
    east.report({ ...standby, members: [{ name: "east-0", phase: "Running" }] });
    startStoppablePod();
    expect((await run(`${REJOIN} --yes --no-wait`)).code).toBe(code);
    expect(east.writes.filter(({ body }) => typeof body?.spec?.paused === "boolean")).toHaveLength(pauses);
    expect([Boolean(east.cluster.spec.paused), claims().length]).toEqual([false, 2 + code]);
    if (code === 0) expect(backups()).toEqual(["east-0 Retain"]);
  },
);

/** East has lost its namespace, and its manifest was applied again. */
function loseNamespace() {
  failOver({ replicas: 2 });
  east.objects.delete("stores", "s");
  east.report({ clusterID: null, highestRevision: null, partner: null });
  const labels = { "kvorum.io/cluster-uid": east.cluster.metadata.uid };
  east.objects.patch("claims", "data-east-0", { metadata: { labels } });
  west.objects.patch("clusters", "west", { spec: { partner: { hosts: ["10.0.0.1", "10.0.0.2"] } } });
  west.report({});
  east.kube.store.onChange(({ type, object: { kind, metadata } }) => {
    const status = { loadBalancer: { ingress: [{ hostname: metadata.name }] } };
    if (type === "ADDED" && kind === "Service")
      queueMicrotask(() => east.objects.setStatus("services", metadata.name, status));
  });
}

test("after the loss of its namespace, a site needs no store, and gets link Services that the primary knows", async () => {
  loseNamespace();
  const metadata = { name: "west-0-link", labels: { "kvorum.io/link-of": "west" } };
  west.objects.create("services", { apiVersion: "v1", kind: "Service", metadata });
  const { code, stderr } = await run(`${REJOIN} --no-wait --annotation a=b`, ["y\n"]);
  expect([code, stderr]).toEqual([
    0,
    expect.stringMatching(/creates the load balancers east-0-link, east-1-link[^]*Continue/),
  ]);
  expect(west.cluster.spec.partner.hosts).toEqual(["east-0-link", "east-1-link"]);
  expect(east.objects.get("services", "east-1-link").metadata.annotations.a).toBe("b");
});

test("sites that are connected in another way get no link Services", async () => {
  loseNamespace();
  expect([(await run(`${REJOIN} --yes --no-wait`)).code, east.objects.list("services"), west.writes]).toEqual([
    0,
    [],
    [],
  ]);
});
