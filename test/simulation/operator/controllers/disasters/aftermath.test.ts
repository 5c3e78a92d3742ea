import { afterEach, beforeEach, expect, test } from "vitest";
import { ANNOTATIONS } from "#/operator/types/names.ts";
import { isClusterHealthy } from "../scenarios.ts";
import { rolesOf } from "../two-sites.ts";
import { DisasterCourse } from "./disaster-course.ts";

const [BEFORE_JOIN, AFTER_JOIN] = [0, 1];
let course;
let moves;
beforeEach(async () => {
  course = await DisasterCourse.start();
  ({ moves } = course);
});
afterEach(() => course.simulation.stop());

/** Plays moves that must be possible, and checks the rules of the exploration throughout. */
async function play(...script) {
  for (const [move, ...args] of script) expect(await course.play(move, args), `${move} is possible`).toBe(true);
}
const reasonOf = (name, type) => moves.condition(name, type)?.reason;
const claimUids = (name) => moves.claims(name).map(({ metadata }) => metadata.uid);
const FAIL_OVER = [["toggleLink"], ["followAdvice", "y"]];

test.each([
  ["before", BEFORE_JOIN],
  ["after", AFTER_JOIN],
])("a primary returns from volumes of %s the standby joined, and the advice keeps every write", async (_when, age) => {
  const [claims, { history }] = [claimUids("y"), moves.primaryOf("x")];
  await play(["restoreVolumes", "x", age], ["followAdvice", "x"], ["write", "x"], ["write", "x"]);
  expect(claimUids("y")).toEqual(claims);
  for (const name of ["x", "y"]) {
    expect(moves.condition(name, "StandbyInSync")).toMatchObject({ status: "False", reason: "PartnerDiverged" });
    expect(moves.condition(name, "StandbyInSync").message).toContain("stop x and fail over to y");
  }
  await play(["recover", "y", false]);
  await play(["toggleFence", "x"]);
  expect([moves.primaryOf("y"), reasonOf("x", "Ready")]).toEqual([undefined, "Fenced"]);
  await play(["followAdvice", "y"]);
  expect(moves.primaryOf("y").history).toEqual(history);
  await play(["toggleFence", "x"]);
  expect(reasonOf("x", "Ready")).toBe("PartnerIsPrimary");
  await play(["followAdvice", "x"]);
  expect([rolesOf(course.simulation), reasonOf("x", "StandbyInSync")]).toEqual(["Standby,Primary", "InSync"]);
});

test("a standby that has both histories fails over to the one that the primary lacks", async () => {
  const { history } = moves.primaryOf("x");
  await play(["silencePod", "y", 1], ["loseDisk", "y", 0], ["restoreVolumes", "x", AFTER_JOIN], ["followAdvice", "x"]);
  await play(["write", "x"], ["write", "x"], ["endSilence"], ["toggleFence", "x"], ["followAdvice", "y"]);
  expect(moves.primaryOf("y").history).toEqual(history);
});

test("a standby keeps the volume of a silent pod that the primary has never heard of", async () => {
  await play(["restoreVolumes", "x", BEFORE_JOIN], ["deleteSite", "y"], ["followAdvice", "x"], ["applyManifest", "y"]);
  const [, kept] = claimUids("y");
  course.simulation.members.hiddenFromOperator.add("y-1");
  await play(["adopt", "y"], ["silencePod", "y", 1], ["loseDisk", "y", 0], ["silencePod", "y", 1]);
  expect(claimUids("y")).toContain(kept);
});

test("a standby keeps its volumes if the returned primary has removed its members before they could compare", async () => {
  const claims = claimUids("y");
  await play(["toggleLink"], ["restoreVolumes", "x", AFTER_JOIN], ["followAdvice", "x"]);
  const raft = moves.primaryOf("x");
  for (const { id } of raft.members.filter(({ isStandby }) => isStandby)) raft.remove(id);
  course.simulation.eventsPerReconcile = 0;
  await course.play("toggleLink", [], 8);
  expect(moves.condition("y", "Ready").message).toContain("accepts its removal");
  course.simulation.eventsPerReconcile = 4;
  await play(["write", "x"]);
  expect([claimUids("y"), reasonOf("y", "Ready")]).toEqual([claims, "PartnerDiverged"]);
});

test("an old primary that is applied again after a failover refuses to adopt its volumes", async () => {
  await play(["deleteSite", "x"], ["followAdvice", "y"], ["applyManifest", "x"]);
  expect(moves.condition("x", "Ready").message).toContain("kubectl kvorum rejoin x");
  await play(["adopt", "x"]);
  expect([reasonOf("x", "Ready"), moves.primaryOf("x")]).toEqual(["PartnerIsPrimary", undefined]);
});

test("volumes from before a switchover are not adopted beside the new primary, but a standby's are", async () => {
  await play(["deleteSite", "y"], ["applyManifest", "y"], ["adopt", "y"]);
  expect(isClusterHealthy(course.simulation, "y")).toBe(true);
  await play(["switchOver", "y"], ["restoreVolumes", "x", AFTER_JOIN], ["adopt", "x"]);
  expect([reasonOf("x", "Ready"), moves.primaryOf("x")]).toEqual(["PartnerIsPrimary", undefined]);
});

test("a primary's volumes are not adopted beside a partner that has returned from before the switchover", async () => {
  await play(["switchOver", "y"], ["write", "y"], ["deleteSite", "y"], ["restoreVolumes", "x", AFTER_JOIN]);
  await play(["followAdvice", "x"], ["applyManifest", "y"], ["adopt", "y"]);
  expect([reasonOf("y", "Ready"), moves.primaryOf("y")]).toEqual(["PartnerIsPrimary", undefined]);
});

test("the new primary resumes beside an old one that has no quorum", async () => {
  await play(["loseDisk", "x", 0], ["followAdvice", "y"], ["toggleFence", "y"], ["toggleFence", "y"]);
  expect(isClusterHealthy(course.simulation, "y")).toBe(true);
});

test("a primary without a quorum is stopped, and does not restore, after its standby has failed over", async () => {
  await play(["loseDisk", "x", 0], ["followAdvice", "y"]);
  expect(reasonOf("x", "RecoveryPossible")).toBe("PartnerIsPrimary");
  expect(course.simulation.objects.get("statefulSets", "x").spec.replicas).toBe(0);
  await play(["restoreInPlace", "x"], ["toggleLink"]);
  expect([reasonOf("x", "Ready"), moves.primaryOf("x")]).toEqual(["RestoreBlocked", undefined]);
});

test("the old primary stops once the link returns after a failover, and can then be fenced and rejoin", async () => {
  const claims = claimUids("x");
  await play(...FAIL_OVER, ["toggleLink"]);
  expect([moves.primaryOf("x"), reasonOf("x", "Available"), claimUids("x")]).toEqual([undefined, "Fenced", claims]);
  expect([reasonOf("x", "Ready"), reasonOf("y", "Available")]).toEqual(["PartnerIsPrimary", "ClusterAvailable"]);
  expect(["x", "y"].map((name) => reasonOf(name, "StandbyInSync"))).not.toContain("TwoPrimaries");
  await play(["toggleLink"], ["toggleLink"], ["toggleFence", "x"]);
  expect([moves.primaryOf("x"), moves.condition("x", "Paused").status]).toEqual([undefined, "True"]);
  await play(["loseSite", "x"], ["applyManifest", "x"]);
  expect([rolesOf(course.simulation), reasonOf("x", "StandbyInSync")]).toEqual(["Standby,Primary", "InSync"]);
});

test("both sites report two primaries if the old one ignores its successor", async () => {
  await play(...FAIL_OVER);
  await play(["ignoreSuccessor", "x", moves.cluster("y").status.clusterID], ["toggleLink"]);
  expect(["x", "y"].map((name) => reasonOf(name, "StandbyInSync"))).toEqual(["TwoPrimaries", "TwoPrimaries"]);
});

test("of two sites that take each other for their successor, one stops", async () => {
  await play(["switchOver", "y"], ["toggleLink"], ["restoreVolumes", "x", AFTER_JOIN], ["adopt", "x"]);
  await play(["restoreInPlace", "x"], ["toggleLink"]);
  expect(["x", "y"].map((name) => successorsOf(name)[0])).not.toContain(undefined);
  expect(["x", "y"].filter((name) => moves.primaryOf(name))).toHaveLength(1);
});

test("a failover whose pods have stopped is canceled once the primary is back, and does not resume at the next cut", async () => {
  await play(["toggleLink"]);
  await course.play("recover", ["y", false], 0);
  while (!course.simulation.members.calls.includes("promote")) await course.simulation.runRound();
  await play(["toggleLink"]);
  await play(["toggleLink"], ["toggleLink"]);
  expect([rolesOf(course.simulation), reasonOf("y", "StandbyInSync")]).toEqual(["Primary,Standby", "InSync"]);
});

const successorsOf = (name) => moves.claims(name).map(({ metadata }) => metadata.annotations["kvorum.io/successor"]);
const FENCE_AND_FAIL_OVER = [
  ["toggleFence", "x"],
  ["followAdvice", "y"],
];

test.each([
  ["the end of its pause", [["toggleFence", "x"]]],
  [
    "an adoption",
    [
      ["deleteSite", "x"],
      ["applyManifest", "x"],
      ["adopt", "x"],
    ],
  ],
])(
  "a replaced site still refuses %s while its successor is out of sight, until a person names it",
  async (_, request) => {
    await play(...FENCE_AND_FAIL_OVER, ...request, ["stopPods", "y"]);
    const { clusterID } = moves.cluster("y").status;
    await course.simulation.upgrade(course.simulation.platform.image);
    await play(["ignoreSuccessor", "x", "abc"]);
    expect([moves.primaryOf("x"), successorsOf("x")]).toEqual([undefined, [clusterID, clusterID]]);
    expect(moves.condition("x", "Ready").message).toContain(`set spec.ignoreSuccessor to "${clusterID}"`);
    const { highestRevision } = moves.cluster("y").status;
    await play(["ignoreSuccessor", "x", clusterID]);
    // The successor may have been restored many times since.
    expect(moves.primaryOf("x").revisionOffset).toBeGreaterThan(highestRevision + 100e9);
    expect([isClusterHealthy(course.simulation), successorsOf("x")]).toEqual([true, [undefined, undefined]]);
  },
);

test("the new primary restarts after it has seen the old one serve, and the old one does not", async () => {
  await play(...FAIL_OVER, ["toggleLink"], ["stopPods", "y"], ["startPods", "y"]);
  expect([moves.primaryOf("x"), isClusterHealthy(course.simulation, "y")]).toEqual([undefined, true]);
});

test("a new primary is replaced in turn by a failover of the standby that it has not taken in", async () => {
  await play(["switchOver", "y"], ["restoreVolumes", "y", 0], ["adopt", "y"], ["recover", "y", false]);
  await play(["deleteSite", "y"], ["recover", "x", false], ["applyManifest", "y"], ["adopt", "y"], ["toggleLink"]);
  expect([moves.primaryOf("y"), successorsOf("y")[0]]).toEqual([undefined, moves.primaryOf("x").clusterId]);
});

test("volumes from before the pair are not adopted once the new primary is out of sight", async () => {
  await play(["switchOver", "y"], ["restoreVolumes", "x", BEFORE_JOIN], ["adopt", "x"], ["toggleLink"]);
  expect([reasonOf("x", "Ready"), moves.primaryOf("x")]).toEqual(["PartnerIsPrimary", undefined]);
});

test("a stopped primary does not take itself for the standby of a partner from before the switchover", async () => {
  await play(["switchOver", "y"], ["toggleFence", "y"], ["restoreVolumes", "x", AFTER_JOIN], ["adopt", "x"]);
  await play(["toggleFence", "y"]);
  expect([rolesOf(course.simulation), moves.primaryOf("y")]).toEqual(["Primary,Primary", undefined]);
});

test("a second primary with the same cluster ID counts as no standby", async () => {
  await play(["switchOver", "y"], ["toggleLink"], ["restoreVolumes", "x", BEFORE_JOIN], ["adopt", "x"], ["write", "y"]);
  const { lastSyncTime } = moves.cluster("y").status.partner;
  await play(["toggleLink"]);
  expect(reasonOf("y", "StandbyInSync")).toBe("TwoPrimaries");
  expect(moves.cluster("y").status.partner.lastSyncTime).toBe(lastSyncTime);
});

test("a failover keeps a volume that the adoption has not reached, and the cluster grows beside it", async () => {
  await play(["loseSite", "x"], ["deleteSite", "y"], ["silencePod", "y", 1], ["applyManifest", "y"], ["adopt", "y"]);
  const [, unadopted] = claimUids("y");
  await play(["silencePod", "y", 1], ["followAdvice", "y"], ["endSilence"]);
  expect([moves.primaryOf("y").voters.length, claimUids("y")[1]]).toEqual([2, unadopted]);
});

test("the old primary finds a successor whose only responding member is new to it", async () => {
  await play(["silencePod", "y", 1], ...FAIL_OVER, ["silencePod", "y", 0], ["toggleLink"]);
  expect(reasonOf("x", "Available")).toBe("Fenced");
});

test("neither a switchover nor a rejoin leaves a site marked as replaced", async () => {
  await play(...FENCE_AND_FAIL_OVER, ["toggleFence", "x"], ["followAdvice", "x"], ["switchOver", "x"]);
  expect([rolesOf(course.simulation), ...successorsOf("x"), ...successorsOf("y")].join("")).toBe("Primary,Standby");
});

test("an old primary that is kept is no longer replaced once the other site follows it", async () => {
  await play(...FAIL_OVER, ["restoreInPlace", "x"], ["toggleLink"]);
  expect(reasonOf("x", "Degraded")).toBe("PartnerIsPrimary");
  await play(["loseSite", "y"], ["applyManifest", "y"]);
  expect([rolesOf(course.simulation), ...successorsOf("x")].join("")).toBe("Primary,Standby");
});

const RETURN_WITHOUT_ROLE = [
  ["toggleLink"],
  ["restoreVolumes", "x", BEFORE_JOIN],
  ["followAdvice", "y"],
  ["adopt", "x"],
];

test("a running site on volumes from before the pair recognizes its successor by the revision", async () => {
  await play(...RETURN_WITHOUT_ROLE, ["toggleLink"]);
  const { clusterID } = moves.cluster("y").status;
  expect(successorsOf("x")).toEqual([clusterID, clusterID]);
});

test.each([
  ["an in-place restore", [], "restoreInPlace"],
  ["a recovery", [["loseDisk", "x", 0]], "recover"],
])("a site that sees its successor during %s stays stopped when the link fails again", async (_, prelude, request) => {
  await play(...RETURN_WITHOUT_ROLE, ...prelude);
  const isRestored = () => moves.claims("x").some(({ metadata }) => metadata.annotations?.[ANNOTATIONS.restoredFor]);
  await course.play(request, ["x", true], undefined, isRestored);
  expect(isRestored()).toBe(true);
  await play(["toggleLink"], ["toggleLink"]);
  expect(moves.primaryOf("x")).toBeUndefined();
  expect(moves.condition("x", "Ready").message).toContain("spec.ignoreSuccessor");
});
