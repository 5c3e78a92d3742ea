import { expect, test } from "vitest";
import { autoGrowSize, growthNote } from "#/operator/plan/cluster/space/auto-grow.ts";
import { claim } from "#/test/unit/operator/plan/observed.ts";
import { filled, GIB } from "./sized.ts";

const autoGrowLimit = "10Gi";

test.each([
  ["grow by half once a member uses 80%", [10, 80], {}, "3Gi"],
  ["stay below 80%", [79], {}, "2Gi"],
  ["grow only up to the limit", [80], { autoGrowLimit: "2500Mi" }, "2500Mi"],
  ["stay at the limit", [80], { autoGrowLimit: "2Gi" }, "2Gi"],
  ["stay while the cluster is paused", [80], { paused: true }, "2Gi"],
  ["have no size without autoGrow", [80], { autoGrowLimit: undefined }, undefined],
  ["wait until the quota has followed the last growth", [99], { autoGrowSize: "3Gi" }, "3Gi"],
  ["grow from what the provider has granted", [80], { member: { dbSizeQuota: 2 * GIB } }, "6Gi"],
  ["stay if the provider has granted the limit", [80], { member: { dbSizeQuota: 5 * GIB } }, "2Gi"],
  [
    "follow a lower limit before they have grown",
    [10],
    { autoGrowSize: "4Gi", autoGrowLimit: "3Gi", volume: { size: "4Gi", capacity: "2Gi" } },
    "3Gi",
  ],
  [
    "keep the size that the quota needs",
    [10],
    { autoGrowSize: "6Gi", autoGrowLimit: undefined, member: { dbSizeQuota: 2 * GIB } },
    "4Gi",
  ],
  ["keep their size while no member reports its quota", [], { autoGrowSize: "6Gi", autoGrowLimit: "3Gi" }, "6Gi"],
  ["keep their size without a claim", [80], { autoGrowSize: "6Gi", volume: { terminating: true } }, "6Gi"],
])("the volumes %s", (_, percentages, options, size) => {
  expect(autoGrowSize(filled(percentages, { autoGrowLimit, ...options }))).toBe(size);
});

test("the smallest of the cluster's own claims gives the size", () => {
  const claims = [
    claim(0, { size: "10Gi" }),
    claim(1, { size: "4Gi", capacity: "5Gi" }),
    claim(2, { size: "3Gi", isOwned: false }),
    claim(3),
  ];
  expect(autoGrowSize({ ...filled([10], { autoGrowLimit }), claims })).toBe("4Gi");
});

test.each([
  ["2Gi", undefined],
  ["3Gi", "3Gi"],
])("the size %s is no new expansion for claims of 2Gi after %s was recorded", (size, recorded) => {
  expect(growthNote(filled([80], { autoGrowSize: recorded }), size)).toBeUndefined();
});

test.each([
  [undefined, /to 3Gi; .* larger quota$/],
  [{ indexBytes: 99, indexLimitBytes: 150 }, /to 3Gi; .* larger quota$/],
  [{ indexBytes: 100, indexLimitBytes: 150 }, /to 3Gi; .* raise spec.resources.limits.memory$/],
])("an expansion warns if the key index cannot grow with it: %j", (space, note) => {
  expect(growthNote(filled([80], { member: { space } }), "3Gi")).toMatch(note);
});
