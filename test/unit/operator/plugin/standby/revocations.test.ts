import { expect, test } from "vitest";
import { etcdUser } from "#/test/support/operator/operator-objects.ts";
import { condition, run, SERVING, useTwoContexts } from "./two-contexts.ts";

const { east, west } = useTwoContexts();
const quorumLostAt = "2026-01-01T00:00:00Z";
const FAILOVER = "failover west --partner-context east -y --no-wait";
const permissions = [{ access: "Read", prefix: "/app/" }];

function addUser({ name: site, objects }, name, { password, status, ...spec } = {}) {
  const login = password && { login: "Password" };
  const user = objects.create("users", etcdUser({ clusterRef: { name: site }, permissions, ...login, ...spec }, name));
  if (status) objects.setStatus("users", name, status);
  const ownerReferences = [{ apiVersion: user.apiVersion, kind: "EtcdUser", name, uid: user.metadata.uid }];
  if (password) objects.create("secrets", { metadata: { name, ownerReferences }, data: { password: btoa(password) } });
}

/** During the cut, east has deleted `gone`, changed the password of `app`, and turned authentication on. */
function revokeInEast() {
  const members = [{ name: "west-0", phase: "Running", healthy: false, survivor: { rank: 1, message: "has 9" } }];
  const conditions = [condition("RecoveryPossible", "True", "SurvivorFound")];
  west.create("Standby", { clusterID: "c1", quorumLostAt, members, conditions });
  const auth = { enabled: true };
  east.create("Primary", {
    clusterID: "c1",
    auth,
    deletedUsers: ["gone", "app"],
    conditions: [condition("Paused", "True", "Paused")],
  });
  addUser(west, "gone");
  addUser(west, "app", { password: "old" });
  addUser(east, "app", { password: "new" });
}

function recorded() {
  const { data } = west.objects.find("secrets", "west.revocations") ?? {};
  return data && JSON.parse(atob(data["revocations.json"]));
}

const forbid = (site, resource, verb) =>
  site.kube.fail((call) =>
    call.resource.endsWith(resource) && call.verb === verb ? { kind: "status", code: 403 } : undefined,
  );

test("failover names the revocations, and records them before its request", async () => {
  revokeInEast();
  const { code, stderr } = await run(FAILOVER);
  expect(stderr).toContain("  deleted in east: gone\n  another password in east: app\n  authentication is on in east");
  expect([code, west.writes.map(({ verb }) => verb)]).toEqual([0, ["create", "patch", "patch"]]);
  expect(atob(west.objects.get("secrets", "app").data.password)).toBe("new");
  const app = { name: "app", password: "new", access: { etcdUser: "app", permissions, roles: [] } };
  expect(recorded()).toEqual({ quorumLostAt, isAuthEnabled: true, users: [app], deleted: ["gone"] });
});

test("failover reads a Secret of the standby once, unless it has to change it", async () => {
  revokeInEast();
  for (const site of [east, west]) addUser(site, "same", { password: "same" });
  expect((await run(FAILOVER)).code).toBe(0);
  const reads = west.kube.calls.filter(({ verb, resource }) => verb === "get" && resource.endsWith("secrets"));
  expect(["same", "app"].map((secret) => reads.filter(({ name }) => name === secret).length)).toEqual([1, 2]);
});

test("failover continues if it may not change a Secret, and names that", async () => {
  revokeInEast();
  forbid(west, "secrets", "patch");
  const { code, stderr } = await run(FAILOVER);
  expect([code, stderr]).toEqual([0, expect.stringMatching(/the Secret app may be outdated.*copy its password/)]);
});

test("a deletion that waits for a quorum counts, and so does one just before the fence", async () => {
  revokeInEast();
  east.objects.patch("users", "app", { metadata: { finalizers: ["kvorum.io/user"] } });
  east.after("patch", () => east.objects.delete("users", "app"));
  await run(FAILOVER);
  expect(recorded()).toMatchObject({ users: [], deleted: ["gone", "app"] });
});

test.each([
  ["stays with --yes", " -y", [], [], "These users stay, unless --revoke names them: uncopied"],
  ["goes with --revoke", " -y --revoke uncopied", [], ["uncopied"], "no recorded deletion in east: uncopied"],
  ["stays without an answer", "", ["y\n"], [], "Has east deleted the user uncopied?"],
  ["goes with the answer yes", "", ["y\ny\n"], ["uncopied"], "Has east deleted the user uncopied?"],
])("a user that east has no record of %s", async (_, flags, answers, revoked, text) => {
  revokeInEast();
  addUser(west, "uncopied");
  const { stderr } = await run(FAILOVER.replace(" -y", flags), answers);
  expect([recorded().deleted, stderr]).toEqual([["gone", ...revoked], expect.stringContaining(text)]);
});

test("--revoke with another user's name fences nothing", async () => {
  revokeInEast();
  const { code, stderr } = await run(`${FAILOVER} --revoke app`);
  expect([code, east.writes, stderr]).toEqual([1, [], expect.stringContaining("in doubt: none")]);
});

test("what the old primary did not apply sets no limit", async () => {
  revokeInEast();
  const fromStandby = { clusterUID: "u", generation: 1, password: "digest" };
  addUser(east, "stale", { password: "older", status: { fromStandby } });
  const drifted = { ...condition("Ready", "False", "Drifted"), observedGeneration: 1 };
  addUser(east, "drifted", { status: { conditions: [drifted] } });
  addUser(east, "twin", { name: "app", status: { conditions: [condition("Ready", "False", "NameTaken")] } });
  await run(FAILOVER);
  expect(recorded().users.slice(1)).toEqual([{ name: "drifted" }, { name: "stale" }]);
});

test.each([
  ["its EtcdUsers may not be listed", () => forbid(east, "etcdusers", "list")],
  ["its passwords may not be read", () => forbid(east, "secrets", "get")],
])("failover says that it revokes nothing, and continues, if %s", async (_title, prepare) => {
  revokeInEast();
  prepare();
  const { code, stderr } = await run(FAILOVER);
  expect([code, recorded(), stderr]).toEqual([0, undefined, expect.stringContaining("will still work, because")]);
});

test("the EtcdUsers of a cluster that is being deleted count for nothing", async () => {
  revokeInEast();
  east.objects.patch("clusters", "east", { metadata: { finalizers: ["kvorum.io/cluster"] } });
  east.objects.delete("clusters", "east");
  expect((await run(`${FAILOVER} --dry-run`)).stderr).toContain("will still work, because east is being deleted");
});

test.each([
  [{ insteadOf: "west-1,west-2" }, " --instead-of west-1", "pass --instead-of west-1,west-2"],
  [{ needsStore: true }, "", "pass --store"],
])("failover does not fence east for a request that needs %j", async (needs, flags, remedy) => {
  revokeInEast();
  const [row] = west.cluster.status.members;
  west.report({ members: [{ ...row, survivor: { ...row.survivor, ...needs } }] });
  const { code, stderr } = await run(FAILOVER + flags);
  expect([code, east.writes, west.writes, stderr]).toEqual([1, [], [], expect.stringContaining(remedy)]);
});

test("failover makes no request if it cannot record the revocations", async () => {
  revokeInEast();
  forbid(west, "secrets", "create");
  const { code, stderr } = await run(FAILOVER);
  expect([code, west.cluster.spec.recovery, stderr]).toEqual([1, undefined, expect.stringContaining("--keep-logins")]);
});

test("--keep-logins removes the record of an earlier attempt", async () => {
  revokeInEast();
  await run(FAILOVER);
  expect([(await run(`${FAILOVER} --keep-logins`)).code, recorded()]).toEqual([0, undefined]);
});

test("a later fence names the differences, and changes no login", async () => {
  revokeInEast();
  const failedOver = { clusterID: "c1", lastFailover: { formerClusterID: "c1" }, partner: { role: "Primary" } };
  west.report({ ...failedOver, quorumLostAt: null, conditions: SERVING });
  const { stderr } = await run(FAILOVER);
  expect(stderr).toContain("If east has revoked these, do so in west too:\n  deleted in east: gone");
  expect(west.writes.filter(({ resource }) => !resource.endsWith("etcdclusters"))).toEqual([]);
});
