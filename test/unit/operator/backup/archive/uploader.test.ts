import { expect, test } from "vitest";
import { Uploader } from "#/operator/backup/archive/uploader.ts";
import { collectGarbage } from "#/test/support/harness/collect-garbage.ts";

const TIMELINE = { namespace: "ns", cluster: "x", clusterUid: "uid", clusterId: "1" };
const SPAN = { first: 1, last: 1, timeMs: 1 };
/** An upload that never ends. The module holds it, as an open socket would. */
const OUTAGE = new Promise<never>(() => undefined);

const uploaderInOutage = (): Uploader => new Uploader({ attempt: () => OUTAGE } as never, TIMELINE, () => undefined);

test("a small segment that waits for the store does not keep the pooled buffer in which it was encoded", async () => {
  const uploader = uploaderInOutage();
  const pools = Array.from({ length: 3 }, () => {
    const pool = new ArrayBuffer(65_536);
    uploader.add({ span: SPAN, rawBytes: 60, bytes: Promise.resolve(new Uint8Array(pool, 0, 100)) });
    return new WeakRef(pool);
  });
  await collectGarbage();
  expect(pools.filter((pool) => pool.deref())).toEqual([]);
  expect(uploader.isEmpty).toBe(false);
});

test("small segments fill the queue too", () => {
  const uploader = uploaderInOutage();
  let count = 0;
  for (; !uploader.isFull && count < 100_000; count++)
    uploader.add({ span: SPAN, rawBytes: 60, bytes: Promise.resolve(new Uint8Array(100)) });
  expect(count).toBeGreaterThan(50_000);
  expect(uploader.isFull).toBe(true);
});
