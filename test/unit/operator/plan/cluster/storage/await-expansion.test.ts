import { expect, test } from "vitest";
import { awaitExpansion } from "#/operator/plan/cluster/storage/await-expansion.ts";
import { plan } from "#/operator/plan/plan.ts";
import { claim, NOW_MS, observed } from "#/test/unit/operator/plan/observed.ts";

const LONG_AGO_MS = NOW_MS - 300_000;

/** Plans for a cluster whose first volume is not expanded yet, and whose second one is in this state. */
function decisionFor(expansion, unreadySinceMs?) {
  const claims = [{ stage: "Unrequested" }, expansion].map((state, ordinal) =>
    claim(ordinal, { capacity: "2Gi", expansion: { desiredSize: "3Gi", ...state } }),
  );
  return plan(observed(3, { claims: [...claims, claim(2)], recorded: { clusterId: "c1", unreadySinceMs } }));
}

test.each([
  ["has failed", { stage: "Failed" }, undefined, "ExpansionStalled"],
  ["has taken five minutes", { stage: "Requested", sinceMs: LONG_AGO_MS }, 0, "ExpansionStalled"],
  ["has taken less", { stage: "FileSystemPending", sinceMs: LONG_AGO_MS + 1 }, 0, "ExpandingVolumes"],
  ["was requested by a user five minutes ago", { stage: "Requested" }, LONG_AGO_MS, "ExpansionStalled"],
  ["has only just been noticed", { stage: "Requested", sinceMs: 0 }, undefined, "ExpandingVolumes"],
  ["is not requested yet", { stage: "Unrequested" }, 0, "ExpandingVolumes"],
])("an expansion is reported, but needs no step, if it %s", (_, expansion, unreadySinceMs, reason) => {
  expect(decisionFor(expansion, unreadySinceMs)).toMatchObject({ step: { kind: "None" }, reason });
});

test("the message lists the unfinished volumes with the provider's reports", () => {
  expect(decisionFor({ stage: "Failed", report: "no space" }).message).toMatch(
    /: PVC data-x-0 has 2Gi of 3Gi; PVC data-x-1 has 2Gi of 3Gi \(no space\)$/,
  );
});

test.each([
  ["belongs to another cluster", { isOwned: false }],
  ["is being deleted", { terminating: true }],
])("a failed expansion is not reported for a claim that %s", (_, fields) => {
  const claims = [claim(0, { expansion: { desiredSize: "3Gi", stage: "Failed" }, ...fields })];
  expect(awaitExpansion(observed(1, { claims }))).toBeUndefined();
});
