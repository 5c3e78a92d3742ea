import { expect, test } from "vitest";
import { budgetedBytes } from "../../../../../../operator/plan/cluster/lifecycle/template-fit.ts";

test.each([
  ["512Mi", undefined, 512],
  [2 ** 29, 2, 462],
  [undefined, 2, Infinity],
])("a memory limit of %s with %s I/O threads leaves %s MiB for the data", (limit, ioThreads, mebibytes) => {
  expect(budgetedBytes(limit, ioThreads)).toBe(mebibytes * 2 ** 20);
});
