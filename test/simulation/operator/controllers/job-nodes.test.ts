import { afterEach, beforeEach, expect, test } from "vitest";
import { findCondition, isTrue } from "#/operator/types/condition.ts";
import { PLAIN, etcdBackup, etcdBackupSchedule, etcdRestore } from "#/test/support/operator/operator-objects.ts";
import { createHealthyCluster } from "./scenarios.ts";
import { Simulation } from "./simulation.ts";

let simulation: Simulation;

beforeEach(async () => {
  simulation = await Simulation.start();
  await createHealthyCluster(simulation, { replicas: 1, ...PLAIN });
  simulation.objects.create("backups", etcdBackup({ deletionPolicy: "Delete" }));
  await simulation.settle();
});
afterEach(() => simulation.stop());

const template = { replicas: 1, ...PLAIN };
const status = (kind, name) => simulation.objects.find(kind, name)?.status;
const isRestored = () => status("restores", "r").phase === "Completed";
const restore = (spec) => () => simulation.objects.create("restores", etcdRestore(spec));
const strandedPod = () => simulation.objects.list("pods").find(({ spec }) => spec.nodeName === "dead");

/** Starts the work, and returns when its Job's pod has been due to stop for half a minute. */
async function loseNode(job: RegExp, begin: () => void): Promise<void> {
  simulation.environment.jobs.losesNode = job;
  begin();
  await simulation.runUntil("the pod is evicted", () => strandedPod() !== undefined);
  simulation.passTime(30_000);
}

test.each([
  {
    job: "upload",
    begin: () => simulation.objects.create("backups", etcdBackup({}, "c")),
    isDone: () => status("backups", "c").phase === "Verified",
  },
  {
    job: "delete",
    begin: () => simulation.objects.delete("backups", "b"),
    isDone: () => simulation.environment.jobs.stores.snapshots.size === 0 && !simulation.objects.find("backups", "b"),
  },
  {
    job: "find",
    begin: restore({ source: { latest: { clusterName: "x", storeRef: { name: "s" } } }, template }),
    isDone: isRestored,
  },
  { job: "check", begin: restore({ clusterName: "x", inPlace: true }), isDone: isRestored },
  { job: "restore", begin: restore({ template }), isDone: isRestored },
  {
    job: "rehearsal",
    begin: () => {
      const spec = { schedule: "@daily", immediate: true, rehearsal: { schedule: "@daily" } };
      simulation.objects.create("schedules", etcdBackupSchedule(spec));
    },
    isDone: () => isTrue(status("schedules", "h").conditions, "Restorable"),
  },
])("the $job Job runs again if its node dies", async ({ job, begin, isDone }) => {
  await loseNode(new RegExp(`-${job}`), begin);
  simulation.trace.length = 0;
  await simulation.runUntil("the work is done", isDone);
  expect(simulation.trace).toContainEqual(expect.stringMatching(`^added Job .*-${job}`));
});

test("a restore into a new cluster starts again on a new volume, because the old pod may still write", async () => {
  await loseNode(/-restore/, restore({ template }));
  const { uid } = simulation.objects.get("claims", "data-y-0").metadata;
  await simulation.runUntil("it is restored", isRestored);
  expect(simulation.objects.get("claims", "data-y-0").metadata.uid).not.toBe(uid);
});

test("an in-place restore keeps the volume, asks for the node to be fenced, and rolls back otherwise", async () => {
  const [claim, { clusterID }] = [simulation.objects.get("claims", "data-x-0"), status("clusters", "x")];
  await loseNode(/-restore/, restore({ clusterName: "x", inPlace: true }));
  await simulation.settle();
  expect(findCondition(status("clusters", "x").conditions, "Ready")).toMatchObject({
    reason: "RestoreBlocked",
    message: expect.stringContaining("kubectl taint node dead "),
  });
  simulation.passTime(300_000);
  await simulation.settle();
  simulation.passTime(60_000);
  await simulation.runUntil("the cluster serves", () => isTrue(status("clusters", "x").conditions, "Available"));
  expect([status("restores", "r").phase, status("clusters", "x").clusterID]).toEqual(["Failed", clusterID]);
  expect(simulation.objects.get("claims", "data-x-0").metadata.uid).toBe(claim.metadata.uid);
});

test("an in-place restore runs again once the node is fenced", async () => {
  await loseNode(/-restore/, restore({ clusterName: "x", inPlace: true }));
  await simulation.settle();
  simulation.objects.patch("pods", strandedPod().metadata.name, { metadata: { finalizers: [] } });
  await simulation.runUntil("it is restored", isRestored);
  expect(status("clusters", "x").seeding).toBeUndefined();
});
