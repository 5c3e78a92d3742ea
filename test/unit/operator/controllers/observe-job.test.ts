import { expect, test } from "vitest";
import { observeJob } from "#/operator/controllers/observe-job.ts";

const NOW = Date.parse("2026-11-01T12:00:00Z");
const NOTE = 'Error creating: pods "b-upload-" is forbidden: error looking up service account ns/s: not found';
const EXPECTED_MESSAGE = `the Job b-upload cannot create a pod: ${NOTE}`;

/**
 * Observes a Job of the given age. The Job's events report that its pods are rejected. Returns the outcome and the
 * requests that were made to list events.
 */
async function observeJobAtAge(ageSeconds: number, pods: readonly unknown[] = []) {
  const creationTimestamp = new Date(NOW - ageSeconds * 1000).toISOString();
  const job = { metadata: { name: "b-upload", namespace: "ns", uid: "job", creationTimestamp } };
  const listRequests: unknown[] = [];
  const list = (_kind: unknown, selection: unknown) => {
    listRequests.push(selection);
    const event = { reason: "FailedCreate", note: NOTE, regarding: { kind: "Job", uid: "job" }, metadata: {} };
    return Promise.resolve({ items: [event] });
  };
  const dependencies = { client: { list }, clock: { unixMs: () => NOW } };
  return { outcome: await observeJob(dependencies as never, job as never, pods as never), listRequests };
}

test("a Job reports its missing ServiceAccount, and fails with that message after 30 minutes", async () => {
  const { outcome, listRequests } = await observeJobAtAge(30);
  expect(listRequests).toEqual([{ namespace: "ns", fieldSelector: "regarding.kind=Job,regarding.name=b-upload" }]);
  expect(outcome).toEqual({ kind: "Running", problem: { reason: "FailedCreate", message: EXPECTED_MESSAGE } });
  expect((await observeJobAtAge(1800)).outcome).toMatchObject({
    kind: "Failed",
    reason: "FailedCreate",
    message: `no pod of the Job b-upload started within 30 minutes: ${EXPECTED_MESSAGE}`,
  });
});

test("events are listed only for a Job that should have a pod by now and has none", async () => {
  const pod = { metadata: { name: "p", ownerReferences: [{ uid: "job" }] } };
  for (const { outcome, listRequests } of [await observeJobAtAge(3), await observeJobAtAge(30, [pod])]) {
    expect(outcome).toEqual({ kind: "Running" });
    expect(listRequests).toEqual([]);
  }
});

test.each([
  ["Running", 29_999, undefined],
  ["Running", 30_000, "n"],
  ["Failed", 30_000, undefined],
])("a %s pod that has been due to stop for %i ms is stranded on the node %s", async (phase, overdueMs, node) => {
  const deletionTimestamp = new Date(NOW - overdueMs).toISOString();
  const metadata = { name: "p", ownerReferences: [{ uid: "job" }], deletionTimestamp };
  const { outcome } = await observeJobAtAge(3600, [{ metadata, spec: { nodeName: "n" }, status: { phase } }]);
  expect(outcome.strandedOn).toBe(node);
});
