import { expect, test } from "vitest";
import type { Authentication, Observation } from "#/operator/plan/cluster/observation.ts";
import { plan } from "#/operator/plan/plan.ts";
import type { TlsMode } from "#/operator/types/cluster-spec/tls-schema.ts";
import { describeDecision } from "#/test/simulation/operator/plan-runner.ts";
import { observed, pod, unreachable } from "../observed.ts";

function withAuth(auth: Partial<Authentication>, mode: TlsMode = "Required", overrides: Partial<Observation> = {}) {
  return observed(3, { cluster: { tls: { mode }, auth: { keepsTls: false, ...auth } }, ...overrides });
}

const OUTDATED = { pods: [pod(0), pod(1), pod(2, { upToDate: false })] };

test.each<readonly [situation: string, observation: Observation, step: string]>([
  ["is enabled when the spec requests it", withAuth({ desired: true, isEnabled: false }), "EnableAuth"],
  [
    "is not enabled while that would lock out an EtcdUser's application",
    withAuth({ desired: true, isEnabled: false, unreadyUser: "shop" }),
    "Wait ChangingAuthentication",
  ],
  ["stays on if the spec enables it", withAuth({ desired: true, isEnabled: true }), "None AsWanted"],
  ["is disabled when the spec requests it", withAuth({ desired: false, isEnabled: true }), "DisableAuth"],
  ["stays off if the spec disables it", withAuth({ desired: false, isEnabled: false }), "None AsWanted"],
  ["stays on if the spec does not mention it", withAuth({ isEnabled: true }), "None AsWanted"],
  [
    "is not enabled while a member accepts plaintext clients",
    withAuth({ desired: true, isEnabled: false }, "Optional"),
    "Wait ChangingAuthentication",
  ],
  [
    "is not enabled if the spec does not require TLS",
    withAuth({ desired: true, isEnabled: false, lacksTls: true }, "Optional"),
    "Wait TlsNeeded",
  ],
  ["is not enabled while no member reports its state", withAuth({ desired: true }), "Wait ChangingAuthentication"],
  [
    "is enabled only after a rollout",
    withAuth({ desired: true, isEnabled: false }, "Required", OUTDATED),
    "DeletePod x-2",
  ],
  [
    "is disabled even during a rollout",
    withAuth({ desired: false, isEnabled: true }, "Required", OUTDATED),
    "DisableAuth",
  ],
  [
    "blocks the removal of TLS unless the spec disables authentication too",
    withAuth({ isEnabled: true, keepsTls: true }, "Optional"),
    "Wait TlsNeeded",
  ],
  [
    "is not disabled without a quorum",
    withAuth({ desired: false, isEnabled: true }, "Required", {
      members: undefined,
      pods: [pod(0), unreachable(1), unreachable(2)],
    }),
    "Wait QuorumLost",
  ],
])("authentication %s", (_situation, observation, step) => {
  expect(describeDecision(plan(observation))).toBe(step);
});

test("disabling authentication preserves the operation in progress", () => {
  const operation = { type: "Rollout", phase: "DeletePod", target: "x-1", startedMs: 1, attempt: 1 } as const;
  const observation = withAuth({ desired: false, isEnabled: true }, "Required", {
    recorded: { clusterId: "c1", operation },
  });
  expect(plan(observation).operation).toEqual(operation);
});
