import { expect, test } from "vitest";
import { noSpaceText } from "#/operator/plan/cluster/space/no-space-text.ts";
import { filled } from "./sized.ts";

test.each([
  ["Automatic", {}, /the operator then defragments/],
  ["Automatic", undefined, /run etcdctl alarm disarm$/],
  [undefined, {}, /run etcdctl alarm disarm$/],
  ["Automatic", { isMemoryFull: true }, /^the key index of x-0 /],
  ["Automatic", { hasDefragmentationFailed: true }, /the defragmentation of x-0 failed/],
])("NOSPACE promises the operator's help only if it can help: mode %s, report %j", (defragment, space, text) => {
  const observation = filled([100], { defragment, member: { space } });
  expect(noSpaceText(observation, observation.pods[0])).toMatch(text);
});
