import { afterEach, beforeEach, expect, test } from "vitest";
import { findCondition } from "#/operator/types/condition.ts";
import { etcdUser } from "#/test/support/operator/operator-objects.ts";
import { LoginCourse } from "./login-course.ts";

let course;
let objects;
beforeEach(async () => {
  course = await LoginCourse.start(true);
  ({ objects } = course.simulation);
  await createUser("x");
});
afterEach(() => course.stop());

const status = (site) => course.simulation.cluster(site).status;
const reports = () => ["x", "y"].map((site) => findCondition(status(site).conditions, "UsersMissing")?.message);
const inBothSites = (text) => [expect.stringContaining(text), expect.stringContaining(text)];

/** Gives a site an EtcdUser for the user `app`. */
function createUser(site) {
  objects.create("users", etcdUser({ clusterRef: { name: site }, name: "app" }, `${site}-app`));
  return course.expireCaches();
}

function deleteUser() {
  objects.delete("users", "x-app");
  return course.expireCaches();
}

test("both sites report an EtcdUser that the standby lacks, also after a switchover", async () => {
  expect(reports()).toEqual(inBothSites("y has no EtcdUser, and so no Secret, for app"));
  expect(await course.trySwitchover()).toBe(true);
  await course.expireCaches();
  expect(reports()).toEqual(inBothSites("for app: create each one there"));
  await createUser("y");
  expect(reports()).toEqual([undefined, undefined]);
});

test("the report outlasts the primary, until the new primary has the EtcdUser", async () => {
  objects.patch("clusters", "x", { spec: { paused: true } });
  course.simulation.members.hiddenFromOperator.add("x-0");
  await course.failOver();
  expect([status("y").partner.missingUsers, reports()[1]]).toEqual([["app"], expect.stringContaining("create each")]);
  await createUser("y");
  expect([status("y").partner.missingUsers, reports()[1]]).toEqual([undefined, undefined]);
});

test("a deletion is recorded before the EtcdUser goes, and is forgotten once its site is the standby", async () => {
  let recorded;
  course.simulation.kube.store.onChange(({ type, object }) => {
    if (type === "DELETED" && object.kind === "EtcdUser") recorded = status("x").deletedUsers;
  });
  await deleteUser();
  expect([recorded, reports()]).toEqual([["app"], [undefined, undefined]]);
  expect(await course.trySwitchover()).toBe(true);
  await course.expireCaches();
  expect(status("x").deletedUsers).toBeUndefined();
});

test("an EtcdUser that leaves its user behind ends the record of an earlier deletion", async () => {
  await deleteUser();
  await createUser("x");
  objects.patch("secrets", "x-app", { metadata: { ownerReferences: null } });
  await deleteUser();
  expect([status("x").deletedUsers, "app" in course.logins]).toEqual([[], true]);
});
