import { expect, test } from "vitest";
import type { Authentication, Observation } from "../../../../../operator/plan/cluster/observation.ts";
import { plan } from "../../../../../operator/plan/plan.ts";
import type { TlsMode } from "../../../../../operator/types/cluster-spec/tls-schema.ts";
import { describeDecision } from "../../../../simulation/operator/plan-runner.ts";
import { observed, pod, unreachable } from "../observed.ts";

function withAuth(auth: Partial<Authentication>, mode: TlsMode = "Required", overrides: Partial<Observation> = {}) {
  return observed(3, { cluster: { tls: { mode }, auth: { keepsTls: false, ...auth } }, ...overrides });
}

const OUTDATED = { pods: [pod(0), pod(1), pod(2, { upToDate: false })] };

test.each<readonly [situation: string, observation: Observation, step: string]>([
  ["wanted and off", withAuth({ desired: true, isOn: false }), "EnableAuth"],
  [
    "wanted while the application of an EtcdUser would be cut off",
    withAuth({ desired: true, isOn: false, waitsFor: "shop" }),
    "Wait ChangingAuthentication",
  ],
  ["wanted and on", withAuth({ desired: true, isOn: true }), "None AsWanted"],
  ["not wanted and on", withAuth({ desired: false, isOn: true }), "DisableAuth"],
  ["not wanted and off", withAuth({ desired: false, isOn: false }), "None AsWanted"],
  ["on, and nobody says what is wanted", withAuth({ isOn: true }), "None AsWanted"],
  [
    "wanted while a member takes plain clients",
    withAuth({ desired: true, isOn: false }, "Optional"),
    "Wait ChangingAuthentication",
  ],
  [
    "wanted while nobody wants TLS alone",
    withAuth({ desired: true, isOn: false, lacksTls: true }, "Optional"),
    "Wait TlsNeeded",
  ],
  ["wanted, and no member says how it is", withAuth({ desired: true }), "Wait ChangingAuthentication"],
  ["wanted during a rollout", withAuth({ desired: true, isOn: false }, "Required", OUTDATED), "DeletePod x-2"],
  ["not wanted during a rollout", withAuth({ desired: false, isOn: true }, "Required", OUTDATED), "DisableAuth"],
  [
    "on while TLS is to go, and nobody has said that it may go off",
    withAuth({ isOn: true, keepsTls: true }, "Optional"),
    "Wait TlsNeeded",
  ],
  [
    "not wanted, without a quorum",
    withAuth({ desired: false, isOn: true }, "Required", {
      members: undefined,
      pods: [pod(0), unreachable(1), unreachable(2)],
    }),
    "Wait QuorumLost",
  ],
])("authentication %s", (_situation, observation, step) => {
  expect(describeDecision(plan(observation))).toBe(step);
});

test("what is in flight goes on after authentication is off", () => {
  const operation = { type: "Rollout", phase: "DeletePod", target: "x-1", startedMs: 1, attempt: 1 } as const;
  const observation = withAuth({ desired: false, isOn: true }, "Required", {
    recorded: { clusterId: "c1", operation },
  });
  expect(plan(observation).operation).toEqual(operation);
});
