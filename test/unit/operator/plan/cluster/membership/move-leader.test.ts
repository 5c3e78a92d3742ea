import { expect, test } from "vitest";
import { leadFromIntact, moveLeader } from "#/operator/plan/cluster/membership/move-leader.ts";
import { NOW_MS, observed, pod, running } from "#/test/unit/operator/plan/observed.ts";
import { partner } from "../partner/sites.ts";

const operation = { type: "Rollout", phase: "DeletePod", target: "x-0", startedMs: NOW_MS, attempt: 1 };
const withFirst = (fields) => ({ pods: [pod(0, { process: running(0, fields) }), pod(1), pod(2)] });

test.each([
  ["transfers its leadership first", {}, "MoveLeader"],
  ["waits for an election if there is no leader", withFirst({ isLeader: false }), "Wait"],
  ["transfers nothing if it is unhealthy", withFirst({ healthy: false }), undefined],
  ["waits for no election in a standby", { ...withFirst({ isLeader: false }), partner: partner("Standby") }, undefined],
])("a member that is about to restart %s", (_, overrides, kind) => {
  expect(moveLeader(observed(3, overrides), "m0", "RolloutInProgress", operation)?.step.kind).toBe(kind);
});

test("an operation keeps its phase while a damaged leader transfers its leadership", () => {
  const damaged = withFirst({ damage: [{ file: "1.val", reason: "corrupt" }] });
  const observation = observed(3, { ...damaged, recorded: { clusterId: "c1", operation } });
  expect(leadFromIntact(observation)).toMatchObject({ step: { kind: "MoveLeader" }, operation });
});
