import { expect, test } from "vitest";
import { skippedStatus } from "#/operator/plan/restore/restore-status.ts";
import { etcdRestore } from "#/test/support/operator/operator-objects.ts";

test("a skipped restore counts as complete, and says how to restore again", () => {
  expect(skippedStatus(etcdRestore({ inPlace: true }), 0)).toMatchObject({
    phase: "Completed",
    observedGeneration: 1,
    message: expect.stringMatching(/EtcdRestore r .* EtcdCluster y, so nothing was done.* another name$/),
    conditions: [
      { type: "Complete", status: "True", reason: "AlreadyRestored" },
      { type: "Failed", status: "False", reason: "NotFailed" },
    ],
  });
});
