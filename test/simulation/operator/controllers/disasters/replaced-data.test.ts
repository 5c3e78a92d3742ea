import { afterEach, expect, test, vi } from "vitest";
import { findCondition } from "#/operator/types/condition.ts";
import { etcdCluster, PLAIN } from "#/test/support/operator/operator-objects.ts";
import { isClusterHealthy } from "../scenarios.ts";
import { ReplacementCourse } from "./replacement-course.ts";

let course;
let moves;
afterEach(() => course.simulation.stop());

async function start(replicas) {
  course = await ReplacementCourse.start(replicas);
  ({ moves } = course);
}

/** Plays moves on the cluster x. */
async function play(...script) {
  for (const [move, ...args] of script)
    expect(await course.play(move, ["x", ...args]), `${move} is possible`).toBe(true);
}

const served = () => moves.primaryOf("x")?.history;
const status = () => moves.cluster("x").status;
const lastRestore = () => course.simulation.objects.list("restores").at(-1).status;
const failureReason = () => findCondition(lastRestore().conditions, "Failed")?.reason;
const holders = (write) => moves.disks("x").filter(({ history = [] }) => history.includes(write)).length;
const playUntil = (phase, move, ...args) =>
  course.play(move, ["x", ...args], undefined, () => status().seeding?.phase === phase);

test.each([1, 3])(
  "writes that the archive lacks come back after a restore in place of %i members",
  async (replicas) => {
    await start(replicas);
    await play(["toggleArchiver"], ["write"], ["write"], ["compact"], ["restore"]);
    expect(served()).toEqual([1]);
    await play(["undo"]);
    expect(served()).toEqual([1, 2, 3]);
  },
);

test("a later restore of the latest backup does not choose the replaced data", async () => {
  await start(1);
  await play(["write"], ["restore"], ["restore", "Latest"]);
  expect([lastRestore().phase, served()]).toEqual(["Completed", [1]]);
});

test.each([
  ["SaveElsewhere", [1, 2]],
  ["Discard", [1]],
])("a restore whose store is full stops no pod, and succeeds with %s", async (option, afterUndo) => {
  await start(3);
  const { podsCreated } = course.simulation.environment;
  moves.breakStore("s", "Full");
  await play(["write"], ["restore"]);
  expect([failureReason(), course.simulation.environment.podsCreated]).toEqual(["ReplacedDataNotSaved", podsCreated]);
  await play(["restore", "First", option]);
  expect(served()).toEqual([1]);
  await course.play("undo", ["x"]);
  expect(served()).toEqual(afterUndo);
});

test.each(["Down", "Full"])("a restore rolls back if its store is %s after the stop", async (outage) => {
  await start(3);
  await play(["write"]);
  await playUntil("Stop", "restore");
  await course.play("breakStore", ["s", outage]);
  expect([failureReason(), isClusterHealthy(course.simulation), served()]).toEqual([
    "ReplacedDataNotSaved",
    true,
    [1, 2],
  ]);
});

test("a store that fills up while the new data serves leaves kept copies, and the cluster reaches its size", async () => {
  await start(3);
  await play(["write"]);
  await playUntil("Serve", "restore");
  await course.play("breakStore", ["s", "Full"]);
  expect([served(), holders(2), status().voters]).toEqual([[1], 2, 3]);
});

test("a restore does not overwrite a volume that it cannot read", async () => {
  await start(1);
  await play(["write"], ["breakVolume", 0], ["restore"]);
  expect([served(), holders(2), moves.condition("x", "VolumesKept").status]).toEqual([[1], 1, "True"]);
});

test("a restore asks no damaged member for a snapshot, and keeps its volume", async () => {
  await start(1);
  moves.disks("x")[0].isDamaged = true;
  await play(["write"], ["breakVolume", 0], ["restore"]);
  const ofMembers = course.simulation.objects.list("backups").filter(({ spec }) => spec.member && !spec.fromVolume);
  expect([ofMembers, served(), holders(2)]).toEqual([[], [1], 1]);
});

/** Only x-0 runs, which was down for the second write. */
async function leaveLaggingMember() {
  await start(3);
  await play(["stopPod", 0], ["write"], ["runOnly", 0]);
}

test("a recovery continues from the newer volume of a stopped member", async () => {
  await leaveLaggingMember();
  await play(["recoverFrom", "Any", "s"]);
  expect([served(), status().lineage]).toMatchObject([[1, 2], { cause: "Recovery", parent: { revision: 2 } }]);
});

test.each([
  ["relent", [1, 2]],
  ["insist", [1]],
])("a recovery from a named older member stops until a person decides to %s", async (choice, history) => {
  await leaveLaggingMember();
  await play(["recoverFrom", "Oldest", "s"]);
  expect([moves.condition("x", "Progressing").reason, served()]).toEqual(["RecoveryBlocked", undefined]);
  await play([choice]);
  expect(served()).toEqual(history);
  await play(["undo"]);
  expect(served()).toEqual([1, 2]);
});

test.each([
  ["tries again", ["recoverFrom", "Any", "s"], [1, 2]],
  ["gives that volume up", ["insist"], [1]],
])("a recovery whose store fails for a volume stops until a person %s", async (_, move, history) => {
  await leaveLaggingMember();
  await playUntil("Stop", "recoverFrom", "Any", "s");
  await course.play("breakStore", ["s", "Full"]);
  expect([moves.condition("x", "Progressing").reason, served()]).toEqual(["RecoveryBlocked", undefined]);
  if (move[0] !== "insist") moves.repairStores();
  await play(move);
  // Each of the two stopped members needs its own consent.
  if (move[0] === "insist") await play(move);
  expect([served(), holders(2) > 0]).toEqual([history, true]);
});

test("a blocked recovery that is changed is not blocked again while its members restart", async () => {
  await leaveLaggingMember();
  await play(["recoverFrom", "Oldest", "s"]);
  const reasons = new Set();
  const record = () => void (status().seeding || reasons.add(moves.condition("x", "Progressing").reason));
  await course.play("relent", ["x"], undefined, record);
  expect([served(), reasons.has("Resuming"), reasons.has("RecoveryBlocked")]).toEqual([[1, 2], true, false]);
});

test("a recovery that is withdrawn while it reads a volume leaves no unfinished backup", async () => {
  await leaveLaggingMember();
  const ofVolumes = () => course.simulation.objects.list("backups").filter(({ spec }) => spec.fromVolume);
  course.simulation.eventsPerReconcile = 1;
  await course.play("recoverFrom", ["x", "Any", "s"], undefined, () => ofVolumes().length > 0);
  await play(["withdraw"]);
  expect(ofVolumes()).toEqual([]);
  await play(["recoverFrom", "Any", "s"]);
  expect(served()).toEqual([1, 2]);
});

test("a recovery prefers a later term to a longer log, and includes writes that no member has applied", async () => {
  await start(3);
  await play(["stopLeader"], ["crashAllBut", 0], ["recoverFrom", "Any", "s"]);
  expect(served()).toEqual([1, 2]);
});

test.each([
  ["a restore in place", [["restore"]], [1]],
  [
    "a recovery through a store",
    [
      ["stopPod", 1],
      ["recoverFrom", "Any", "s"],
    ],
    [1, 2],
  ],
])("%s completes although a pod has crashed throughout an adoption", async (_, script, history) => {
  await start(3);
  await play(["write"], ["stopPod", 2], ["deleteSite"]);
  course.simulation.objects.create("clusters", etcdCluster({ replicas: 3, storage: { size: "1Gi" }, ...PLAIN }));
  await play(["wait"], ["adopt"]);
  course.simulation.passTime(60_000);
  await play(["wait"]);
  expect([served(), moves.disks("x").at(-1).incarnation]).toEqual([
    [1, 2],
    course.simulation.objects.get("backups", "b1").status.clusterUID,
  ]);
  await play(...script);
  expect([isClusterHealthy(course.simulation), served()]).toEqual([true, history]);
  expect(course.simulation.trace).toContainEqual(expect.stringMatching(/-v2-upload is complete$/));
});

test.each([
  ["Lost", "Serve", []],
  ["Damaged", "Serve", []],
  ["Lost", "Retire", [1, 2]],
  ["Damaged", "Retire", [1, 2]],
])("a restore whose seed is %s in the phase %s fails, and the next one works", async (fault, phase, kept) => {
  await start(3);
  await playUntil(phase, "restore");
  await play(["failSeed", fault]);
  const [{ status: failed }] = course.simulation.objects.list("restores");
  expect(failed).toMatchObject({ phase: "Failed", message: expect.stringContaining("create another EtcdRestore") });
  expect(moves.ordinals("x", true)).toEqual(kept);
  await play(["restore"]);
  expect([served(), status().voters]).toEqual([[1], 3]);
});

test.each(["Lost", "Damaged"])("if a promoted copy is %s at its first start, the next one works", async (fault) => {
  await start(3);
  await playUntil("Retire", "restore");
  await play(["failSeed", "Lost"]);
  const { history } = moves.disks("x").at(-1);
  await playUntil("Serve", "recoverFrom", "Newest");
  await play(["failSeed", fault]);
  if (fault === "Damaged") await play(["releaseSeed"]);
  expect(moves.condition("x", "RecoveryPossible").message).toContain("set spec.recovery: {member: x-2");
  await play(["recoverFrom", "Newest"]);
  expect([served(), status().voters]).toEqual([history, 3]);
});

test("after the loss of the seed, the status ranks the kept copies and names the backup with the replaced data", async () => {
  await start(3);
  await play(["write"], ["stopPod", 0], ["breakVolume", 0]);
  await playUntil("Retire", "restore");
  await play(["failSeed", "Lost"], ["startPods"]);
  const { backup, revision } = status().replacedData;
  expect(moves.condition("x", "RecoveryPossible").message).toMatch(
    new RegExp(`^x-2 has .* x-0 has .* could not read it.* ${revision}: .* --backup ${backup}".*member: x-2`),
  );
  await play(["recoverFrom", "Newest"]);
  expect([served(), status().replacedData.backup]).toEqual([[1, 2], backup]);
});

test("a cluster without data names a backup of replaced data that is newer than its last backup", async () => {
  await start(1);
  await play(["write"]);
  await playUntil("Retire", "restore");
  await play(["failSeed", "Lost"]);
  expect(moves.condition("x", "RecoveryPossible").message).toContain(
    `--in-place --backup ${status().replacedData.backup}`,
  );
  await play(["undo"], ["backUp"], ["loseDisk", 0]);
  expect(moves.condition("x", "RecoveryPossible").message).toMatch(/restore a backup in place; see/);
});

test("the status names the partial backup of a kept copy", async () => {
  await start(3);
  await play(["write"], ["write"], ["tearLog", 1], ["runOnly", 0], ["recoverFrom", "Any", "s"], ["startPods"]);
  expect(moves.condition("x", "VolumesKept").message).toMatch(
    /^data-x-1 \(EtcdBackup \S+-v1 has part of its data, up to revision \d+\)/,
  );
});

test("a second member has the new data before the last former volume is backed up", async () => {
  await start(3);
  const { jobs } = course.simulation.environment;
  await playUntil("Retire", "restore");
  const isReadingLast = () => status().seeding?.volumes[2].backup !== undefined;
  await course.play("wait", [], undefined, isReadingLast);
  const stalled = vi.spyOn(jobs, "step").mockReturnValue(undefined);
  await play(["wait"]);
  expect([status().voters, status().seeding.volumes[2].verdict]).toEqual([2, "Unknown"]);
  stalled.mockRestore();
  await play(["wait"]);
  expect([status().voters, status().seeding, moves.ordinals("x", true)]).toEqual([3, undefined, []]);
});

test("a restore checks the first volume that is no kept copy", async () => {
  await start(1);
  await play(["breakVolume", 0], ["restore"]);
  expect(moves.ordinals("x", true)).toEqual([0]);
  const checkJob = () =>
    course.simulation.objects.list("jobs").findLast(({ metadata }) => metadata.name.includes("restore-3"));
  await course.play("restore", ["x"], undefined, checkJob);
  expect(JSON.stringify(checkJob().spec.template.spec.volumes)).toContain("data-x-1");
});

test("a restore does not begin after a long pause, even if the operator was down meanwhile", async () => {
  await start(1);
  const { simulation } = course;
  simulation.objects.patch("clusters", "x", { spec: { paused: true } });
  await play(["restore", "First", "Discard"]);
  const { clusterID } = status();
  simulation.objects.patch("clusters", "x", { spec: { paused: false } });
  simulation.clock.nowMs += 90 * 86_400_000;
  await play(["wait"]);
  expect([status().clusterID, simulation.objects.list("restores")[0].status.message]).toEqual([
    clusterID,
    expect.stringContaining("has not begun within a day"),
  ]);
});
