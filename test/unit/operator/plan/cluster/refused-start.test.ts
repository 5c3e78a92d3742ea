import { expect, test } from "vitest";
import type { Pod } from "#/operator/plan/cluster/observation.ts";
import { plan } from "#/operator/plan/plan.ts";
import { claim, NOW_MS, observed, pod } from "../observed.ts";

const ROLLOUT = { type: "Rollout", phase: "DeletePod", target: "x-0", startedMs: NOW_MS, attempt: 1 } as const;

function refusing(ordinal: number, overrides: Partial<Pod> = {}): Pod {
  const damage = [{ file: "5.ldb", reason: "corrupt" }];
  const process = { kind: "Starting", memberId: `m${ordinal}`, damage, refusesToStart: true } as const;
  return pod(ordinal, { process, ...overrides });
}

test.each([
  ["in a rollout", { operation: ROLLOUT }],
  ["outside a rollout", {}],
])("without a quorum, a new template reaches a member that refuses to start %s", (_, recorded) => {
  const pods = [refusing(0, { upToDate: false })];
  const { step } = plan(observed(1, { pods, members: undefined, recorded: { clusterId: "c1", ...recorded } }));
  expect(step).toEqual({ kind: "DeletePod", name: "x-0", uid: "p0" });
});

test.each([
  ["is up to date", refusing(0), claim(0)],
  ["would lose its volume", refusing(0, { upToDate: false }), claim(0, { terminating: true })],
])("without a quorum, a member that refuses to start keeps its pod if it %s", (_, only, volume) => {
  expect(plan(observed(1, { pods: [only], claims: [volume], members: undefined })).step.kind).toBe("Wait");
});

test("a member that refuses to start stalls a rollout as soon as one that crashes", () => {
  const pods = [pod(0, { upToDate: false }), pod(1, { upToDate: false }), refusing(2, { sinceMs: NOW_MS - 120_000 })];
  expect(plan(observed(3, { pods })).reason).toBe("RolloutStalled");
});
