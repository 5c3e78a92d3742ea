import { test } from "vitest";
import { courseSeeds, HAS_LONG_CASES } from "../../../../support/harness/test-seed.ts";
import { DisasterCourse, PAIRS } from "./disaster-course.ts";
import { ReplacementCourse } from "./replacement-course.ts";

const SEEDS = courseSeeds(HAS_LONG_CASES ? 9 : PAIRS);
const EPISODES = HAS_LONG_CASES ? 3 : 1;
const CLUSTERS = [
  () => ReplacementCourse.start(1),
  () => ReplacementCourse.start(3),
  () => ReplacementCourse.start(5),
  () => ReplacementCourse.start(3),
  () => ReplacementCourse.startStandby(3),
];

async function explore(course, seed, episodes) {
  try {
    await course.explore(seed, episodes);
  } finally {
    course.simulation.stop();
  }
}

test.each(SEEDS)(
  "replaced data stays, the newest data wins and the status tells the descent, with seed %i",
  async (seed) => explore(await CLUSTERS.at(seed % CLUSTERS.length)(), seed, EPISODES + 1),
);

test.each(SEEDS)(
  "no disaster costs a last copy, makes a second primary or hides two histories, with seed %i",
  async (seed) => explore(await DisasterCourse.start(2 + (seed % 2)), seed, EPISODES),
);
