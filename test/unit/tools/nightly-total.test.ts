import { expect, test } from "vitest";
import { readMeasuredSeconds } from "../../../tools/verify/measured-seconds.ts";
import { resultNames, TIERS } from "../../../tools/verify/tiers.ts";

const measured = readMeasuredSeconds();
const names = TIERS.nightly.flatMap(resultNames);

test("each nightly step and scenario has a measured duration", () => {
  expect(
    names.filter((name) => measured[name] === undefined),
    "run these, and save their durations with tools/verify/save-durations.ts",
  ).toEqual([]);
});

test("the nightly list takes at most six hours", () => {
  const seconds = names.reduce((sum, name) => sum + (measured[name] ?? 0), 0);
  expect(seconds, "move a step to tools/verify/steps/release.ts").toBeLessThanOrEqual(6 * 3600);
});
