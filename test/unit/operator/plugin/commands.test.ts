import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Readable, Writable } from "node:stream";
import { gunzipSync } from "node:zlib";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { parse, stringify } from "yaml";
import { backupReadiness } from "#/operator/plan/backup/backup-readiness.ts";
import { clusterStatus } from "#/operator/plan/cluster/status/cluster-status.ts";
import { plan } from "#/operator/plan/plan.ts";
import { pluginMain } from "#/operator/plugin/plugin-command.ts";
import { MEMBER_CONTAINER, memberSelector } from "#/operator/types/names.ts";
import { RESOURCES, StoredObjects } from "#/test/simulation/operator/controllers/stored-objects.ts";
import { FakeKube } from "#/test/support/fake-kube/fake-kube.ts";
import { allowsIngress } from "#/test/support/kubernetes/network-policy.ts";
import {
  BUCKET,
  etcdBackup,
  etcdBackupSchedule,
  etcdBackupStore,
  etcdCluster,
} from "#/test/support/operator/operator-objects.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { observed, pod, running, unreachable } from "../plan/observed.ts";

const READY = { type: "Ready", status: "True", reason: "ClusterAvailable", message: "serves" };
const member = (name, role, raftIndex) => ({
  name,
  role,
  phase: "Running",
  healthy: true,
  raftIndex,
  dbSizeBytes: 2048,
});
const HEALTHY_STATUS = {
  observedGeneration: 1,
  clusterID: "c1",
  leader: "x-0",
  highestRevision: 50,
  tls: { mode: "Required" },
  members: [member("x-0", "Leader", 90), member("x-1", "Follower", 83)],
  conditions: [READY],
};

let kube, objects, kubeconfig;
beforeEach(async () => {
  kube = new FakeKube();
  await kube.start();
  objects = new StoredObjects(kube.store);
  kubeconfig = join(tempFolder(), "config");
  const clusters = [{ name: "c", cluster: { server: kube.url, "insecure-skip-tls-verify": true } }];
  const contexts = [{ name: "here", context: { cluster: "c", namespace: "ns" } }];
  writeFileSync(kubeconfig, stringify({ clusters, contexts, "current-context": "here" }));
  vi.stubEnv("KUBECONFIG", kubeconfig);
  // Without kubectl, the plugin reads the kubeconfig itself. test/external/operator/plugin tests the plugin with kubectl.
  vi.stubEnv("PATH", tempFolder());
  vi.stubEnv("FORCE_COLOR", undefined);
  objects.create("stores", etcdBackupStore(BUCKET));
  create("clusters", etcdCluster({ storage: { size: "3Gi" }, service: { type: "NodePort" } }), HEALTHY_STATUS);
});
afterEach(async () => {
  vi.unstubAllEnvs();
  await kube.down();
});

function create(kind, object, status) {
  objects.create(kind, object);
  objects.setStatus(kind, object.metadata.name, status);
}

async function run(commandLine, input = "") {
  const printed = { stdout: "", stderr: "" };
  const captureStream = (name) =>
    new Writable({ write: (data, _encoding, done) => done(void (printed[name] += data)) });
  const code = await pluginMain(commandLine.split(" "), {
    stdin: Readable.from([input]),
    stdout: captureStream("stdout"),
    stderr: captureStream("stderr"),
  });
  return { code, ...printed };
}

const writes = () => kube.calls.filter(({ verb }) => !["get", "list"].includes(verb));

/** Sets this status on each new object of the given kind, as the operator would. */
function setStatusOnCreate(kind, resource, status) {
  kube.store.onChange(({ type, object }) => {
    if (type === "ADDED" && object.kind === kind)
      queueMicrotask(() => objects.setStatus(resource, object.metadata.name, status));
  });
}

const failedStatus = (reason) => ({ phase: "Failed", conditions: [{ type: "Failed", status: "True", reason }] });

function createVerifiedBackup(name, completedAt, spec = {}) {
  create("backups", etcdBackup(spec, name), {
    phase: "Verified",
    revision: 40,
    clusterID: "c1",
    startedAt: completedAt,
    completedAt,
  });
}

describe("kubectl's conventions", () => {
  test.each(["-n other status x", "status x -n=other", "status -nother x", "status x --namespace other"])(
    "the namespace flag is recognized in: %s",
    async (commandLine) => {
      expect(await run(commandLine)).toMatchObject({
        code: 1,
        stdout: "",
        stderr: expect.stringContaining("in the namespace other"),
      });
    },
  );

  test("etcdctl's own flags before -- are rejected with a hint", async () => {
    expect(await run("etcdctl x endpoint status -w table")).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/unknown option '-w'\nPut etcdctl's arguments after --/),
    });
  });

  test("an unknown cluster or context is an error that lists the known ones", async () => {
    expect((await run("status y")).stderr).toBe("error: there is no EtcdCluster y in the namespace ns: it has x\n");
    expect((await run("status x --context there")).stderr).toContain("contexts: here");
  });

  test("KUBECONFIG may list a missing file, and the same name twice", async () => {
    vi.stubEnv("KUBECONFIG", [`${kubeconfig}.missing`, kubeconfig, kubeconfig].join(":"));
    expect((await run("status x")).code).toBe(0);
  });
});

const inDays = (days) => new Date(Date.now() + days * 86_400_000).toISOString();

function createReadyPod(name) {
  const metadata = { name, labels: memberSelector("x") };
  create("pods", { apiVersion: "v1", kind: "Pod", metadata }, { conditions: [{ type: "Ready", status: "True" }] });
}

const setUnready = (name) => objects.setStatus("pods", name, { conditions: [{ type: "Ready", status: "False" }] });

async function createLease(ageMs) {
  const spec = { holderIdentity: "a", leaseDurationSeconds: 1, renewTime: new Date(Date.now() - ageMs).toISOString() };
  const body = JSON.stringify({ metadata: { name: "kvorum-operator" }, spec });
  await fetch(`${kube.url}/apis/coordination.k8s.io/v1/namespaces/system/leases`, { method: "POST", body });
}

describe("a stale status", () => {
  beforeEach(() => {
    for (const name of ["x-0", "x-1"]) createReadyPod(name);
    objects.create("schedules", etcdBackupSchedule());
  });

  test("is detected from the pods by a user who may not read the Lease", async () => {
    kube.fail(({ resource }) => (resource.endsWith("leases") ? { kind: "status", code: 403 } : undefined));
    expect((await run("status x")).stdout).toContain("Nothing needs attention");
    setUnready("x-0");
    const { stdout } = await run("status x");
    expect(stdout).toMatch(/^Status: +Unknown \(StatusStale\)\nMembers: +1 of 3 healthy, leader unknown/m);
    expect(stdout).toMatch(/^x-0 +- +NotReady/m);
    expect(stdout).toContain("StatusStale: the status is stale: it lists x-0 as healthy");
    expect(JSON.parse((await run("status x -o=json")).stdout)).toMatchObject({ ready: false, stale: true });
  });

  test.each([
    [300_000, /StatusStale: .*no operator is running.* system\/kvorum-operator/],
    [0, /Nothing needs attention/],
  ])("is judged by a Lease that was renewed %i ms ago", async (ageMs, expected) => {
    await createLease(ageMs);
    expect((await run("status x")).stdout).toMatch(expected);
  });

  test("is not assumed if the Lease only looks old because this machine's clock is ahead", async () => {
    await createLease(300_000);
    let renewals = 0;
    kube.fail(({ resource }) => {
      const spec = { leaseDurationSeconds: 1, renewTime: new Date(++renewals * 1000).toISOString() };
      const body = JSON.stringify({ metadata: {}, items: [{ metadata: { name: "kvorum-operator" }, spec }] });
      return resource.endsWith("leases") ? { kind: "status", code: 200, body } : undefined;
    });
    expect((await run("status x")).stdout).toContain("Nothing needs attention");
  });

  test("cannot be ruled out for a user who may not list pods", async () => {
    kube.fail(({ resource }) => (resource === "v1/pods" ? { kind: "status", code: 403 } : undefined));
    expect((await run("status x")).stdout).toContain("The health is as the operator last recorded it");
  });

  test.each(["restart", "renew", "recover", "backup"])("makes %s warn before it acts", async (command) => {
    setUnready("x-0");
    expect((await run(`${command} x --dry-run=client`)).stderr).toMatch(/^warning: the status is stale/);
  });
});

describe("status", () => {
  beforeEach(() => {
    for (const name of ["x-0", "x-1"]) createReadyPod(name);
  });

  test("warns of an even size, but not during a takeover", async () => {
    objects.patch("clusters", "x", { spec: { replicas: 4 } });
    expect((await run("status x")).stdout).toContain("EvenSize");
    objects.setStatus("clusters", "x", { ...HEALTHY_STATUS, takeOver: { phase: "Holding" } });
    expect((await run("status x")).stdout).not.toContain("EvenSize");
  });

  test.each([
    [false, {}, ["CannotAutoGrow"]],
    [true, {}, []],
    [false, { renewal: "Automatic" }, []],
    [false, { autoGrow: { limit: "3Gi" } }, []],
  ])("with autoGrow, allowVolumeExpansion %s and %j, finds %j", async (allowVolumeExpansion, storage, expected) => {
    objects.patch("clusters", "x", { spec: { storage: { autoGrow: { limit: "9Gi" }, ...storage } } });
    const { uid, generation } = objects.get("clusters", "x").metadata;
    objects.setStatus("clusters", "x", { observedGeneration: generation, volumeSize: "3Gi" });
    const metadata = { name: "data-x-0", labels: { "kvorum.io/cluster-uid": uid } };
    create("claims", { metadata, spec: { storageClassName: "disk" } }, { phase: "Bound" });
    const body = JSON.stringify({ metadata: {}, items: [{ metadata: { name: "disk" }, allowVolumeExpansion }] });
    kube.fail(({ resource }) =>
      resource.endsWith("storageclasses") ? { kind: "status", code: 200, body } : undefined,
    );
    const { problems } = JSON.parse((await run("status x -o=json")).stdout);
    expect(problems.map(({ reason }) => reason)).toEqual(expected);
  });

  test("shows each member's lag, uses no color in a pipe, and reads no Secret", async () => {
    const { stdout } = await run("status x");
    expect(stdout).toMatch(/^x-1 +Follower +Healthy +7 +- +2 KiB/m);
    expect(stdout).not.toContain("\u001B");
    expect(kube.calls.map(({ resource }) => resource)).not.toContain("v1/secrets");
  });

  test.each([
    ["PolicyPending", "waiting", /^Policy: +waiting\n[^]*Nothing needs attention/m],
    [
      "PolicyInvalid",
      "wrong; see docs/runbooks/access.md#policyinvalid",
      /^Policy: +not applied[^]*: wrong\. Follow docs\/runbooks\/access\.md#policyinvalid/m,
    ],
  ])("shows a policy that is not applied, with the reason %s", async (reason, message, expected) => {
    objects.create("schedules", etcdBackupSchedule());
    const conditions = [READY, { type: "PolicyApplied", status: "False", reason, message }];
    objects.setStatus("clusters", "x", { conditions });
    expect((await run("status x")).stdout).toMatch(expected);
  });

  const unhealthy = {
    reason: "MemberUnhealthy",
    message: "x-1 does not respond; see docs/runbooks/members.md#memberunhealthy",
  };
  test.each([
    [{}, []],
    [{ observedGeneration: -1 }, ["NotObserved"]],
    [{ tls: { expiresAt: inDays(31) } }, []],
    [{ tls: { expiresAt: inDays(29) } }, ["CertificateExpiring"]],
    [
      {
        conditions: [
          { type: "Degraded", status: "True", ...unhealthy },
          { type: "Progressing", status: "False", ...unhealthy },
        ],
      },
      ["MemberUnhealthy"],
    ],
    [{ conditions: [{ type: "Available", status: "False", reason: "Hibernated", message: "" }] }, []],
  ])("the status %j is reported with the problems %j", async (status, reasons) => {
    objects.create("schedules", etcdBackupSchedule());
    objects.setStatus("clusters", "x", status);
    const { problems } = JSON.parse((await run("status x -o=json")).stdout);
    expect(problems).toEqual(
      reasons.map((reason) =>
        expect.objectContaining({ reason, message: expect.any(String), remedy: expect.any(String) }),
      ),
    );
  });
});

describe("backup", () => {
  test("prefers the schedule's store, and otherwise requires --store if there are several", async () => {
    objects.create("stores", etcdBackupStore(BUCKET, "t"));
    expect((await run("backup x")).stderr).toContain("set --store to one of s, t");
    objects.create("schedules", etcdBackupSchedule({ storeRef: { name: "t" } }));
    expect(parse((await run("backup x --dry-run=client")).stdout).spec.storeRef).toEqual({ name: "t" });
    expect(writes()).toEqual([]);
  });

  test("with -o, standard output has only the finished object", async () => {
    setStatusOnCreate("EtcdBackup", "backups", { phase: "Verified", revision: 7 });
    expect(parse((await run("backup x --name 123 -o yaml")).stdout)).toMatchObject({
      metadata: { name: "123" },
      status: { revision: 7 },
    });
  });

  test.each([
    ["x-0", false],
    ["x-1", true],
  ])("warns of damage in x-1, and of a backup from %s only if that is the damaged member", async (source, isWarned) => {
    const [intact, damaged] = HEALTHY_STATUS.members;
    objects.setStatus("clusters", "x", {
      ...HEALTHY_STATUS,
      members: [intact, { ...damaged, damage: { since: "", findings: [] } }],
      conditions: [READY, { type: "DataDamaged", status: "True", message: "x-1 has damaged data" }],
    });
    setStatusOnCreate("EtcdBackup", "backups", { phase: "Verified", revision: 7, member: source });
    const { stdout, stderr } = await run("backup x");
    expect(stderr).toContain("warning: x-1 has damaged data");
    expect(stdout).toContain("verified revision 7");
    expect(stdout.includes("keep an earlier backup")).toBe(isWarned);
  });

  test("a failure and a timeout exit with 1, and --wait=false does not wait", async () => {
    for (const name of ["x-0", "x-1"]) createReadyPod(name);
    expect(await run("backup x --name a --wait=false")).toEqual({
      code: 0,
      stdout: "etcdbackup/a created\n",
      stderr: "",
    });
    expect(await run("backup x --name b --timeout 1ms")).toMatchObject({
      code: 1,
      stderr: expect.stringContaining("timed out"),
    });
    setStatusOnCreate("EtcdBackup", "backups", { phase: "Failed", message: "no bucket" });
    expect(await run("backup x")).toMatchObject({ code: 1, stderr: "error: the backup failed: no bucket\n" });
  });
});

const restoreSpec = async (flags) => parse((await run(`restore ${flags} --dry-run`)).stdout).spec;

test("a backup and a restore get the cluster's inherited labels, and a restored cluster gets its settings", async () => {
  const spec = {
    inheritedMetadata: { labels: { team: "a" } },
    podSecurityContext: { runAsUser: 7 },
    serviceAccount: { name: "b" },
    env: [{ name: "TZ" }],
  };
  objects.patch("clusters", "x", { spec });
  for (const command of ["backup x", "restore x"])
    expect(parse((await run(`${command} --dry-run`)).stdout).metadata.labels).toEqual({ team: "a" });
  expect((await restoreSpec("x")).template).toMatchObject(spec);
});

describe("restore", () => {
  test("copies the original cluster's limits and audit rules", async () => {
    const policy = { limits: [{ prefix: "/a/", keys: 1 }], audit: { rules: [{ operations: ["Admin"] }] } };
    objects.patch("clusters", "x", { spec: policy });
    expect((await restoreSpec("x")).template).toMatchObject(policy);
  });

  test("keeps the history of an original that does not compact, and pins none of its other old defaults", async () => {
    const { server, maintenance, access, disruption } = (await restoreSpec("x")).template;
    expect(server.autoCompaction).toEqual({ mode: "Periodic", retention: "0s" });
    expect([maintenance?.defragment, disruption.protectSurvivors]).toEqual([undefined, undefined]);
    expect(access?.networkPolicy).not.toBe("None");
  });

  test("searches the store of the newest backup that had a quorum, and uses the original cluster's settings except its Service type", async () => {
    createVerifiedBackup("newer", "2026-02-01T00:00:00Z", { storeRef: { name: "t" } });
    createVerifiedBackup("older", "2026-01-01T00:00:00Z");
    createVerifiedBackup("survivor", "2026-03-01T00:00:00Z", { member: "x-1" });
    const spec = await restoreSpec("x");
    expect(spec).toMatchObject({ clusterName: "x-restored", source: { latest: { storeRef: { name: "t" } } } });
    expect(spec.template).toMatchObject({ storage: { size: "3Gi" }, tls: { mode: "Required" } });
    expect(spec.template.service).toBeUndefined();
  });

  test("does not choose between unrelated clusters in two stores, of which one has only its final backup", async () => {
    createVerifiedBackup("x-final-abcd1234", "2026-01-01T00:00:00Z", { member: "x-1", fromVolume: true });
    objects.setStatus("backups", "x-final-abcd1234", { clusterUID: "abcd1234-0000", clusterID: "a" });
    createVerifiedBackup("empty", "2026-02-01T00:00:00Z", { storeRef: { name: "t" } });
    objects.setStatus("backups", "empty", { clusterUID: "later", clusterID: "b" });
    expect((await run("restore x --dry-run")).stderr).toMatch(/pass --backup x-final-abcd1234 .* --backup empty/);
    objects.setStatus("backups", "empty", { clusterID: "a", key: "former/x/later/empty/snapshot.db" });
    expect((await restoreSpec("x")).source.latest).toMatchObject({ storeRef: { name: "t" }, namespace: "former" });
  });

  test("passes over an ancestor in another store, unless it was still backed up after the copy", async () => {
    const { uid } = objects.get("clusters", "x").metadata;
    createVerifiedBackup("original", "2026-01-02T00:00:00Z");
    objects.setStatus("backups", "original", { clusterUID: "old", clusterID: "a", startedAt: "2026-01-02T00:00:00Z" });
    createVerifiedBackup("copy", "2026-02-01T00:00:00Z", { storeRef: { name: "t" } });
    objects.setStatus("backups", "copy", { clusterUID: uid, clusterID: "b", startedAt: "2026-02-01T00:00:00Z" });
    const copiedAt = (until) => objects.setStatus("clusters", "x", { lineage: { ancestors: [{ id: "a", until }] } });
    copiedAt("2026-01-03T00:00:00Z");
    expect((await restoreSpec("x")).source.latest).toMatchObject({ storeRef: { name: "t" } });
    copiedAt("2026-01-01T00:00:00Z");
    expect((await run("restore x --dry-run")).stderr).toMatch(/pass --backup original .* --backup copy/);
  });

  test("declines the jump of the revision only if asked, and never in place", async () => {
    const specs = [await restoreSpec("x"), await restoreSpec("x --no-bump-revision")];
    expect(specs.map(({ bumpRevision }) => bumpRevision)).toEqual([undefined, false]);
    expect((await run("restore x --in-place --no-bump-revision")).stderr).toContain("always jumps");
  });

  test("looks up a deleted cluster in the store", async () => {
    expect(await restoreSpec("gone --into gone --size 40Gi")).toEqual({
      clusterName: "gone",
      source: { latest: { storeRef: { name: "s" }, clusterName: "gone" } },
      template: { storage: { size: "40Gi" }, server: { quotaBackendBytes: 20 * 2 ** 30 } },
    });
  });

  test("passes on the source's namespace and UID, and ignores a local cluster with the same name", async () => {
    createVerifiedBackup("local", "2026-01-01T00:00:00Z");
    const flags = "x --source-namespace shop --source-uid u1";
    const source = { namespace: "shop", clusterUID: "u1" };
    expect(await restoreSpec(flags)).toEqual({
      clusterName: "x-restored",
      source: { latest: { storeRef: { name: "s" }, clusterName: "x", ...source } },
      template: {},
    });
    const { items } = parse((await run(`restore ${flags} --source-cluster-id c2 --to 7 --dry-run`)).stdout);
    expect(items[0].spec.fromArchive).toEqual({ revision: 7, clusterID: "c2", ...source });
  });

  test("omits the settings that belong to another namespace, and names them", async () => {
    const [zone, flag] = [
      { name: "TZ", value: "UTC" },
      { name: "log-level", value: "warn" },
    ];
    objects.patch("clusters", "x", {
      spec: {
        podSecurityContext: { runAsUser: 7 },
        serviceAccount: { name: "b" },
        env: [
          zone,
          { name: "A", valueFrom: { secretKeyRef: { name: "s", key: "k" } } },
          { name: "B", valueFrom: { configMapKeyRef: { name: "c", key: "k" } } },
          { name: "C", value: "$(B)0" },
        ],
        server: { extraArgs: [flag, { name: "max-txn-ops", value: "$(C)" }] },
      },
    });
    const store = { ...etcdBackupStore(BUCKET), metadata: { name: "s", namespace: "staging" } };
    const target = { resource: RESOURCES.stores, apiVersion: store.apiVersion, ...store.metadata };
    kube.store.create(target, store, { manager: "another-tool", isStatus: false });
    const { stdout, stderr } = await run("restore x -n staging --source-namespace ns --store s --dry-run");
    const { podSecurityContext, serviceAccount, env, server } = parse(stdout).spec.template;
    expect([podSecurityContext, serviceAccount, env, server.extraArgs]).toEqual([undefined, undefined, [zone], [flag]]);
    expect(stderr).toContain(
      "podSecurityContext, serviceAccount.name, env A, env B, env C, server.extraArgs max-txn-ops",
    );
    expect(stderr).toContain(`env ${zone.name}: {`);
  });

  test.each([
    ["x --to 7", "BackupFailed", true],
    ["x", "BackupNotFound", true],
    ["x", "StoreRefused", false],
  ])("if restore %s fails with %s, the error names the source's flags: %s", async (flags, reason, expected) => {
    setStatusOnCreate("EtcdBackup", "backups", failedStatus("TargetNotCovered"));
    setStatusOnCreate("EtcdRestore", "restores", failedStatus(reason));
    expect((await run(`restore ${flags}`)).stderr.includes("--source-uid")).toBe(expected);
  });

  test("an in-place restore names kept copies, and ends with a command that brings the replaced data back", async () => {
    createVerifiedBackup("saved", "2026-01-01T00:00:00Z", { member: "x-1", fromVolume: true });
    objects.setStatus("clusters", "x", {
      conditions: [{ type: "VolumesKept", status: "True", message: "data-x-2 stays" }],
    });
    const replacedData = { backup: "saved", revision: 50 };
    setStatusOnCreate("EtcdRestore", "restores", { phase: "Completed", restoredRevision: 70, replacedData });
    const { stdout, stderr } = await run(`restore x --in-place -y --context here --kubeconfig ${kubeconfig}`);
    const flags = `x --backup saved --in-place --kubeconfig=${kubeconfig} --context here -n ns`;
    expect([stdout.trim().split("\n").at(-1), stderr]).toEqual([
      `  kubectl kvorum restore ${flags}`,
      expect.stringContaining("data-x-2 stays"),
    ]);
    expect(await restoreSpec(flags)).toMatchObject({ inPlace: true, source: { backupRef: { name: "saved" } } });
  });

  test.each([
    ["", undefined, "first saved in the EtcdBackupStore s,"],
    [" --replaced-store other", { storeRef: { name: "other" } }, "first saved in the EtcdBackupStore other,"],
    [" --discard-writes", { discard: true }, "so it is lost"],
  ])("--in-place%s says what becomes of the current data", async (flags, replacedData, text) => {
    createVerifiedBackup("b", "2026-01-01T00:00:00Z");
    objects.create("stores", { ...etcdBackupStore(BUCKET), metadata: { name: "other" } });
    const { stdout, stderr } = await run(`restore x --dry-run --in-place${flags}`);
    expect([parse(stdout).spec.replacedData, stderr]).toEqual([replacedData, expect.stringContaining(text)]);
  });

  test.each([
    ["--discard-writes", "add --in-place"],
    ["--in-place --replaced-store typo", "set --replaced-store to one of s"],
    ["--in-place --replaced-store s --discard-writes", "cannot be used with"],
  ])("restore x %s changes nothing", async (flags, text) => {
    expect([(await run(`restore x -y ${flags}`)).stderr, writes()]).toEqual([expect.stringContaining(text), []]);
  });

  test("a refusal for want of a snapshot names both flags", async () => {
    setStatusOnCreate("EtcdRestore", "restores", failedStatus("ReplacedDataNotSaved"));
    expect((await run("restore x --in-place -y")).stderr).toMatch(/--replaced-store.*--discard-writes/);
  });

  test("the question for a primary names the consequence for its standby, and the command that follows", async () => {
    objects.patch("clusters", "x", { spec: { partner: { name: "y", namespace: "far", peers: [] } } });
    expect((await run("restore x --in-place --context here")).stderr).toMatch(
      /standby y .*does not follow.*"kubectl kvorum rejoin y -n far --context STANDBY_CONTEXT --partner-context here"[^]*Continue/,
    );
  });

  test.each([
    ["", 0],
    ["\n", 0],
    ["no\n", 0],
    ["Y\r\n", 1],
  ])("an in-place restore warns of the data loss, and the answer %j creates %i objects", async (answer, count) => {
    createVerifiedBackup("b", "2026-01-01T00:00:00Z");
    const { code, stderr } = await run("restore x --in-place --no-wait", answer);
    expect(stderr).toContain("It lacks every write after revision 40 (at least 10 revisions)");
    expect([writes().length, code]).toEqual([count, 1 - count]);
  });
});

const survivor = (ordinal, raftTerm, raftIndex) =>
  pod(ordinal, { process: running(ordinal, { healthy: false, raftTerm, raftIndex, revision: raftIndex - 10 }) });

/** Returns the planner's status after the loss of four of seven members. x-3 has the most data, then x-1. */
function plannedStatus() {
  const lostPods = [2, 4, 5, 6].map((ordinal) => unreachable(ordinal));
  const pods = [survivor(0, 5, 40), survivor(1, 4, 60), survivor(3, 3, 80), ...lostPods];
  const observation = observed(7, { members: undefined, pods });
  const options = { shouldRefreshStats: true, backups: backupReadiness({ backups: [], schedules: [] }) };
  return clusterStatus(observation, plan(observation), objects.get("clusters", "x"), options);
}

describe("switchover", () => {
  test.each([
    ["Primary", "False", "run this command for y", []],
    ["Standby", "False", "cannot switch over to x: y-0 is down", []],
    ["Standby", "True", "", [{ spec: { partner: { switchover: 5 } } }]],
  ])("on a %s whose condition is %s", async (role, status, error, bodies) => {
    objects.patch("clusters", "x", { spec: { partner: { name: "y" } } });
    const conditions = [{ type: "SwitchoverPossible", status, message: "y-0 is down" }];
    objects.setStatus("clusters", "x", { partner: { role, switchovers: 4 }, conditions });
    expect((await run("switchover x --no-wait")).stderr).toContain(error);
    expect(writes().map(({ body }) => body)).toEqual(bodies);
  });
});

const survivorRow = (name, rank, message) => ({ name, phase: "Running", survivor: { rank, message } });

function reportAfterPatch(status) {
  kube.fail(({ verb }) => {
    if (writes().length === 0 || verb !== "get") return;
    objects.setStatus("clusters", "x", {
      observedGeneration: objects.get("clusters", "x").metadata.generation,
      ...status,
    });
  });
}

describe("recover", () => {
  const quorumLostStatus = {
    quorumLostAt: "2026-01-01T00:00:00Z",
    conditions: [{ type: "RecoveryPossible", status: "True", message: "set spec.recovery" }],
    members: [
      survivorRow("x-1", 2, "x-1 has revision 8, term 2"),
      survivorRow("x-2", 1, "x-2 has revision 9, term 2; later revisions would be lost"),
    ],
  };

  test.each([
    ["as it is", (status) => status],
    [
      "with other messages",
      (status) => ({
        ...status,
        conditions: status.conditions.map((condition) => ({ ...condition, message: "x-0 has revision 1" })),
      }),
    ],
  ])("describes the most advanced survivor from the planner's status, %s", async (_title, change) => {
    objects.setStatus("clusters", "x", change(plannedStatus()));
    expect((await run("recover x -y --member x-2")).stderr).toContain("one of x-3, x-1, x-0");
    expect((await run("recover x -y --no-wait")).stderr).toMatch(
      /^The newest data so far: x-3 has revision 70, term 3, .*\(their number is unknown\)\.$/m,
    );
    expect(writes().map(({ body }) => body.spec.recovery)).toMatchObject([
      { member: null, quorumLostAt: "2026-01-02T03:04:05Z" },
    ]);
  });

  test("names no member unless asked to, identifies the outage, and counts a repeat as a new attempt", async () => {
    objects.setStatus("clusters", "x", quorumLostStatus);
    expect((await run("recover x -y --no-wait")).stderr).toContain(
      "x-2 has revision 9, term 2; later revisions would be lost",
    );
    await run("recover x -y --no-wait --member x-1");
    expect(writes().map(({ body }) => body.spec.recovery)).toEqual([
      {
        member: null,
        insteadOf: null,
        quorumLostAt: quorumLostStatus.quorumLostAt,
        storeRef: { name: "s" },
        attempt: 1,
      },
      {
        member: "x-1",
        insteadOf: null,
        quorumLostAt: quorumLostStatus.quorumLostAt,
        storeRef: { name: "s" },
        attempt: 2,
      },
    ]);
  });

  const request = { quorumLostAt: quorumLostStatus.quorumLostAt, storeRef: { name: "s" }, attempt: 1 };

  /** The recovery from x-1 has stopped the members, and has found newer data on a volume. */
  function blockAfterStop() {
    objects.patch("clusters", "x", { spec: { recovery: { ...request, member: "x-1" } } });
    objects.setStatus("clusters", "x", {
      clusterID: null,
      quorumLostAt: request.quorumLostAt,
      seeding: { cause: "Recovery", source: "Snapshot", phase: "Preserve", wayBack: { clusterID: "c1" } },
      conditions: [{ type: "Ready", status: "False", reason: "RecoveryBlocked", message: "x-2 has newer data" }],
    });
  }

  test.each([
    ["", request],
    [" --instead-of x-2,x-0", { ...request, insteadOf: "x-2,x-0" }],
    [" --member x-1 --instead-of x-2", { ...request, member: "x-1", insteadOf: "x-2" }],
    [" --member x-1", { ...request, member: "x-1", attempt: 2 }],
  ])("recover x%s amends a recovery that is blocked after the stop", async (flags, expected) => {
    blockAfterStop();
    expect((await run(`recover x -y --no-wait${flags}`)).stderr).toContain("x-2 has newer data");
    expect(objects.get("clusters", "x").spec.recovery).toEqual(expected);
  });

  test("recover names another kept copy if a promotion is blocked", async () => {
    blockAfterStop();
    objects.setStatus("clusters", "x", { seeding: { source: "Volume", phase: "Prepare" } });
    expect((await run("recover x -y --no-wait")).stderr).toContain("name the pod of another copy with --member");
    expect((await run("recover x -y --no-wait --member x-2")).stderr).toContain("promotes the kept copy of x-2");
    expect(objects.get("clusters", "x").spec.recovery).toEqual({
      member: "x-2",
      quorumLostAt: request.quorumLostAt,
      attempt: 2,
    });
  });

  test("a blocked recovery of a named member names the flags that answer it", async () => {
    blockAfterStop();
    reportAfterPatch({});
    expect((await run("recover x -y --member x-1")).stderr).toMatch(/error: RecoveryBlocked.*--instead-of/);
  });

  const recovered = { clusterID: "c2", seeding: null, quorumLostAt: null, conditions: [READY] };

  test("says where the cluster continues, and how the replaced data returns", async () => {
    blockAfterStop();
    const lineage = { cause: "Recovery", parent: { clusterID: "c1", revision: 11, member: "x-2" } };
    reportAfterPatch({ ...recovered, lineage, replacedData: { restoreUID: "r", backup: "b", revision: 11 } });
    expect((await run("recover x -y")).stdout).toMatch(
      /recovered from revision 11 of x-2, .*\n.*\n {2}kubectl kvorum restore x --backup b --in-place.* -n ns\n$/,
    );
    expect((await run("status x")).stdout).toMatch(
      /Origin: +Recovery from the cluster c1 at revision 11 \(x-2\)\nReplaced data: +b,/,
    );
  });

  test.each([
    ["before its cluster has an ID", { seeding: { phase: "Lost" } }, "the first member of x has failed"],
    ["afterwards", { ...recovered, quorumLostAt: "2026-11-02T00:00:00Z" }, "but refuses writes"],
  ])("a recovery whose first member is lost %s is no success", async (_, status, text) => {
    blockAfterStop();
    reportAfterPatch(status);
    expect((await run("recover x -y")).stderr).toContain(text);
  });

  test("an amended recovery that is rolled back is no success", async () => {
    blockAfterStop();
    expect((await run("status x")).stdout).toMatch(/Seeding: +Recovery, in the phase Preserve/);
    reportAfterPatch({ ...recovered, clusterID: "c1" });
    expect((await run("recover x -y")).stderr).toContain("the recovery was canceled");
  });

  test("rejects a healthy cluster, a member that is not a survivor, and a missing confirmation", async () => {
    expect((await run("recover x -y")).stderr).toContain("cannot recover x");
    objects.setStatus("clusters", "x", quorumLostStatus);
    expect((await run("recover x -y --member x-0")).stderr).toContain("one of x-2, x-1");
    expect((await run("recover x")).stderr).toContain("pass --yes");
    expect(writes()).toEqual([]);
  });
});

test("the renew command annotates the claims whose volumes are to be replaced, and --cancel removes the annotation", async () => {
  const labels = { "kvorum.io/cluster-uid": objects.get("clusters", "x").metadata.uid };
  for (const name of ["data-x-0", "data-x-1"])
    objects.create("claims", { kind: "PersistentVolumeClaim", metadata: { name, labels } });
  const requests = () => objects.list("claims").map(({ metadata }) => metadata.annotations?.["kvorum.io/renew"]);
  expect((await run("renew x x-7 -y")).stderr).toContain("x-0, x-1");
  await run("renew x x-1 -y --no-wait");
  expect(requests()).toEqual([undefined, "true"]);
  await run("renew x --cancel");
  expect(requests()).toEqual([undefined, undefined]);
});

test("the report command includes events and logs for a user who may read events only through the core API", async () => {
  kube.fail(({ resource }) => (resource.startsWith("events.k8s.io") ? { kind: "status", code: 403 } : undefined));
  kube.fail(({ subresource, query }) => {
    const body = `{"msg":"the log of ${query.get("container")}"}\n`;
    return subresource === "log" ? { kind: "status", code: 200, body } : undefined;
  });
  objects.create("pods", { apiVersion: "v1", kind: "Pod", metadata: { name: "x-0", labels: memberSelector("x") } });
  for (const name of ["x", "y"]) {
    const event = { metadata: { name }, involvedObject: { kind: "EtcdCluster", name }, message: `about ${name}` };
    await fetch(`${kube.url}/api/v1/namespaces/ns/events`, { method: "POST", body: JSON.stringify(event) });
  }
  const file = join(tempFolder(), "report.tar.gz");
  expect(await run(`report x --file ${file}`)).toMatchObject({ code: 0 });
  const all = gunzipSync(readFileSync(file)).toString();
  expect(all.match(/about [xy]|the log of \w+|cannot read/g)).toEqual(["about x", `the log of ${MEMBER_CONTAINER}`]);
});

const auditLine = (fields) => JSON.stringify({ kind: "audit", member: "x-0", result: "OK", ...fields });

/** Serves pod logs by name, such as `x-0` or `x-0 previous`. A log is its start time and its lines. */
function serveLogs(logs) {
  kube.fail(({ subresource, name, query }) => {
    if (subresource !== "log") return undefined;
    const log = logs[query.get("previous") === "true" ? `${name} previous` : name];
    if (!log) return { kind: "status", code: 500, body: "the node is down" };
    const [start, ...lines] = log;
    return { kind: "status", code: 200, body: query.get("timestamps") ? `${start} {"level"` : `${lines.join("\n")}\n` };
  });
}

function createMemberPod(name, containerStatus = {}) {
  const status = { containerStatuses: [{ name: MEMBER_CONTAINER, restartCount: 0, ...containerStatus }] };
  create("pods", { apiVersion: "v1", kind: "Pod", metadata: { name, labels: memberSelector("x") } }, status);
}

test("a report names no tenant and no audited key", async () => {
  const limits = [{ prefix: "/hidden/", bytes: "7Mi" }, { eachUnder: "/hidden/" }, { user: "hidden" }];
  objects.patch("clusters", "x", {
    spec: { limits, audit: { rules: [{ prefix: "/hidden/", operations: ["Write"] }] } },
  });
  const mistake = { reason: "PolicyRejected", message: "x-0 rejects the file: line 1: hidden" };
  objects.setStatus("clusters", "x", { conditions: [{ type: "PolicyApplied", status: "False", ...mistake }] });
  const event = { metadata: { name: "e" }, involvedObject: { kind: "EtcdCluster", name: "x" }, ...mistake };
  await fetch(`${kube.url}/api/v1/namespaces/ns/events`, { method: "POST", body: JSON.stringify(event) });
  const line = auditLine({ user: "hidden", method: "Put", keys: [{ action: "put", key: "/hidden/1" }] });
  createMemberPod("x-0", { lastState: { terminated: { message: line.slice(9) } } });
  serveLogs({ "x-0": ["", '{"level":"info","msg":"before the flood"}', ...Array(10_000).fill(line)] });
  const file = join(tempFolder(), "report.tar.gz");
  await run(`report x --file ${file}`);
  const all = gunzipSync(readFileSync(file)).toString();
  for (const kept of ["7Mi", "PolicyRejected", "before the flood"]) expect(all).toContain(kept);
  expect(all).not.toMatch(/hidden|"audit"/);
});

describe("audit", () => {
  const at = (minutesAgo) => new Date(Math.floor(nowMs / 1000) * 1000 - minutesAgo * 60_000).toISOString();
  const change = (minutesAgo, revision, action, keys, fields = {}) =>
    auditLine({
      time: at(minutesAgo),
      user: "shop",
      address: "10.0.0.1:5",
      method: action === "put" ? "Put" : "DeleteRange",
      revision,
      changed: keys.length,
      keys: keys.map((key) => ({ action, key })),
      ...fields,
    });
  let nowMs;
  beforeEach(() => {
    nowMs = Date.now();
    objects.patch("clusters", "x", { spec: { audit: { rules: [{ prefix: "/a/", operations: ["Write"] }] } } });
  });

  test("merges current and previous logs in the order of revisions, and shows their periods and losses", async () => {
    createMemberPod("x-0", { state: { running: {} }, lastState: { terminated: { finishedAt: at(30) } } });
    createMemberPod("x-1");
    serveLogs({
      "x-0 previous": [at(600), change(90, 2, "put", ["/a/old"]), change(40, 3, "put", ["/a/1"])],
      "x-0": [at(29), '{"level":"info"}', change(11, 6, "put", ["/a/3"]), auditLine({ time: at(9), dropped: 4 })],
      // The clock of x-1 is ahead.
      "x-1": [
        at(20),
        change(10, 5, "delete", ["/a/1", "/a/2", "/b"]),
        change(9, 7, "put", ["/b"]),
        '{"kind":"audit","ti',
      ],
    });
    const { lines, logs } = JSON.parse((await run("audit x --prefix /a/ -o json")).stdout);
    expect(lines.map(({ revision, keys }) => [revision, keys.length])).toEqual([
      [3, 1],
      [5, 2],
      [6, 1],
    ]);
    expect(logs).toMatchObject([
      { member: "x-0", isPrevious: true, to: at(30), droppedLines: 0 },
      { member: "x-0", isPrevious: false, from: at(29), droppedLines: 4 },
      { member: "x-1", from: at(20), damagedLines: 1 },
    ]);
    expect(Date.parse(logs[0].from)).toBeGreaterThanOrEqual(nowMs - 3_600_000);
    const { stdout, stderr } = await run("audit x --prefix /a/");
    expect(stdout).toMatch(/^\S+Z +shop +10\.0\.0\.1:5 +DeleteRange +OK +5 +delete \/a\/2$/m);
    expect(stdout).toMatch(/^x-0 \(previous\) +\S+Z +\S+Z +0 +0$/m);
    expect(stdout).toMatch(/ DeleteRange +OK +5 +1 more key, not shown$/m);
    expect(stdout).toContain(
      "\n  kubectl kvorum undo x -n ns --prefix /a/ --to 4\nThe call changed 1 more key, not shown.",
    );
    expect(stderr).toBe("");
  });

  test("finds a prefix among omitted, binary and unknown keys, and keeps keys from controlling the terminal", async () => {
    createMemberPod("x-0", { state: { waiting: {} }, lastState: { terminated: { finishedAt: at(1) } } });
    const omitted = { count: 9, deletions: 9, first: "/a/0", last: "/a/z" };
    const log = [
      at(50),
      change(9, 3, "delete", ["/a/!"], { omitted }),
      change(8, 4, "delete", ["/a/!"], { omitted: { ...omitted, last: "/a/b" } }),
      auditLine({ time: at(7), method: "LeaseExpiry", result: "Unknown", target: { lease: "1f" } }),
      change(6, 5, "put", ["/a/m\\xc3\\xa9\\x0a"]),
      change(5, 6, "delete", ["/a/mé$(x)\u202E\u001B[2J"]),
    ];
    serveLogs({ "x-0": log, "x-0 previous": log });
    const { stdout, stderr } = await run("audit x --prefix /a/mé");
    expect(
      stdout
        .split("\n")
        .slice(1, 5)
        .map((row) => row.slice(stdout.indexOf("KEY"))),
    ).toEqual([
      "9 more (9 deletions), from /a/0 to /a/z",
      "lease=1f",
      "put /a/m\\xc3\\xa9\\x0a",
      "delete /a/mé$(x)\\xe2\\x80\\xae\\x1b[2J",
    ]);
    expect(stdout).toContain("--prefix '/a/mé$(x)' --to 5\n");
    expect(stdout.match(/^x-0/gm)).toHaveLength(1);
    expect(stderr).toBe("warning: cannot read the log of x-1: it has no pod\n");
  });

  /** Runs the command on a cluster whose members started 50 minutes ago. Only the first has lines. */
  function auditOf(lines, flags = "", firstLineAt = at(50)) {
    for (const name of ["x-0", "x-1"]) createMemberPod(name, { state: { running: { startedAt: at(50) } } });
    serveLogs({ "x-0": [firstLineAt, ...lines], "x-1": [at(50)] });
    return run(`audit x${flags}`);
  }

  test.each([
    [{ prefix: "/a/b/", operations: ["Write"] }, " --prefix /a/", /only some of the writes under this prefix/],
    [{ user: "shop", operations: ["Write"] }, " --prefix /a/", /only some of the writes under this prefix/],
    [{ operations: ["Admin", "Login"] }, "", /no audit rule records the writes:/],
    [{ operations: ["Write"] }, "", /^$/],
  ])("with the rule %j and the flags %j, the warnings match %s", async (rule, flags, expected) => {
    objects.patch("clusters", "x", { spec: { audit: { rules: [rule] } } });
    expect((await auditOf([], flags)).stderr).toMatch(expected);
  });

  test.each([
    ["a load at the start", [50], 50, undefined],
    ["a second load", [50, 20], 50, 20],
    ["a load in a rotated log", [20], 30, 20],
    ["only the condition", [], 50, 10],
  ])("finds out from %s whether the policy has changed", async (_title, loads, firstLine, changed) => {
    const conditions = [{ type: "PolicyApplied", status: "True", lastTransitionTime: at(10) }];
    objects.setStatus("clusters", "x", { conditions });
    const lines = loads.map((minutesAgo) =>
      JSON.stringify({ ts: at(minutesAgo), msg: "loaded the policy file", checksum: String(minutesAgo).repeat(32) }),
    );
    const { stderr } = await auditOf(lines, " --prefix /a/", at(firstLine));
    expect(/may have changed at (\S+),/.exec(stderr)?.[1]).toBe(changed && at(changed).replace(".000", ""));
  });

  test.each([
    [["é/1", "é/2"], /--as-root --prefix 'é\/' --to 4\n$/],
    [["it's\\x0a1"], /--prefix 'it'\\''s' --to 4\n$/],
    [["/a/x", "/b/y"], /--prefix \/ --to 4\nThis prefix is wide/],
    [["\\xff"], /--prefix '' --to 4\nThis prefix is wide/],
  ])("suggests how to undo the deletion of %j as root, and skips a later Unlock", async (keys, expected) => {
    objects.setStatus("clusters", "x", { auth: { enabled: true } });
    const lines = [change(9, 5, "delete", keys), change(8, 6, "delete", ["/lock/1"], { method: "Unlock" })];
    expect((await auditOf(lines)).stdout).toMatch(expected);
  });

  test("names an unreadable member, a prefix without a rule, and a cluster without rules", async () => {
    for (const name of ["x-0", "x-1"]) createMemberPod(name);
    const logs = { "x-0": [at(5)] };
    serveLogs(logs);
    expect(await run("audit x --prefix /b/")).toMatchObject({
      code: 0,
      stdout: expect.stringMatching(/^No audit line matches/),
      stderr: expect.stringMatching(
        /no audit rule records .*\nwarning: cannot read the log of x-1: the node is down\n$/,
      ),
    });
    delete logs["x-0"];
    expect(await run("audit x")).toMatchObject({ code: 1, stderr: expect.stringContaining("the log of any member") });
    objects.patch("clusters", "x", { spec: { audit: null } });
    expect(await run("audit x")).toMatchObject({ code: 1, stderr: expect.stringContaining("x has no audit rules") });
  });
});

const dryRunImport = (flags) => run(`import y --endpoints https://a:1 ${flags} --dry-run`);

describe("import", () => {
  test.each(["CertificateRefused", "LoginRefused"])("names the TLS flags only if they can fix %s", async (reason) => {
    setStatusOnCreate("EtcdBackup", "backups", failedStatus(reason));
    const { stderr } = await run("import y --endpoints https://a:1");
    expect(stderr.includes("--source-server-name")).toBe(reason === "CertificateRefused");
  });

  test.each([
    ["--size 1Gi", [true, false, false]],
    ["--client-namespaces web", [true, true, false]],
    ["--client-namespaces web --client-namespaces jobs", [true, true, true]],
    ["--client-namespaces *", [true, true, true]],
  ])("with %s, the pods of ns, web and jobs are admitted: %j", async (flags, admitted) => {
    const { stdout, stderr } = await dryRunImport(flags);
    const { clients: from = [{ podSelector: {} }] } = parse(stdout).items[1].spec.template.access ?? {};
    const policy = { metadata: { namespace: "ns" }, spec: { ingress: [{ from, ports: [{ port: 2379 }] }] } };
    expect(["ns", "web", "jobs"].map((namespace) => allowsIngress(policy, { namespace, labels: {} }, 2379))).toEqual(
      admitted,
    );
    expect(stderr.includes("will admit only pods in ns")).toBe(!admitted[1]);
  });

  test.each([
    ["--source-server-name 0.0.0.0", { tlsServerName: "0.0.0.0" }],
    ["--source-skip-verify", { insecureSkipTLSVerify: true }],
    ["--endpoints https://b:1,", { endpoints: ["https://a:1", "https://b:1"] }],
    ["--endpoints https://b:1", { endpoints: ["https://a:1", "https://b:1"] }],
  ])("%s is passed on to the backup", async (flags, fields) => {
    const { items } = parse((await dryRunImport(flags)).stdout);
    expect(items[0].spec.external).toEqual({ endpoints: ["https://a:1"], ...fields });
  });
});

const firstObjectName = (resource) => objects.list(resource)[0].metadata.name;
const deleteAction = (resource) => () => objects.delete(resource, firstObjectName(resource));
const patchSpecAction = (spec) => () => objects.patch("clusters", "x", { spec });
const restartAction = (time) => () => {
  const annotations = { "kubectl.kubernetes.io/restartedAt": time };
  objects.patch("statefulSets", "x", { spec: { template: { metadata: { annotations } } } });
};
const cancelRenewal = () =>
  objects.patch("claims", "data-x-0", { metadata: { annotations: { "kvorum.io/renew": null } } });
const recreateAction = (resource, object) => () => {
  objects.delete(resource, object.metadata.name);
  objects.create(resource, object);
};

describe("a command stops waiting when its change is withdrawn or replaced", () => {
  test.each([
    ["renew x", "the renewal of data-x-0 was canceled", cancelRenewal],
    ["renew x", "x is hibernated", patchSpecAction({ replicas: 0 })],
    ["renew x", "EtcdCluster x was deleted", recreateAction("clusters", etcdCluster({}))],
    ["restart x", "the restart was undone", restartAction(null)],
    ["restart x", "replaced by a later one", restartAction("2030-01-01T00:00:00Z")],
    ["restart x", "x is paused", patchSpecAction({ paused: true })],
    ["recover x", "spec.recovery was removed", patchSpecAction({ recovery: null })],
    ["recover x", "replaced by another recovery", patchSpecAction({ recovery: { attempt: 2 } })],
    ["backup x --name b", "EtcdBackup b was deleted", recreateAction("backups", etcdBackup({}, "b"))],
    ["restore x", "was deleted", deleteAction("restores")],
    ["import y --endpoints a:1", "was deleted", deleteAction("restores")],
  ])("%s fails with the message: %s", async (commandLine, message, withdraw) => {
    const labels = { ...memberSelector("x"), "kvorum.io/cluster-uid": objects.get("clusters", "x").metadata.uid };
    objects.create("claims", { kind: "PersistentVolumeClaim", metadata: { name: "data-x-0", labels } });
    objects.create("pods", { kind: "Pod", metadata: { name: "x-0", labels } });
    objects.create("statefulSets", { kind: "StatefulSet", metadata: { name: "x" }, spec: { template: {} } });
    const conditions = [{ type: "RecoveryPossible", status: "True", message: "set spec.recovery" }];
    const members = [{ name: "x-0", survivor: { rank: 1, message: "x-0 has revision 9, term 2" } }];
    objects.setStatus("clusters", "x", { quorumLostAt: "2026-01-01T00:00:00Z", conditions, members });
    // The first read after the command's writes finds the change withdrawn.
    let isWithdrawn = false;
    kube.fail(({ verb }) => {
      if (isWithdrawn || writes().length === 0 || !["get", "list"].includes(verb)) return;
      isWithdrawn = true;
      withdraw();
    });
    expect(await run(`${commandLine} -y --timeout 1ms`)).toMatchObject({
      code: 1,
      stderr: expect.stringContaining(message),
    });
  });
});

function stallExpansion(message) {
  const conditions = [{ type: "Ready", status: "False", reason: "ExpansionStalled", message }];
  objects.create("statefulSets", { kind: "StatefulSet", metadata: { name: "x" }, spec: { template: {} } });
  objects.setStatus("clusters", "x", { conditions });
}

describe("a command on a cluster whose expansion has stalled", () => {
  test("restart succeeds once all members have restarted", async () => {
    stallExpansion("the volume expansion has stalled");
    const stdout = expect.stringContaining("all members of x have restarted");
    expect(await run("restart x --timeout 1ms")).toMatchObject({ code: 0, stdout });
  });

  test.each([
    ["fails if a pending quota increase delays all restarts", "4Gi", "error: ExpansionStalled: the quota"],
    ["keeps waiting if the pods already have the quota", "1Gi", "error: timed out"],
  ])("restart %s", async (_title, quotaBackendBytes, message) => {
    stallExpansion("the quota of 4Gi waits for that");
    objects.patch("clusters", "x", { spec: { server: { quotaBackendBytes } } });
    objects.setStatus("clusters", "x", { observedGeneration: objects.get("clusters", "x").metadata.generation });
    const spec = { containers: [{ command: [`--quota-backend-bytes=${2 ** 30}`] }] };
    objects.create("pods", { kind: "Pod", metadata: { name: "x-0", labels: memberSelector("x") }, spec });
    const stderr = expect.stringContaining(message);
    expect(await run("restart x --timeout 1ms")).toMatchObject({ code: 1, stderr });
  });
});
