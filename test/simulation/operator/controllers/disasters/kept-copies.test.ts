import { afterEach, describe, expect, test } from "vitest";
import { etcdBackup } from "#/test/support/operator/operator-objects.ts";
import { DisasterCourse } from "./disaster-course.ts";

let course;
let moves;
afterEach(() => course.simulation.stop());

async function start(replicas) {
  course = await DisasterCourse.start(replicas);
  ({ moves } = course);
}

async function play(...script) {
  for (const [move, ...args] of script) expect(await course.play(move, args), `${move} is possible`).toBe(true);
}

const claimUids = () => moves.claims("y").map(({ metadata }) => metadata.uid);
const voters = () =>
  moves
    .primaryOf("y")
    .voters.map(({ peerUrl }) => Number(/y-(\d)/.exec(peerUrl)[1]))
    .toSorted((a, b) => a - b);
const published = () =>
  course.simulation.objects
    .get("configMaps", "y-connection")
    .data["member-endpoints"].split(",")
    .map((url) => Number(/y-(\d)/.exec(url)[1]));
const copiesOf = (write) => moves.disks("y").filter(({ history = [] }) => history.includes(write)).length;

/** A write reaches every member but y-0, and then only y-0 runs during the failover. Returns that write. */
async function failOverToLaggingMember(replicas) {
  await start(replicas);
  await play(["stopPod", "y", 0], ["write", "x"]);
  const write = moves.primaryOf("x").history.at(-1);
  await play(["loseSite", "x"], ["swapPods", "y"]);
  expect(moves.condition("y", "RecoveryPossible").message).toMatch(/y-1.* may have later writes.*keeps their volumes/);
  await play(["recover", "y", false]);
  return write;
}

describe.each([
  [2, [0, 2]],
  [3, [0, 3, 4]],
])("a standby of %i", (replicas, spareOrdinals) => {
  test("keeps the volumes that it could not compare, reaches its size, and moves back after their release", async () => {
    const write = await failOverToLaggingMember(replicas);
    expect([voters(), copiesOf(write), moves.condition("y", "Ready").status]).toEqual([
      spareOrdinals,
      replicas - 1,
      "True",
    ]);
    expect(published()).toEqual(spareOrdinals);
    await play(["silencePod", "y", 1], ["endSilence"], ["startPods", "y"]);
    expect(copiesOf(write)).toBe(replicas - 1);
    expect(moves.condition("y", "VolumesKept").message).toContain("kubectl delete pvc/data-y-1 pod/y-1");
    expect(moves.cluster("y").status).toMatchObject({ replicas, readyReplicas: replicas });
    for (let ordinal = 1; ordinal < replicas; ordinal++) await play(["loseDisk", "y", ordinal]);
    expect([voters(), claimUids().length]).toEqual([[0, 1, 2].slice(0, replicas), replicas]);
    expect(moves.condition("y", "VolumesKept")).toBeUndefined();
    expect(published()).toEqual(voters());
  });

  test.each([0, 1, 3, 8])(
    "promotes its old copy if the first member loses its disk %i rounds after its start",
    async (rounds) => {
      await start(replicas);
      const { history } = moves.primaryOf("x");
      await play(["loseSite", "x"]);
      let roundsLeft = rounds;
      await course.play("followAdvice", ["y"], undefined, () => moves.primaryOf("y") && roundsLeft-- === 0);
      await play(["loseOnlyVoter", "y"]);
      while (!moves.primaryOf("y")) await play(["followAdvice", "y"]);
      expect([moves.primaryOf("y").history, voters().length]).toEqual([history, replicas]);
    },
  );
});

test("a kept copy outlasts a scale-down, a hibernation, an adoption and a restore in place", async () => {
  const write = await failOverToLaggingMember(2);
  await play(["startPods", "y"], ["scale", "y", 1]);
  expect(voters()).toEqual([0]);
  await play(["scale", "y", 0], ["scale", "y", 2], ["deleteSite", "y"], ["applyManifest", "y"], ["adopt", "y"]);
  expect(voters()).toEqual([0, 2]);
  await play(["restoreInPlace", "y"]);
  expect([voters(), copiesOf(write), moves.cluster("y").status.life]).toEqual([[0, 2], 1, expect.any(String)]);
});

test("the old site rejoins a primary with a kept copy, and the sites switch over", async () => {
  await failOverToLaggingMember(2);
  await play(["applyManifest", "x"], ["switchOver", "x"]);
  expect(["x", "y"].map((name) => moves.condition(name, "StandbyInSync").reason)).toEqual(["InSync", "InSync"]);
  expect(moves.condition("y", "VolumesKept").status).toBe("True");
});

test("a backup reads a kept copy beside its waiting pod, on that pod's node", async () => {
  await failOverToLaggingMember(2);
  const { objects } = course.simulation;
  objects.patch("pods", "y-1", { spec: { nodeName: "n1" } });
  const jobs = [];
  course.simulation.kube.store.onChange(({ object }) => object.kind === "Job" && jobs.push(object));
  for (const member of ["y-0", "y-1"])
    objects.create("backups", etcdBackup({ clusterRef: { name: "y" }, member, fromVolume: true }, member));
  await play(["startPods", "y"]);
  expect(["y-0", "y-1"].map((name) => objects.get("backups", name).status.phase)).toEqual(["Failed", "Verified"]);
  expect(JSON.stringify(jobs[0].spec.template.spec.affinity)).toContain('"values":["n1"]');
});

test("a second failover keeps its old copy, although a kept copy has moved that member", async () => {
  await failOverToLaggingMember(2);
  await play(["startPods", "y"], ["applyManifest", "x"], ["switchOver", "x"], ["write", "x"], ["loseSite", "x"]);
  await play(["followAdvice", "y"]);
  expect(voters()).toEqual([0, 2]);
});

test("a failover through a store does not restore over a volume that it cannot back up", async () => {
  await start(2);
  await play(["stopPod", "y", 1], ["write", "x"]);
  const write = moves.primaryOf("x").history.at(-1);
  await play(["loseSite", "x"], ["swapPods", "y"]);
  const [unread] = claimUids();
  await play(["breakVolume", "y", 0], ["recover", "y", true]);
  expect([claimUids()[0], copiesOf(write), voters()]).toEqual([unread, 1, [1, 2]]);
  expect(moves.condition("y", "VolumesKept").message).toContain("data-y-0");
});

async function crashPromotedPod() {
  await start(2);
  await play(["loseSite", "x"]);
  await course.play("followAdvice", ["y"], undefined, () => course.simulation.members.calls.includes("promote"));
  await play(["stopPod", "y", 0]);
}

test("a failover whose pod cannot run advises another member, and that advice ends the outage", async () => {
  await crashPromotedPod();
  expect(moves.condition("y", "Ready").message).toMatch(
    /y-0 cannot be promoted.*CrashLoopBackOff.*name another member/,
  );
  await play(["followAdvice", "y"], ["followAdvice", "y"]);
  expect(voters()).toContain(1);
});

const EXITED = { terminated: { exitCode: 1, reason: "Error" } };
const RESTARTED_SIDECAR = { name: "proxy", restartCount: 1, state: { running: {} } };
test.each([
  ["has just exited for the first time", { restartCount: 0, state: EXITED }, false],
  ["is starting after its first crash", { restartCount: 1, state: { running: {} }, lastState: EXITED }, false],
  ["has exited for the second time", { restartCount: 1, state: EXITED, lastState: EXITED }, true],
  ["is starting after its second crash", { restartCount: 2, state: { running: {} }, lastState: EXITED }, true],
  ["cannot pull its image", { restartCount: 0, state: { waiting: { reason: "ErrImagePull" } } }, true],
])(
  "a failover whose container %s is blocked only if the kubelet does not restart it at once",
  async (_, container, isBlocked) => {
    await crashPromotedPod();
    const { objects } = course.simulation;
    const containerStatuses = [RESTARTED_SIDECAR, { name: "member", ...container }];
    objects.setStatus("pods", "y-0", { ...objects.get("pods", "y-0").status, containerStatuses });
    await course.simulation.runUntil("the status is up to date", () => true);
    expect(moves.condition("y", "Ready").reason === "RecoveryBlocked").toBe(isBlocked);
  },
);
