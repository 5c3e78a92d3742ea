import { expect, test } from "vitest";
import { isBackingOff, refusalKey, seriousRefusals } from "#/operator/plan/cluster/refusal-backoff.ts";
import { NOW_MS, observed } from "../observed.ts";

test.each(["DeleteClaim", "MarkClaim"])("a refused %s delays that step only for the same claim", (kind) => {
  const refusals = [{ key: refusalKey({ kind, ordinal: 1 }), retryAtMs: NOW_MS + 1 }];
  expect([1, 2].map((ordinal) => isBackingOff(observed(3, { refusals }), { kind, ordinal }))).toEqual([true, false]);
});

test.each([
  ["the volume can be replaced instead", true, "the storageclass must support resize", false],
  ["the spec allows no replacement", false, "the storageclass must support resize", true],
  ["it has another cause", true, "exceeded quota", true],
])("a refused expansion is serious unless a new volume solves it: %s", (_, renewsVolumes, message, isSerious) => {
  const refusals = [{ key: "ApplyObject PersistentVolumeClaim data-x-0", message }];
  expect(seriousRefusals(observed(1, { cluster: { renewsVolumes }, refusals }))).toEqual(isSerious ? refusals : []);
});
