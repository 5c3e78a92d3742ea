import { expect, onTestFinished, test } from "vitest";
import { seededRandom } from "#/server/lib/base/prng.ts";
import { courseSeeds } from "#/test/support/harness/test-seed.ts";
import { LoginCourse } from "./login-course.ts";

const NAMES = ["a", "b", "c", "d"];

/** Plays the history of the old primary's EtcdUsers during a cut. Returns what the plugin then reads there. */
function changeDuringCut(random) {
  let declared = Object.fromEntries(NAMES.map((name) => [name, { password: "first" }]));
  let deleted = [];
  for (let count = 1 + random.below(4); count > 0; count--) {
    const name = NAMES[random.below(NAMES.length)];
    const move = ["loseNamespace", "delete", "create", "changePassword"][random.below(4)];
    if (move === "loseNamespace") [declared, deleted] = [{}, []];
    else if (move === "delete" && declared[name]) {
      delete declared[name];
      deleted.push(name);
    } else if (move === "create" || declared[name]) {
      declared[name] = { password: `password ${count}` };
      deleted = deleted.filter((other) => other !== name);
    }
  }
  return { declared, deleted };
}

test.each(courseSeeds(8))(
  "a failover deletes exactly the users whose deletion is recorded, with seed %i",
  async (seed) => {
    const random = seededRandom(seed);
    const course = await LoginCourse.start();
    onTestFinished(() => course.stop());
    await course.addUsers(Object.fromEntries(NAMES.map((name) => [name, "Password"])));
    // The standby's site has lost these EtcdUsers, or has never had them.
    const { objects } = course.simulation;
    for (const name of NAMES.filter(() => random.below(3) === 0)) {
      objects.patch("users", name, { metadata: { finalizers: [] } });
      objects.delete("users", name);
    }
    await course.cutLink();
    const { declared, deleted } = changeDuringCut(random);
    course.recordRevocations(declared, { deleted });
    await course.failOver(random.below(2) === 0 ? {} : { storeRef: { name: "s" } });
    const passwords = NAMES.map((name) => course.logins[name]?.password);
    expect(passwords).toEqual(
      NAMES.map((name) =>
        deleted.includes(name) ? undefined : expect.stringContaining(declared[name]?.password ?? "first"),
      ),
    );
  },
);
