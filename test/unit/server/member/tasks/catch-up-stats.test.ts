import { expect, test } from "vitest";
import { CatchUpStats } from "#/server/member/tasks/catch-up-stats.ts";

test("of two steps that overlap, the later one is shown until it ends, and the bytes of both count", () => {
  const stats = new CatchUpStats();
  stats.begin("ReceivingSnapshot");
  stats.begin("Defragmenting");
  stats.setTotal("Defragmenting", 10);
  stats.add("Defragmenting", 4);
  stats.setTotal("ReceivingSnapshot", 100);
  stats.add("ReceivingSnapshot", 30);
  stats.end("ReceivingSnapshot");
  const task = { step: "Defragmenting", doneBytes: 4, totalBytes: 10 };
  expect(stats).toEqual({ snapshots: 1, bytes: 34, task });
  stats.end("Defragmenting");
  stats.end("Defragmenting");
  expect(stats.task).toBeUndefined();
});
