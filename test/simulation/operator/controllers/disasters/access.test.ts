import { afterEach, expect, onTestFinished, test, vi } from "vitest";
import { AuthStore } from "#/server/state/auth/auth-store.ts";
import { DomainError } from "#/server/lib/base/domain-error.ts";
import { seededRandom } from "#/server/lib/base/prng.ts";
import { courseSeeds } from "#/test/support/harness/test-seed.ts";
import { AccessCourse } from "./access-course.ts";
import { copyUsers, MANUAL_USER } from "./user-moves.ts";

const COURSES = 12;
const AUTH_ON = { auth: { enabled: true } };

let course;
afterEach(() => course.simulation.stop());

const hasAuth = (site) => course.users(site).isEnabled;
const isHeld = () => course.waitingSeed !== undefined && course.simulation.members.isHeld(course.waitingSeed);

/** Returns a function that acts in the first round in which the seed runs with restored data. */
function onceSeeded(act) {
  let hasActed = false;
  return () => {
    if (hasActed || !course.waitingSeed) return;
    hasActed = true;
    act(course.waitingSeed);
  };
}

test.each(courseSeeds(COURSES))(
  "no client gains access through a restore, its undo or a recovery, with seed %i",
  async (seed) => {
    const random = seededRandom(seed);
    course = await AccessCourse.start({ replicas: 2, ...(seed % 2 === 0 && AUTH_ON) });
    const { simulation, objects, moves } = course;
    const oldUsers = copyUsers(course.users());
    for (let episode = 0; episode < 2; episode++) {
      for (let changes = 1 + random.below(2); changes > 0; changes--) {
        moves.changeUsers("x", random);
        await simulation.settle();
      }
      const isRecovery = episode === 0 && seed % 3 === 0;
      // Without a quorum, the operator cannot ask whether authentication is on.
      if (!isRecovery && random.below(3) === 0) await simulation.settle({ auth: null });
      const setback = [
        () => {},
        ({ podName }) => objects.delete("pods", podName),
        () => moves.changeUsers("x", { below: (limit) => (limit === 4 ? 0 : random.below(limit)) }),
      ][random.below(3)];
      if (isRecovery) await course.recoverFromOldData(oldUsers);
      else if (episode === 1 && seed % 3 === 1) await course.undoRestore(onceSeeded(setback));
      else await course.restore(undefined, onceSeeded(setback));
    }
    expect(course.rule.judged).toBe(2);
  },
);

test("the users are right before a second member joins, and one that cannot be applied blocks no other", async () => {
  course = await AccessCourse.start({ replicas: 3 });
  const { simulation, objects } = course;
  await simulation.settle(AUTH_ON);
  objects.patch("users", "x-b", { spec: { roles: ["missing"] } });
  let first;
  await course.restore(undefined, () => {
    const raft = simulation.members.allRafts.find(({ users }) => course.moves.seeds.has(users));
    if (raft && !course.waitingSeed) first ??= { members: raft.members.length, hasAuth: raft.isAuthEnabled };
  });
  expect(first).toEqual({ members: 1, hasAuth: true });
  expect(course.login("x-a").keys).toEqual(["/1"]);
  const events = objects.list("events").filter(({ reason }) => reason === "UsersRemoved");
  expect(events.map(({ note }) => note.split(": ")[1])).toEqual(["x-b"]);
});

test("a user that is created again for certificates loses the password of its predecessor", async () => {
  course = await AccessCourse.start(AUTH_ON);
  const { metadata, spec } = course.objects.get("users", "x-b");
  course.objects.delete("users", "x-b");
  await course.simulation.settle();
  const { name, namespace } = metadata;
  course.objects.create("users", { metadata: { name, namespace }, spec: { ...spec, login: "Certificate" } });
  await course.simulation.settle();
  await course.restore();
  expect(course.login("x-b").password).toBe("");
});

test("a cluster without authentication never refuses its clients, and still loses its deleted users", async () => {
  course = await AccessCourse.start();
  course.objects.delete("users", "x-a");
  await course.simulation.settle();
  await course.restore(undefined, () => expect(isHeld()).toBe(false));
  expect([hasAuth(), course.users().userNames]).toEqual([false, [MANUAL_USER, "x-b", "x-c"]]);
});

test.each([
  [null, true],
  [{ enabled: false }, false],
])("with spec.auth %j, a backup with authentication on ends as %s", async (auth, isEnabled) => {
  course = await AccessCourse.start(AUTH_ON);
  await course.simulation.settle({ auth: { enabled: false } });
  await course.simulation.settle({ auth });
  let first;
  await course.restore(undefined, () => {
    if (course.moves.seeds.has(course.users() ?? {}) && !isHeld()) first ??= { isEnabled: hasAuth() };
  });
  expect([first.isEnabled, hasAuth()]).toEqual([isEnabled, isEnabled]);
});

test("authentication stays on in a cluster with neither spec.auth nor EtcdUsers", async () => {
  course = await AccessCourse.start();
  for (const { metadata } of course.objects.list("users")) course.objects.delete("users", metadata.name);
  await course.simulation.settle(AUTH_ON);
  await course.simulation.settle({ auth: null });
  await course.restore();
  expect(hasAuth()).toBe(true);
});

test("a new cluster keeps the users that it has no EtcdUsers for, and starts with its spec.auth", async () => {
  course = await AccessCourse.start();
  course.simulation.beforeReconcile = undefined;
  await course.restore({ clusterName: "copy", template: { replicas: 1, storage: { size: "1Gi" }, ...AUTH_ON } }, () => {
    if (course.users("copy")) expect(isHeld() || hasAuth("copy")).toBe(true);
  });
  expect(course.users("copy").userNames).toEqual([MANUAL_USER, "root", "x-a", "x-b", "x-c"]);
  expect(course.login("x-b", "copy")).toEqual(course.login("x-b"));
});

test("a restore into a new cluster is not complete while the clients are refused", async () => {
  course = await AccessCourse.start();
  course.simulation.beforeReconcile = undefined;
  const failing = vi.spyOn(AuthStore.prototype, "enable").mockImplementation(() => {
    throw new DomainError("timeout");
  });
  onTestFinished(() => failing.mockRestore());
  let rounds = 0;
  const template = { replicas: 1, storage: { size: "1Gi" }, ...AUTH_ON };
  await course.restore({ clusterName: "copy", template }, () => isHeld() && ++rounds === 20 && failing.mockRestore());
  expect(hasAuth("copy")).toBe(true);
});

test("a restore finishes whose permit came from an operator that knew no hold", async () => {
  course = await AccessCourse.start();
  course.simulation.beforeReconcile = undefined;
  await course.simulation.settle(AUTH_ON);
  const forgetHold = ({ disk }) => {
    delete disk.permit.holdsClients;
    course.objects.setStatus("clusters", "x", { pendingAccess: null });
  };
  await course.restore(undefined, onceSeeded(forgetHold));
  expect(hasAuth()).toBe(true);
});

test("a member whose status was lost while it held its clients is corrected, and admits them", async () => {
  course = await AccessCourse.start(AUTH_ON);
  course.objects.delete("users", "x-a");
  await course.simulation.settle();
  await course.restore(
    undefined,
    onceSeeded(() => course.objects.setStatus("clusters", "x", { pendingAccess: null })),
  );
  expect([isHeld(), course.rule.judged]).toEqual([false, 1]);
});
