import { readdirSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { expect, test } from "vitest";
import { parse } from "yaml";
import { condition, run, SERVING, useTwoContexts } from "./two-contexts.ts";

const { east, west } = useTwoContexts();
const REJOIN = "rejoin east --context east --partner-context west --timeout 1ms";
const IN_SYNC = [...SERVING, condition("StandbyInSync", "True", "InSync")];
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
}

const join = () => east.report({ partner: { ...east.partner, role: "Standby" }, conditions: IN_SYNC });
const KEPT = { "kvorum.io/kept-copy": "true" };
const standby = { partner: { role: "Standby" } };

test("rejoin deletes the old site's volumes, and creates it again without its fence and its requests", async () => {
  failOver({ replicas: 5, bootstrap: { adopt: "u" }, recovery: { member: "east-0", quorumLostAt: "" } });
  const { uid } = east.cluster.metadata;
  east.after("create", join);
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
  ["the failover was canceled", "its role is Standby", () => west.report(standby)],
  ["the partner is not available", "is not the serving", () => west.report({ conditions: [] })],
  ["the partner's status outlives its pods", "stale", () => west.objects.delete("pods", "west-0")],
  ["the partner has no leader", "is the leader", () => west.report({ leader: "" })],
  ["the partner is being rebuilt", "rebuilt", () => west.report({ restoring: { restoreUID: "u" } })],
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
])("%s loses its volumes only with --discard-writes", async (_title, change) => {
  failOver();
  change();
  expect([(await run(`${REJOIN} --yes`)).stderr, east.writes]).toEqual([expect.stringContaining("only copy"), []]);
  expect([(await run(`${REJOIN} --yes --discard-writes --no-wait`)).code, claims().length]).toEqual([0, 2]);
});

test("an EtcdCluster that was applied again beside retained PVCs rejoins with --discard-writes, although its pods wait", async () => {
  failOver();
  east.report({ clusterID: null, highestRevision: null, partner: null });
  east.startPod();
  expect([(await run(`${REJOIN} --yes`)).stderr, east.writes]).toEqual([expect.stringContaining("only copy"), []]);
  expect([(await run(`${REJOIN} --yes --discard-writes --no-wait`)).code, claims().length]).toEqual([0, 2]);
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

test("a site that was in a switchover rejoins without --discard-writes, and hears how many writes it loses", async () => {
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
  ["c2", 0],
  ["another", 1],
])("beside an adopted primary, rejoin of a site whose successor is %s exits with %i", async (successor, code) => {
  failOver();
  west.report({ life: null });
  east.objects.patch("claims", "data-east-0", { metadata: { annotations: { "kvorum.io/successor": successor } } });
  expect((await run(`${REJOIN} --dry-run`)).code).toBe(code);
});
