import { expect, test } from "vitest";
import { readMeasuredSeconds } from "#/tools/verify/measured-seconds.ts";
import { resultNames, LISTS } from "#/tools/verify/lists.ts";

const measured = readMeasuredSeconds();
const names = LISTS.nightly.flatMap(resultNames);

test("each nightly step and scenario has a measured duration", () => {
  expect(
    names.filter((name) => measured[name] === undefined),
    "run these, and add their seconds to tools/verify/measured-seconds.json",
  ).toEqual([]);
});

test("the nightly list takes at most six hours", () => {
  const seconds = names.reduce((sum, name) => sum + (measured[name] ?? 0), 0);
  expect(seconds, "move a step to tools/verify/steps/release.ts").toBeLessThanOrEqual(6 * 3600);
});
