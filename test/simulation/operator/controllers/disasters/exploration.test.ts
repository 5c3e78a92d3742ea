import { test } from "vitest";
import { DisasterCourse, PAIRS } from "./disaster-course.ts";

const COURSES = Number(process.env["KVORUM_DISASTER_COURSES"] ?? PAIRS);
const FIRST_SEED = Number(process.env["KVORUM_SEED"] ?? 1);
const EPISODES = COURSES > PAIRS ? 3 : 1;

test.each(Array.from({ length: COURSES }, (_, index) => FIRST_SEED + index))(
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
