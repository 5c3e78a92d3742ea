import { expect, test } from "vitest";
import { renewalResult } from "#/operator/plugin/commands/renew.ts";

const claim = (ordinal: number, generation: string) => ({
  metadata: { name: `data-a-${ordinal}`, uid: `${generation}${ordinal}` },
});

test.each([
  [[claim(2, "new"), claim(3, "old")], undefined],
  [[claim(2, "new"), claim(3, "new")], "replaced data-a-2, data-a-3"],
  [[claim(2, "new")], "replaced data-a-2; a scale-down deleted data-a-3"],
  [[], "replaced no PVC; a scale-down deleted data-a-2, data-a-3"],
])("renew reports a claim as replaced only if a new claim exists (%#)", (current, result) => {
  expect(renewalResult([claim(2, "old"), claim(3, "old")], current)).toBe(result);
});
