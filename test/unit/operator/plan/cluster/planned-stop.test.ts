import { expect, test } from "vitest";
import { isResuming, plannedStop } from "#/operator/plan/cluster/planned-stop.ts";
import { NOW_MS, observed, pod, unreachable } from "../observed.ts";

const ROLLOUT = { type: "Rollout", phase: "DeletePod", target: "x-0", startedMs: NOW_MS, attempt: 1 };
const RESUME = { ...ROLLOUT, type: "Resume" };
const STOPPED = { replicas: 0 };

test.each([
  ["one of two members restarts", [unreachable(0), pod(1)], ROLLOUT, "RolloutInProgress"],
  ["the restart has not begun", [unreachable(0), pod(1)], { ...ROLLOUT, phase: "MoveLeader" }, undefined],
  ["the other of two members is down", [pod(0), unreachable(1)], ROLLOUT, undefined],
  ["one of three members restarts", [unreachable(0), pod(1), pod(2)], ROLLOUT, undefined],
])("a rollout explains a missing quorum only if its restart alone causes that: %s", (_, pods, operation, reason) => {
  expect(plannedStop(observed(pods.length, { pods, recorded: { operation } }))?.reason).toBe(reason);
});

test.each([
  ["are about to start", { statefulSet: STOPPED }, true],
  ["have just started", { recorded: { operation: RESUME } }, true],
  ["started two minutes ago", { recorded: { operation: { ...RESUME, startedMs: NOW_MS - 120_000 } } }, false],
  ["lost their quorum before", { statefulSet: STOPPED, recorded: { quorumLostAt: "2026-01-01T00:00:00Z" } }, false],
])(
  "a resumption excuses a missing quorum only at first, and hides no outage: the members %s",
  (_, overrides, expected) => {
    expect(isResuming(observed(3, overrides))).toBe(expected);
  },
);
