import { expect, test } from "vitest";
import { fenceMessage } from "#/operator/plan/cluster/partner/fence.ts";
import { stoppedPrimary } from "./sites.ts";

const pausedSite = (overrides) => stoppedPrimary({}, undefined, { cluster: { paused: true }, ...overrides });

test("a paused site without pods is told how to lift its fence", () => {
  expect(fenceMessage(pausedSite({}))).toContain("set spec.paused to false");
});

test.each([
  ["its StatefulSet still has a replica", { statefulSet: { replicas: 1 } }],
  ["it is hibernated", { cluster: { paused: true, desired: 0 } }],
  ["it was never bootstrapped", { recorded: {} }],
  ["it is not paused", { cluster: { paused: false } }],
  ["it has no partner", { partner: undefined }],
])("a site is not fenced if %s", (_, overrides) => {
  expect(fenceMessage(pausedSite(overrides))).toBeUndefined();
});
