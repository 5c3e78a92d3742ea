import { afterEach, expect, test } from "vitest";
import { snapshotKey } from "#/operator/types/backup/backup-layout.ts";
import { etcdBackup, etcdUser } from "#/test/support/operator/operator-objects.ts";
import { AccessCourse } from "./access-course.ts";
import { MANUAL_USER } from "./user-moves.ts";

const AUTH_ON = { auth: { enabled: true } };
const read = (key: string): object => ({ access: "Read", key });

let course;
afterEach(() => course.simulation.stop());

/** In the snapshot, x-a has a certificate and /1, x-b a password and /2, and x-c a password and /3. */
async function start(): Promise<void> {
  course = await AccessCourse.start(AUTH_ON);
  course.simulation.beforeReconcile = undefined;
}

async function deleteUsers(...names: string[]): Promise<void> {
  for (const name of names) course.objects.delete("users", name);
  await course.simulation.settle();
}

/** Restores the snapshot into the cluster `copy`, as a backup of the x with this UID. */
async function restoreCopy(clusterUid: string = course.simulation.cluster().metadata.uid, onRound?): Promise<void> {
  const key = snapshotKey({ namespace: "ns", cluster: "x", clusterUid, backup: "b" });
  course.simulation.environment.jobs.stores.addForeign(key);
  const source = { snapshot: { storeRef: { name: "s" }, key } };
  const template = { replicas: 1, storage: { size: "1Gi" }, ...AUTH_ON };
  await course.restore({ clusterName: "copy", template, source }, onRound);
}

test("a copy has the original's deletions, permissions and passwords from its first client on", async () => {
  await start();
  const { objects, simulation } = course;
  objects.patch("users", "x-b", { spec: { permissions: [read("/wider")] } });
  objects.patch("secrets", "x-c", { data: { password: btoa("second") } });
  await deleteUsers("x-a");
  const logins = (site: string): unknown[] =>
    ["x-a", "x-b", "x-c", MANUAL_USER].map((name) => course.login(name, site));
  const expected = logins("x").with(1, { ...course.login("x-b"), keys: [] });
  await restoreCopy(undefined, () => {
    const isHeld = course.waitingSeed !== undefined && simulation.members.isHeld(course.waitingSeed);
    if (course.users("copy") && !isHeld) expect(logins("copy")).toEqual(expected);
  });
  expect(logins("copy")).toEqual(expected);
});

test("a deletion that waits in the original holds in the copy", async () => {
  await start();
  course.objects.patch("clusters", "x", { spec: { paused: true } });
  await course.simulation.runUntil("x is paused", () =>
    course.simulation.cluster().status.conditions.some(({ reason }) => reason === "Paused"),
  );
  course.objects.delete("users", "x-a");
  await restoreCopy();
  expect(["x", "copy"].map((site) => course.users(site).userNames.includes("x-a"))).toEqual([true, false]);
});

test("a copy of a moment in the archive has the original's deletions", async () => {
  await start();
  await deleteUsers("x-a");
  const { objects, simulation } = course;
  const key = snapshotKey({ namespace: "ns", cluster: "x", clusterUid: "from-archive", backup: "b" });
  objects.create("backups", etcdBackup({ fromArchive: {} }));
  objects.setStatus("backups", "b", { phase: "Verified", key, clusterUID: simulation.cluster().metadata.uid });
  await restoreCopy("from-archive");
  expect(course.login("x-a", "copy")).toBeUndefined();
});

test("a user that was created again keeps its access in a copy, but not the password of its predecessor", async () => {
  await start();
  const before = ["x-a", "x-b"].map((name) => course.login(name));
  await deleteUsers("x-a", "x-b");
  course.objects.create("users", etcdUser({ permissions: [read("/1")] }, "x-a"));
  course.objects.create("users", etcdUser({ permissions: [read("/2")] }, "x-b"));
  await course.simulation.settle();
  await restoreCopy();
  expect(course.login("x-a", "copy")).toEqual(before[0]);
  expect(course.login("x-b", "copy").keys).toEqual(["/2"]);
  expect(course.login("x-b", "copy").password).not.toBe(before[1].password);
});

test("a copy keeps a user whose deletion the original has not recorded", async () => {
  await start();
  await deleteUsers("x-a");
  course.objects.setStatus("clusters", "x", { deletedUsers: null });
  await restoreCopy();
  expect(course.login("x-a", "copy").keys).toEqual(["/1"]);
});

test("an unrelated cluster with the original's name revokes nothing", async () => {
  await start();
  await deleteUsers("x-a");
  await restoreCopy("another-uid");
  expect(course.login("x-a", "copy").keys).toEqual(["/1"]);
});
