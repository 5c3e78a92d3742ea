import { expect, test } from "vitest";
import { PodLedger } from "#/test/external/server/api/control-plane/pod-ledger.ts";

function ledger(): PodLedger {
  const pods = new PodLedger();
  for (const name of ["kept", "going", "gone"]) pods.recordRunning(`uid-${name}`, name);
  pods.recordDeleting("uid-going", "going");
  pods.recordDeleting("uid-gone", "gone");
  pods.recordDeleted("uid-gone", "gone");
  return pods;
}

test("a pod whose deletion was not acknowledged may be present or missing", () => {
  expect(ledger().verify(new Set(["uid-kept", "uid-going"]))).toEqual([]);
  expect(ledger().verify(new Set(["uid-kept"]))).toEqual([]);
});

test("reports a missing pod that was never deleted", () => {
  expect(ledger().verify(new Set(["uid-going"]))).toEqual(["pod kept was lost"]);
});

test("reports a deleted pod that is still present", () => {
  expect(ledger().verify(new Set(["uid-kept", "uid-gone"]))).toEqual(["pod gone came back"]);
});

test("a late acknowledgment that a pod is running does not undo its deletion", () => {
  const pods = ledger();
  pods.recordRunning("uid-gone", "gone");
  expect(pods.verify(new Set(["uid-kept"]))).toEqual([]);
  expect([pods.started, pods.deletedCount]).toEqual([3, 1]);
});
