import { onTestFinished, test } from "vitest";
import { courseSeeds, HAS_LONG_CASES } from "../../../../support/harness/test-seed.ts";
import { ReplacementCourse } from "./replacement-course.ts";

const CLUSTERS = [
  () => ReplacementCourse.start(1),
  () => ReplacementCourse.start(3),
  () => ReplacementCourse.start(5),
  () => ReplacementCourse.start(3),
  () => ReplacementCourse.startStandby(3),
];

test.each(courseSeeds(HAS_LONG_CASES ? 10 : 45))(
  "replaced data stays, the newest data wins and the status tells the descent, with seed %i",
  async (seed) => {
    const course = await CLUSTERS.at(seed % CLUSTERS.length)();
    onTestFinished(() => course.simulation.stop());
    await course.explore(seed, HAS_LONG_CASES ? 4 : 2);
  },
);
