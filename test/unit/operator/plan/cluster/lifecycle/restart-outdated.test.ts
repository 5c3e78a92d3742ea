import { expect, test } from "vitest";
import { canRestartWithoutDataLoss, restartOutdated } from "#/operator/plan/cluster/lifecycle/restart-outdated.ts";
import { claim, observed, pod, running, unreachable, waiting } from "#/test/unit/operator/plan/observed.ts";

test.each([
  ["restarts ahead of the rollout if its member is unhealthy", false, "DeletePod"],
  ["waits for the rollout if its member is healthy", true, undefined],
])("an outdated pod that is not ready %s", (_, healthy, kind) => {
  const outdated = pod(2, { upToDate: false, ready: false, process: running(2, { healthy }) });
  expect(restartOutdated(observed(3, { pods: [pod(0), pod(1), outdated] }))?.step.kind).toBe(kind);
});

test.each([
  ["may restart if the others can replace its member", pod(1), unreachable(2), true],
  ["must not restart without a quorum", unreachable(1), unreachable(2), false],
  ["may restart without a quorum if its volume is empty", unreachable(1), waiting(2, "Empty"), true],
])("a pod whose claim is being deleted %s", (_, second, last, expected) => {
  const claims = [claim(0), claim(1), claim(2, { terminating: true })];
  expect(canRestartWithoutDataLoss(observed(3, { pods: [pod(0), second, last], claims }), last)).toBe(expected);
});
