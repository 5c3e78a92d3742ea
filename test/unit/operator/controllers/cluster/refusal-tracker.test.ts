import { expect, test } from "vitest";
import { RefusalTracker } from "../../../../../operator/controllers/cluster/refusal-tracker.ts";
import { etcdCluster } from "../../../../support/operator-objects.ts";

const STEP = { kind: "DeletePod", name: "x-1", uid: "u" } as const;
const WORDS = { reason: "ObjectRefused", message: "no" } as const;
const cluster = etcdCluster();
const never = (): boolean => false;

test("attempts come more and more seldom, and at least every 40 seconds", () => {
  const memory = new RefusalTracker();
  const waits: number[] = [];
  for (let nowMs = 0; waits.length < 7;) {
    memory.record(cluster, STEP, WORDS, nowMs);
    const [refusal] = memory.current(cluster, nowMs, never);
    waits.push((refusal?.retryAtMs ?? 0) - nowMs);
    nowMs = refusal?.retryAtMs ?? 0;
  }
  expect(waits).toEqual([2000, 4000, 8000, 16_000, 32_000, 40_000, 40_000]);
});

test("the same words are no news", () => {
  const memory = new RefusalTracker();
  expect(memory.record(cluster, STEP, WORDS, 0)).toBe(true);
  expect(memory.record(cluster, STEP, WORDS, 0)).toBe(false);
  expect(memory.record(cluster, STEP, { ...WORDS, message: "not yet" }, 0)).toBe(true);
});

test("another spec is tried at once", () => {
  const memory = new RefusalTracker();
  memory.record(cluster, STEP, WORDS, 0);
  const changed = { ...cluster, metadata: { ...cluster.metadata, generation: 2 } };
  expect(memory.current(changed, 500, never)).toMatchObject([{ retryAtMs: 500 }]);
});

test("what was done, is over, or is not wanted any more is forgotten", () => {
  const memory = new RefusalTracker();
  memory.record(cluster, STEP, WORDS, 0);
  memory.clear(cluster.metadata.uid, STEP);
  expect(memory.current(cluster, 0, never)).toEqual([]);
  memory.record(cluster, STEP, WORDS, 0);
  expect(memory.current(cluster, 0, () => true)).toEqual([]);
  memory.record(cluster, STEP, WORDS, 0);
  expect(memory.current(cluster, 21_000, never)).toHaveLength(1);
  expect(memory.current(cluster, 22_000, never)).toEqual([]);
});
