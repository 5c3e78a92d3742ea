import { onTestFinished, test } from "vitest";
import { courseSeeds, HAS_LONG_CASES } from "#/test/support/harness/test-seed.ts";
import { DisasterCourse, PAIRS } from "./disaster-course.ts";

test.each(courseSeeds(HAS_LONG_CASES ? 9 : PAIRS))(
  "no disaster costs a last copy, makes a second primary or hides two histories, with seed %i",
  async (seed) => {
    const course = await DisasterCourse.start(2 + (seed % 2));
    onTestFinished(() => course.simulation.stop());
    await course.explore(seed, HAS_LONG_CASES ? 3 : 1);
  },
);
