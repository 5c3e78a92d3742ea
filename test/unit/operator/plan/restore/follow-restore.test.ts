import { expect, test } from "vitest";
import { followRestore } from "../../../../../operator/plan/restore/follow-restore.ts";
import { progressStatus } from "../../../../../operator/plan/restore/restore-status.ts";
import { etcdCluster } from "../../../../support/operator-objects.ts";

test("a restore retries for an hour from its first failure, across Jobs", () => {
  const restore = { metadata: {}, spec: {}, status: {} };
  const at = (minutes: number, reason?: string): string => {
    const nowMs = minutes * 60_000;
    const fetch = { kind: "Running", problem: reason && { reason, message: reason } };
    const step = followRestore({ nowMs, restore, fetch } as never, etcdCluster());
    if (step.kind === "Wait") restore.status = progressStatus(restore as never, step, nowMs);
    return step.kind;
  };
  expect([at(0, "Unschedulable"), at(1), at(70, "Stalled"), at(80), at(129, "Stalled")]).not.toContain("Fail");
  expect(at(130, "Stalled")).toBe("Fail");
});
