import { describe, expect, onTestFinished, test, vi } from "vitest";
import { BUCKET, etcdBackupStore } from "#/test/support/operator/operator-objects.ts";
import { condition, run, SERVING, useTwoContexts } from "./two-contexts.ts";

const { east, west } = useTwoContexts();
const quorumLostAt = "2026-01-01T00:00:00Z";
const FAILOVER = "failover west --partner-context east --timeout 1ms";
const CUT_OFF = [
  condition("RecoveryPossible", "True", "SurvivorFound"),
  condition("StandbyInSync", "False", "PartnerUnreachable"),
];
const BESIDE_PRIMARY = [condition("RecoveryPossible", "False", "PartnerIsPrimary")];
const LATER = 'fence it with "kubectl kvorum failover west -n ns --partner-context';

/** West has lost east, whose operator has no step in progress. West-1 is down. */
function loseEast(conditions = CUT_OFF, eastId = "c1") {
  const members = [
    { name: "west-0", phase: "Running", healthy: false, survivor: { rank: 1, message: "west-0 has revision 9" } },
    { name: "west-1", phase: "Unreachable", healthy: false, revision: 12, message: "west-1 does not respond" },
  ];
  west.create("Standby", { clusterID: "c1", quorumLostAt, members, conditions });
  east.create("Primary", { clusterID: eastId, conditions: [condition("Paused", "True", "Paused")] });
  east.objects.create("statefulSets", { kind: "StatefulSet", metadata: { name: "east" }, spec: { replicas: 3 } });
  const metadata = { name: "data-east-0", labels: { "kvorum.io/cluster": "east" } };
  east.objects.create("claims", { kind: "PersistentVolumeClaim", metadata });
}

function promote(conditions = SERVING) {
  west.startPod();
  const members = [{ name: "west-0", phase: "Running", healthy: true }];
  const failedOver = { clusterID: "c2", lastFailover: { formerClusterID: "c1" }, partner: { role: "Primary" } };
  west.report({ ...failedOver, quorumLostAt: null, members, conditions });
}

const isFenced = () => east.cluster.spec.paused && east.objects.get("statefulSets", "east").spec.replicas === 0;
const successor = () => east.objects.get("claims", "data-east-0").metadata.annotations?.["kvorum.io/successor"];

const isReportedUnfenced = async () => (await run("status west")).stdout.includes("OldPrimaryNotFenced");

test("failover shows the members, the loss and the users, and changes nothing without a confirmation", async () => {
  loseEast();
  const { code, stderr } = await run(FAILOVER, ["n\n"]);
  expect(stderr).toMatch(
    /has revision 9[^]*last seen with revision 12[^]*cannot compare west-1[^]*may be lost[^]*EtcdUser[^]*Continue\?/,
  );
  expect([code, (await run(`${FAILOVER} --dry-run`)).code, east.writes, west.writes]).toEqual([1, 0, [], []]);
});

test("failover fences the old site before it makes its request, and then marks that site as replaced", async () => {
  loseEast();
  let wasFenced;
  west.after("patch", () => {
    wasFenced = isFenced();
    promote();
  });
  const { code, stderr } = await run(FAILOVER, ["y\n"]);
  expect([code, wasFenced, west.cluster.spec.recovery.member, successor()]).toEqual([0, true, "west-0", "c2"]);
  expect(stderr).toContain("kubectl kvorum rejoin east -n ns --context east");
});

test("failover says that a primary which is only cut off still serves, and how far it is ahead", async () => {
  loseEast();
  east.report({ highestRevision: 54, conditions: SERVING });
  expect((await run(FAILOVER, ["n\n"])).stderr).toMatch(/at least revision 54[^]*still serves[^]*Continue\?/);
});

test("failover promises to keep no volume that a restore replaces", async () => {
  loseEast();
  west.objects.create("stores", etcdBackupStore(BUCKET));
  expect((await run(`${FAILOVER} --store s`, ["n\n"])).stderr).toContain(
    "backs their volumes up to s, and then replaces",
  );
});

test.each([0, 1])("a fence whose write number %i is refused is not reported as a fence", async (number) => {
  loseEast();
  east.kube.fail(({ verb }) =>
    verb === "patch" && east.writes.length > number ? { kind: "status", code: 403 } : undefined,
  );
  const { code, stderr } = await run(`${FAILOVER} --yes`);
  expect([code, west.writes, stderr.match(/east is .*?fenced/g)]).toEqual([1, [], ["east is not fenced"]]);
});

test("failover marks the old site although the new primary has not reached its size", async () => {
  loseEast();
  west.after("patch", () => promote([condition("Ready", "False", "ScalingUp")]));
  const { code, stderr } = await run(`${FAILOVER} --yes`);
  expect([code, stderr, successor()]).toEqual([1, expect.stringContaining("timed out"), "c2"]);
});

/** Moves the clock once the fence has made this many writes, and ends the cause of its wait at the next poll. */
function delayFence(writes, delayMs, end) {
  const now = performance.now.bind(performance);
  let [reads, shiftMs] = [0, 0];
  vi.spyOn(performance, "now").mockImplementation(() => now() + shiftMs);
  onTestFinished(() => vi.restoreAllMocks());
  east.kube.fail(({ verb }) => {
    if (verb === "patch" || east.writes.length !== writes) return;
    if (++reads === 1) shiftMs = delayMs;
    else if (reads === 2) end();
  });
  west.after("patch", promote);
}

test.each([
  [5000, true],
  [15_000, false],
])("after %i ms, the fence still waits for the old site's operator: %s", async (delayMs, isWaiting) => {
  loseEast();
  east.report({ conditions: [] });
  let hasWaited = false;
  delayFence(1, delayMs, () => {
    hasWaited = true;
    east.report({ conditions: [condition("Paused", "True", "Paused")] });
  });
  expect([(await run(`${FAILOVER} --yes`)).code, isFenced(), hasWaited]).toEqual([0, true, isWaiting]);
});

test.each([
  [50_000, () => east.objects.delete("pods", "east-0"), "east is fenced"],
  [60_000, () => undefined, "warning: east-0 did not stop"],
])("the fence reports a pod that has not stopped after %i ms", async (delayMs, end, text) => {
  loseEast();
  east.startPod();
  delayFence(2, delayMs, end);
  expect(await run(`${FAILOVER} --yes`)).toMatchObject({ code: 0, stderr: expect.stringContaining(text) });
  expect(await isReportedUnfenced()).toBe(text.startsWith("warning"));
});

describe("failover fences nothing, says why, and prints the command for later", () => {
  test.each([
    ["without the context", "failover west", "c1", () => undefined, "--partner-context is not set"],
    ["if that Kubernetes is down", FAILOVER, "c1", () => east.kube.down(), "cannot fence east"],
    ["if the context has another pair's site", FAILOVER, "staging", () => undefined, "is staging, and not c1"],
    ["if the site is gone", FAILOVER, "c1", () => east.objects.delete("clusters", "east"), "has no EtcdCluster"],
  ])("%s", async (_, command, eastId, change, text) => {
    loseEast(CUT_OFF, eastId);
    await change();
    west.after("patch", promote);
    const { code, stderr } = await run(`${command} --yes`);
    expect([code, east.writes, stderr.includes(text), stderr.includes(LATER)]).toEqual([0, [], true, true]);
  });
});

test.each([
  ["fences the old site", SERVING, "c1", 0],
  ["leaves it alone while the new primary does not serve", [], "c1", 1],
  ["leaves a site alone that has another cluster ID", SERVING, "c2", 1],
])("after a failover, the same command %s", async (_, conditions, eastId, code) => {
  loseEast(CUT_OFF, eastId);
  promote(conditions);
  expect([(await run(`${FAILOVER} --yes`)).code, isFenced() === true]).toEqual([code, code === 0]);
  expect([west.cluster.spec.recovery, await isReportedUnfenced()]).toEqual([undefined, code !== 0]);
});

test.each([
  [
    "both sites are healthy",
    FAILOVER,
    [condition("StandbyInSync", "True", "InSync")],
    "kubectl kvorum switchover west",
  ],
  ["a primary serves that it cannot fence", "failover west", BESIDE_PRIMARY, "must be fenced first"],
  ["the context is mistyped", "failover west --partner-context nope", CUT_OFF, 'no context "nope"'],
  ["the member is down", `${FAILOVER} --member west-1`, BESIDE_PRIMARY, "west-1 is not running"],
])("failover changes nothing if %s", async (_, command, conditions, text) => {
  loseEast(conditions);
  const { code, stderr } = await run(`${command} --yes`);
  expect([code, stderr, east.writes, west.writes]).toEqual([1, expect.stringContaining(text), [], []]);
});

test.each([
  ["says how to lift it", () => west.report({ conditions: [condition("Ready", "False", "RecoveryBlocked")] }), true],
  ["keeps it if the standby was promoted", () => promote([condition("Available", "False", "NoSpace")]), false],
])("a failover that fails after the fence %s", async (_, outcome, isLifted) => {
  loseEast();
  west.after("patch", outcome);
  const { code, stderr } = await run(`${FAILOVER} --yes`);
  const lift = "kubectl patch etcdcluster east --context east -n ns --type=merge --patch 'spec: { paused: false }'";
  expect([code, stderr.includes(lift)]).toEqual([1, isLifted]);
});

test("failover waits until the operator has noticed the loss, and fences nothing if it never does", async () => {
  loseEast([condition("RecoveryPossible", "False", "QuorumHealthy")]);
  const { stderr } = await run(`${FAILOVER} --yes`);
  expect([stderr, east.writes]).toEqual([
    expect.stringContaining("cannot fail over: the message of QuorumHealthy"),
    [],
  ]);
});
