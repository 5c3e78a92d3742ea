import { test } from "vitest";
import { HAS_LONG_CASES, TEST_SEED } from "../../../../support/harness/test-seed.ts";
import { DisasterCourse, PAIRS } from "./disaster-course.ts";

const COURSES = HAS_LONG_CASES ? 9 : PAIRS;
const EPISODES = HAS_LONG_CASES ? 3 : 1;

test.each(Array.from({ length: COURSES }, (_, index) => TEST_SEED + index))(
  "no disaster costs a last copy, makes a second primary or hides two histories, with seed %i",
  async (seed) => {
    const course = await DisasterCourse.start(2 + (seed % 2));
    try {
      await course.explore(seed, EPISODES);
    } finally {
      course.simulation.stop();
    }
  },
);
