import { expect, test } from "vitest";
import { plan } from "#/operator/plan/plan.ts";
import { NOW_MS, observed, pod, running } from "../observed.ts";

const process = running(1, { healthy: false, impairment: "NoLeader" });
const outdated = [pod(0, { upToDate: false }), pod(1, { upToDate: false, process }), pod(2, { upToDate: false })];

test("a rollout waits for an impaired member, and does not restart it", () => {
  const { step, message } = plan(observed(3, { pods: outdated }));
  expect(step.kind).toBe("Wait");
  expect(message).toContain("x-1 is impaired (NoLeader)");
});

test("reverting a template restarts the member that the template has impaired", () => {
  const operation = { type: "Rollout", phase: "DeletePod", target: "x-1", startedMs: NOW_MS, attempt: 1 } as const;
  const { step } = plan(observed(3, { pods: outdated, recorded: { clusterId: "c1", operation } }));
  expect(step).toMatchObject({ kind: "DeletePod", name: "x-1" });
});

test("a scale-down does not count on an impaired member", () => {
  const observation = observed(3, { cluster: { desired: 2 }, pods: [pod(0), pod(1, { process }), pod(2)] });
  expect(plan(observation)).toMatchObject({ step: { kind: "Wait" }, reason: "MembershipBlocked" });
});

test.each([
  ["has not restarted yet", { type: "Rollout", phase: "MoveLeader", target: "x-1" }],
  ["is not at", { type: "Rollout", phase: "DeletePod", target: "x-2" }],
  ["is no cause for", { type: "Replace", phase: "DeletePod", target: "x-1" }],
])("an impaired member that the rollout %s is left running", (_, operation) => {
  expect(plan(observed(3, { pods: outdated, recorded: { clusterId: "c1", operation } })).step.kind).toBe("Wait");
});
