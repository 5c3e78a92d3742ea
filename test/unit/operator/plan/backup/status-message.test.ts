import { expect, test } from "vitest";
import { waitingSince } from "#/operator/plan/backup/status-message.ts";
import { followRestore } from "#/operator/plan/restore/follow-restore.ts";
import { progressStatus } from "#/operator/plan/restore/restore-status.ts";
import { etcdCluster, etcdRestore } from "#/test/support/operator/operator-objects.ts";

const NOW_MS = Date.parse("2026-01-02T03:04:05Z");

test("a wait keeps its start time until its message changes", () => {
  const first = waitingSince(undefined, "y-1 joins", NOW_MS);
  expect(first).toBe("y-1 joins (since 2026-01-02T03:04:05Z)");
  expect(waitingSince(first, "y-1 joins", NOW_MS + 60_000)).toBe(first);
  expect(waitingSince(first, "y-2 joins", NOW_MS + 60_000)).toBe("y-2 joins (since 2026-01-02T03:05:05Z)");
});

test("a message that has a start time gets no second one", () => {
  const message = "y-1 has been catching up since 2026-01-02T03:04:00Z, and will then be promoted";
  const conditions = [{ type: "Ready", status: "False", reason: "LearnerCatchingUp", message }];
  const cluster = { ...etcdCluster(), status: { clusterID: "c1", conditions } };
  const restore = etcdRestore();
  const step = followRestore({ restore, cluster, fetch: { kind: "Restored" } }, cluster);
  expect(progressStatus(restore, step, NOW_MS).message).toBe(`x: 0 of 3 members are ready (${message})`);
});
