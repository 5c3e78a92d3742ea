import { expect, onTestFinished, test } from "vitest";
import { courseSeeds, HAS_LONG_CASES } from "#/test/support/harness/test-seed.ts";
import { ReplacementCourse } from "./replacement-course.ts";

const CLUSTERS = [
  () => ReplacementCourse.start(1),
  () => ReplacementCourse.start(3),
  () => ReplacementCourse.start(5),
  () => ReplacementCourse.start(3),
  () => ReplacementCourse.startStandby(3),
];

// Few random courses leave a standby with two members of which each is ahead in one respect.
test.each([0, 1])(
  "the advised failover gives up nothing if y-%i has the shorter log and the higher revision",
  async (behind) => {
    const course = await ReplacementCourse.startStandby(3);
    onTestFinished(() => course.simulation.stop());
    await course.play("write", ["x"], 1);
    await course.play("stopPod", ["y", behind], 2);
    await course.play("write", ["x"], 1);
    const { history } = course.moves.primaryOf("x");
    await course.play("loseSite", ["x"], 1);
    await course.play("runOnly", ["y", 0, 1]);
    await course.play("lagBehindLog", ["y"], 2);
    expect(await course.recoverAsAdvised()).toBe(true);
    expect(course.moves.cluster("y").spec.recovery.insteadOf).toBeUndefined();
    await course.play("wait");
    expect(course.moves.primaryOf("y").history).toEqual(history);
  },
);

test.each(courseSeeds(HAS_LONG_CASES ? 10 : 45))(
  "replaced data stays, the newest data wins and the status tells the descent, with seed %i",
  async (seed) => {
    const course = await CLUSTERS.at(seed % CLUSTERS.length)();
    onTestFinished(() => course.simulation.stop());
    await course.explore(seed, HAS_LONG_CASES ? 4 : 2);
  },
);
