import { afterEach, expect, test } from "vitest";
import { LoginCourse } from "./login-course.ts";

const USERS = { changed: "Password", same: "Password", gone: "Certificate", narrowed: "Certificate" };
const read = (key) => ({ access: "Read", key });
const ALLOWED = {
  changed: { password: "second" },
  same: { password: "first", permissions: [read("/a"), read("/wider")], roles: ["root"] },
  narrowed: { permissions: [] },
  new: {},
};

let course;
afterEach(() => course.stop());

/** Cuts the link, and returns the logins that the revocations should leave. */
async function cutAndRevoke(isAuthEnabled = true, fields = {}) {
  course = await LoginCourse.start(isAuthEnabled);
  await course.addUsers({ ...USERS, uncopied: "Certificate" });
  course.simulation.objects.delete("users", "uncopied");
  course.primary.userAdd({ name: "manual", password: "manual" });
  await course.cutLink();
  course.recordRevocations(ALLOWED, { deleted: ["gone", "uncopied"], ...fields });
  const { gone: _gone, uncopied: _uncopied, changed, narrowed, ...others } = course.logins;
  return {
    ...others,
    everyone: false,
    changed: { ...changed, password: "second" },
    narrowed: { ...narrowed, keys: [] },
  };
}

test.each([
  [true, {}],
  [false, {}],
  [true, { storeRef: { name: "s" } }],
])(
  "revocations hold from the first client on, and grant nothing, with authentication %s and %j",
  async (isOn, request) => {
    const expected = await cutAndRevoke(isOn);
    course.simulation.disturb = () => course.isServing && expect(course.logins).toEqual(expected);
    await course.failOver(request);
    await course.restartOperator();
    await course.expireCaches();
    expect([course.isServing, course.ready().reason]).toEqual([true, isOn ? "ClusterAvailable" : "AuthStale"]);
    expect(Object.keys(USERS).map((name) => course.ready(name).reason)).toEqual([
      "Stale",
      "UserReady",
      "Stale",
      "Stale",
    ]);
  },
);

test("a restore of the standby's data does not undo them", async () => {
  const expected = await cutAndRevoke();
  await course.failOver();
  course.simulation.members.onPermit = () => {
    course.primary.userChangePassword({ name: "changed", password: "first" });
    course.grant("narrowed", "/a");
  };
  await course.restoreInPlace();
  expect(course.logins).toEqual(expected);
});

test.each([
  ["stays", { deleted: ["uncopied"] }, true],
  ["is deleted by a stored record that lists no deletions", { deleted: undefined }, false],
])("a user of which the old primary has neither an EtcdUser nor a deletion %s", async (_, fields, stays) => {
  await cutAndRevoke(true, fields);
  await course.failOver();
  expect(["gone", "uncopied"].map((name) => name in course.logins)).toEqual([stays, false]);
});

test("the record of another outage is deleted, and revokes nothing", async () => {
  await cutAndRevoke(true, { quorumLostAt: "2026-01-01T00:00:00Z" });
  const before = course.logins;
  await course.failOver();
  expect([course.logins, course.simulation.objects.find("secrets", "y.revocations")]).toEqual([before, undefined]);
});

test("a switchover deletes the record of an earlier failover", async () => {
  course = await LoginCourse.start(true);
  course.recordRevocations(ALLOWED);
  expect(await course.trySwitchover()).toBe(true);
  expect(course.simulation.objects.find("secrets", "y.revocations")).toBeUndefined();
});

test("a restore lets the member hash only two passwords at once", async () => {
  course = await LoginCourse.start(true);
  await course.addUsers(Object.fromEntries(Array.from({ length: 6 }, (_, index) => [`user${index}`, "Password"])));
  expect(await course.trySwitchover()).toBe(true);
  const { calls } = course.simulation.members;
  calls.length = 0;
  await course.restoreInPlace();
  const batches = calls.join(" ").match(/(userAdd ?)+/g);
  expect(Math.max(...batches.map((batch) => batch.trim().split(" ").length))).toBe(2);
});
