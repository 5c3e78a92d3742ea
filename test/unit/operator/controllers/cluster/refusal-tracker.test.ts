import { expect, test } from "vitest";
import { RefusalTracker } from "#/operator/controllers/cluster/refusal-tracker.ts";
import { etcdCluster } from "#/test/support/operator/operator-objects.ts";

const STEP = { kind: "DeletePod", name: "x-1", uid: "u" } as const;
/** A refusal, which records why a step of a reconcile was rejected, for example by the API server. */
const REFUSAL = { reason: "ObjectRefused", message: "no" } as const;
const cluster = etcdCluster();
const neverResolved = (): boolean => false;

test("the retry delay doubles up to 40 seconds", () => {
  const tracker = new RefusalTracker();
  const retryDelaysMs: number[] = [];
  for (let nowMs = 0; retryDelaysMs.length < 7;) {
    tracker.record(cluster, STEP, REFUSAL, nowMs);
    const [refusal] = tracker.current(cluster, nowMs, neverResolved);
    retryDelaysMs.push((refusal?.retryAtMs ?? 0) - nowMs);
    nowMs = refusal?.retryAtMs ?? 0;
  }
  expect(retryDelaysMs).toEqual([2000, 4000, 8000, 16_000, 32_000, 40_000, 40_000]);
});

test("a refusal counts as new only the first time or when its message changes", () => {
  const tracker = new RefusalTracker();
  expect(tracker.record(cluster, STEP, REFUSAL, 0)).toBe(true);
  expect(tracker.record(cluster, STEP, REFUSAL, 0)).toBe(false);
  expect(tracker.record(cluster, STEP, { ...REFUSAL, message: "not yet" }, 0)).toBe(true);
});

test("a refused step is retried at once after the spec changes", () => {
  const tracker = new RefusalTracker();
  tracker.record(cluster, STEP, REFUSAL, 0);
  const changed = { ...cluster, metadata: { ...cluster.metadata, generation: 2 } };
  expect(tracker.current(changed, 500, neverResolved)).toMatchObject([{ retryAtMs: 500 }]);
});

test("a refusal is dropped once it is cleared, resolved or expired", () => {
  const tracker = new RefusalTracker();
  tracker.record(cluster, STEP, REFUSAL, 0);
  tracker.clear(cluster.metadata.uid, STEP);
  expect(tracker.current(cluster, 0, neverResolved)).toEqual([]);
  tracker.record(cluster, STEP, REFUSAL, 0);
  expect(tracker.current(cluster, 0, () => true)).toEqual([]);
  tracker.record(cluster, STEP, REFUSAL, 0);
  expect(tracker.current(cluster, 21_000, neverResolved)).toHaveLength(1);
  expect(tracker.current(cluster, 22_000, neverResolved)).toEqual([]);
});
