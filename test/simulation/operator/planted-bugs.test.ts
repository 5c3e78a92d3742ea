import { expect, test } from "vitest";
import { type Exploration, explore } from "./explorer.ts";
import { PLANTED_BUGS } from "./planted-bugs.ts";
import { RECOVERY_BUGS } from "./recovery-bugs.ts";
import { createExploration } from "./runs.ts";
import { healthyWorld } from "./world.ts";

const BUGS = [...PLANTED_BUGS, ...RECOVERY_BUGS];

test.each(BUGS)("detects a planner that $name within $statesMax states", ({ plan, violation, statesMax, ...run }) => {
  const { members } = run;
  const exploration = createExploration({ ...run, removed: "Tell" });
  const shrinkingByTwo = healthyWorld(members, members, 0);
  shrinkingByTwo.desiredSize = members - 2;
  const starts = members > 7 ? [shrinkingByTwo] : exploration.starts;
  const finding = exploreAndDescribe({ ...exploration, starts, plan });
  expect(finding).toMatch(violation);
  expect(Number(/found after (\d+) states/.exec(finding)?.[1])).toBeLessThanOrEqual(statesMax);
});

function exploreAndDescribe(exploration: Exploration): string {
  try {
    return `nothing in ${explore(exploration).states} states`;
  } catch (error) {
    return String(error);
  }
}

test("the real planner scales eleven members down to nine without a violation", () => {
  const start = healthyWorld(11, 11, 10);
  start.desiredSize = 9;
  const exploration = createExploration({ members: 11, faults: 0, removed: "Tell" });
  expect(explore({ ...exploration, starts: [start] }).states).toBeGreaterThan(10);
});
