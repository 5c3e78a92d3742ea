import { afterEach, beforeEach, expect, test } from "vitest";
import { findCondition } from "#/operator/types/condition.ts";
import { etcdBackup, etcdBackupSchedule, etcdRestore, PLAIN } from "#/test/support/operator/operator-objects.ts";
import { createHealthyCluster, isClusterHealthy, loseQuorum, requestRecovery } from "./scenarios.ts";
import { IMAGE_WITH_OLD_FORMAT } from "./simulated-environment.ts";
import { Simulation } from "./simulation.ts";

const OLD = { repository: `localhost/${IMAGE_WITH_OLD_FORMAT}` };
const CURRENT = { repository: "localhost/mirror" };
const TOO_OLD = /localhost\/oldformat\S* report data format 2.*serviceAccountName.*spec\.image/;

let simulation: Simulation;
beforeEach(async () => {
  simulation = await Simulation.start();
});
afterEach(() => simulation.stop());

const uids = (kind: "pods" | "claims") =>
  simulation.objects.list(kind).flatMap(({ metadata }) => (/x-\d$/.test(metadata.name) ? [metadata.uid] : []));
const formats = () => simulation.cluster().status?.members?.map(({ dataFormat }) => dataFormat);
const condition = (type: string) => findCondition(simulation.cluster().status?.conditions, type);

/** Creates a cluster with a backup. With an account, the operator's image writes the data of a restore. */
async function createCluster(image: object, { hasAccount = true, spec = {} } = {}): Promise<void> {
  await createHealthyCluster(simulation, { replicas: 3, storage: { size: "1Gi" }, ...PLAIN, image, ...spec });
  const s3 = { serviceAccountName: "backups", credentialsSecretRef: null };
  if (hasAccount) simulation.objects.patch("stores", "s", { spec: { s3 } });
  simulation.objects.create("backups", etcdBackup());
  await simulation.runUntil(
    "it is verified",
    () => simulation.objects.get("backups", "b").status?.phase === "Verified",
  );
}

async function restore(spec: object) {
  simulation.objects.create("restores", etcdRestore(spec));
  const status = () => simulation.objects.get("restores", "r").status;
  await simulation.runUntil("the restore has ended", () => ["Completed", "Failed"].includes(status()?.phase));
  return status();
}

const IN_PLACE = { clusterName: "x", inPlace: true };

test("a restore in place that the members' image could not open is refused, and stops no pod", async () => {
  await createCluster(OLD);
  const before = uids("pods");
  const { phase, conditions } = await restore(IN_PLACE);
  expect([phase, uids("pods")]).toEqual(["Failed", before]);
  expect(findCondition(conditions, "Failed")).toMatchObject({
    reason: "ImageTooOld",
    message: expect.stringMatching(TOO_OLD),
  });
});

test.each([
  ["a pinned image that has the current format", CURRENT, true],
  ["an older image, which writes the data itself", OLD, false],
])("a restore in place completes with %s", async (_, image, hasAccount) => {
  await createCluster(image, { hasAccount });
  expect(await restore(IN_PLACE)).toMatchObject({ phase: "Completed" });
});

test("members of another image prove nothing for a restore in place", async () => {
  await createCluster(CURRENT);
  await simulation.settle({ paused: true, image: OLD });
  expect(formats()).toEqual([5, 5, 5]);
  expect(await restore(IN_PLACE)).toMatchObject({
    phase: "Failed",
    message: expect.stringContaining("no member has run"),
  });
});

test.each([
  ["is refused if a cluster shows that its image is too old", OLD, "Failed", undefined],
  ["proceeds if nothing is known about its image, because no pod has to stop", CURRENT, "Completed", expect.anything()],
])("a restore into a new cluster %s", async (_, image, phase, cluster) => {
  await createCluster(OLD);
  expect(await restore({ template: { replicas: 1, ...PLAIN, image } })).toMatchObject({ phase });
  expect(simulation.objects.find("clusters", "y")).toEqual(cluster);
});

test("a recovery keeps its survivor running until the image can open the result", async () => {
  await createCluster(OLD);
  await loseQuorum(simulation);
  const survivor = simulation.objects.get("pods", "x-2").metadata.uid;
  requestRecovery(simulation);
  await simulation.runUntil("it is blocked", () => condition("Ready")?.reason === "RecoveryBlocked");
  expect(condition("Ready")?.message).toMatch(TOO_OLD);
  expect(uids("pods")).toContain(survivor);
  simulation.objects.patch("clusters", "x", { spec: { image: { repository: null } } });
  await simulation.runUntil("the cluster is healthy", () => isClusterHealthy(simulation));
  expect(formats()).toEqual([5, 5, 5]);
});

test("a rehearsal does not call a backup restorable if the restore would be refused", async () => {
  await createCluster(OLD);
  const spec = { schedule: "@hourly", immediate: true, rehearsal: { schedule: "@hourly" } };
  simulation.objects.create("schedules", etcdBackupSchedule(spec));
  const restorable = () => findCondition(simulation.objects.get("schedules", "h").status?.conditions, "Restorable");
  await simulation.runUntil("it is refused", () => restorable()?.reason === "ImageTooOld");
  expect(restorable()).toMatchObject({ status: "Unknown", message: expect.stringMatching(TOO_OLD) });
});

test("going back to an older image stops at the first member, names the cause and deletes no volume", async () => {
  await createCluster(OLD, {
    spec: { autoReplace: { damagedData: true }, storage: { size: "1Gi", renewal: "Automatic" } },
  });
  await simulation.settle({ image: CURRENT });
  const claims = uids("claims");
  await simulation.settle({ image: OLD });
  await simulation.advanceDays(1);
  expect([simulation.cluster().status?.readyReplicas, uids("claims")]).toEqual([2, claims]);
  expect(condition("Degraded")?.message).toContain("has format 5, written by a newer release");
  await simulation.settle({ image: CURRENT });
  expect([isClusterHealthy(simulation), uids("claims")]).toEqual([true, claims]);
});

test("a cluster goes back to an older image if a person deletes the volume of each member that refuses to start", async () => {
  await createCluster({});
  await simulation.settle({ image: OLD });
  for (let replaced = 0; replaced < 3; replaced++) {
    const pod = /x-\d/.exec(condition("Degraded")?.message ?? "")?.[0];
    simulation.objects.delete("claims", `data-${pod}`);
    simulation.objects.delete("pods", pod);
    await simulation.settle();
  }
  expect([isClusterHealthy(simulation), formats()]).toEqual([true, [2, 2, 2]]);
});
