import { afterEach, expect, test } from "vitest";
import { seededRandom } from "#/server/lib/base/prng.ts";
import { courseSeeds } from "#/test/support/harness/test-seed.ts";
import { etcdCluster } from "#/test/support/operator/operator-objects.ts";
import { createSite, deleteSite, waitForRoles } from "../two-sites.ts";
import { LoginCourse } from "./login-course.ts";

const COURSES = 12;
const USERS = { a: "Password", b: "Password", c: "Certificate", d: "Certificate" };

let course;
afterEach(() => course.stop());

const objects = () => course.simulation.objects;
const hasUser = (name) => course.store.userNames.includes(name);
const annotate = (name, value) =>
  objects().patch("users", name, { metadata: { annotations: { "kvorum.io/apply": value } } });

/** What the primary's owner does to a user, and does not repeat in the standby's site. */
const IN_PRIMARY = [
  (name) => course.store.deleteUser(name),
  (name) => course.primary.userChangePassword({ name, password: "second" }),
  (name) => course.grant(name, "/b"),
  (name) => course.store.grantRole(name, "extra"),
  () => (course.store.isEnabled ? course.store.disable() : course.store.enable()),
];

/** What is done to an EtcdUser in the standby's site alone. */
const IN_STANDBY = [
  (name) => objects().delete("users", name),
  (name) => objects().patch("users", name, { spec: { roles: ["root"] } }),
  (name) => objects().find("secrets", name) && course.editPassword(name, "third"),
  (name) => objects().find("secrets", name) && objects().delete("secrets", name),
  (name) => objects().find("users", `new-${name}`) ?? course.createEtcdUser(`new-${name}`, { login: USERS[name] }),
  (name) => annotate(name, "early"),
  () => course.patch({ auth: { enabled: !course.simulation.cluster("y").spec.auth.enabled } }),
];

test.each(courseSeeds(COURSES))("a standby that becomes the primary changes no login, with seed %i", async (seed) => {
  const random = seededRandom(seed);
  const pick = (items) => items[random.below(items.length)];
  const diverge = (changes, applies) => {
    for (let count = random.below(3); count > 0; count--) {
      const name = pick(Object.keys(USERS));
      if (applies(name)) pick(changes)(name);
    }
  };
  const changePrimary = () => diverge(IN_PRIMARY, hasUser);
  const changeStandby = () => diverge(IN_STANDBY, (name) => objects().find("users", name));
  course = await LoginCourse.start(random.below(4) > 0);
  await course.addUsers(USERS);
  const isSwitchover = seed % 3 === 0;
  if (!isSwitchover) {
    changePrimary();
    changeStandby();
    await pick([() => course.settle(), () => course.expireCaches(), () => course.restartOperator()])();
  }
  if (random.below(2) === 0) course.delayUsers();
  changePrimary();
  changeStandby();

  let expected = course.logins;
  course.simulation.disturb = () => expect(course.logins).toEqual(expected);
  // A restore deletes the users whose EtcdUsers are gone, and changes no other login.
  const restoreInPlace = async () => {
    const gone = Object.keys(USERS).filter((name) => !objects().find("users", name));
    expected = Object.fromEntries(Object.entries(expected).filter(([name]) => !gone.includes(name)));
    course.simulation.disturb = () => expect(course.logins).toMatchObject(expected);
    await course.restoreInPlace();
  };
  if (!isSwitchover || !(await course.trySwitchover())) {
    await course.cutLink();
    changeStandby();
    await course.failOver(seed % 3 === 1 ? {} : { storeRef: { name: "s" } });
    await pick([() => course.settle(), restoreInPlace, () => course.adopt()])();
  }
  await course.restartOperator();
  await course.expireCaches();
  expect(course.logins).toEqual(expected);
});

test("a stale EtcdUser is reported, and each part applies once a person changes it", async () => {
  course = await LoginCourse.start();
  await course.addUsers(USERS);
  for (const name of ["a", "b"]) course.primary.userChangePassword({ name, password: "second" });
  course.grant("a", "/b");
  course.store.deleteUser("c");
  await course.failOver();
  expect(Object.keys(USERS).map((name) => course.ready(name).reason)).toEqual(["Stale", "Stale", "Stale", "UserReady"]);
  expect(course.ready("c").message).toContain("kubectl annotate etcduser c -n ns --overwrite kvorum.io/apply=");

  objects().patch("users", "a", { spec: { permissions: [{ access: "Read", key: "/c" }] } });
  course.editPassword("b", "third");
  annotate("c", "1");
  course.store.deleteUser("d");
  await course.expireCaches();
  expect(course.logins).toMatchObject({
    a: { password: "second", keys: ["/c"] },
    b: { password: "third" },
    c: { keys: ["/a"] },
    d: { keys: ["/a"] },
  });
  expect(course.ready("a").message).toContain("another password");

  annotate("a", "1");
  course.createEtcdUser("e");
  await course.settle();
  expect(course.logins).toMatchObject({ a: { password: "first" }, e: { keys: ["/a"] } });
  for (const { status } of objects().list("users")) expect(status).not.toHaveProperty("fromStandby");
});

test("a password that cannot be compared stays until authentication is on, and is then reported", async () => {
  course = await LoginCourse.start(false);
  await course.addUsers({ a: "Password" });
  course.primary.userChangePassword({ name: "a", password: "second" });
  await course.failOver();
  course.patch({ auth: { enabled: true } });
  await course.settle();
  expect([course.logins, course.ready("a").reason]).toMatchObject([
    { everyone: false, a: { password: "second" } },
    "Stale",
  ]);
});

test("a standby that loses its primary still shows which EtcdUsers differ", async () => {
  course = await LoginCourse.start();
  await course.addUsers({ c: "Certificate" });
  course.store.deleteUser("c");
  await course.expireCaches();
  await course.cutLink();
  expect(course.ready("c").reason).toBe("DiffersFromPrimary");
});

test("a new, empty cluster of the standby's name gets its EtcdUsers", async () => {
  course = await LoginCourse.start();
  await course.addUsers({ a: "Password" });
  course.patch({ deletionPolicy: "Delete" });
  await deleteSite(course.simulation, "y");
  delete course.simulation.members.newRaft;
  objects().create("clusters", etcdCluster({ replicas: 1, storage: { size: "1Gi" }, auth: { enabled: true } }, "y"));
  await course.settle();
  expect([course.ready("a").reason, course.ready().status]).toEqual(["UserReady", "True"]);
});

test("the first site of a new pair applies its EtcdUsers and its spec.auth", async () => {
  course = await LoginCourse.start(false);
  for (const name of ["y", "x"]) {
    objects().patch("clusters", name, { spec: { deletionPolicy: "Delete" } });
    await deleteSite(course.simulation, name);
  }
  course.createEtcdUser("a", { clusterRef: { name: "x" } });
  for (const name of ["x", "y"]) createSite(course.simulation, name, { replicas: 1, auth: { enabled: true } });
  await waitForRoles(course.simulation, "Primary,Standby");
  expect(course.logins).toMatchObject({ everyone: false, a: { keys: ["/a"] } });
});

test.each([true, false])("authentication stays %s after a failover, until spec.auth has agreed", async (enabled) => {
  course = await LoginCourse.start(enabled);
  course.patch({ auth: { enabled: !enabled } });
  await course.failOver();
  expect([course.store.isEnabled, course.ready().reason]).toEqual([enabled, "AuthStale"]);
  for (const value of [enabled, !enabled]) {
    course.patch({ auth: { enabled: value } });
    await course.settle();
    expect([course.store.isEnabled, course.ready().status]).toEqual([value, "True"]);
  }
});
