import { expect, test, vi } from "vitest";
import { waitForCompletedRestore } from "#/test/e2e/harness/wait-for-phase.ts";

test("the wait for a restore ends at the first sight of a failure, with its message", async () => {
  const custom = vi.fn(() => Promise.resolve({ status: { phase: "Failed", message: "access denied" } }));
  await expect(waitForCompletedRestore({ objects: { custom } }, "r")).rejects.toThrow(
    "etcdrestores/r failed: access denied",
  );
  expect(custom).toHaveBeenCalledOnce();
});
