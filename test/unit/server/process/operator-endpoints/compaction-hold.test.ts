import { expect, test, vi } from "vitest";
import { writeDurableFile } from "#/server/storage/disk/durable-file.ts";
import { CompactionHold } from "#/server/process/operator-endpoints/compaction-hold.ts";
import { SimulatedDisk } from "#/test/support/storage/simulated-disk.ts";

const CLUSTER_ID = 0xc1n;
const REQUEST = { podUid: "pod", etcdClusterId: "c1", sequence: 1, revision: 7, partnerRevision: 9 };

async function open(disk = new SimulatedDisk()) {
  const logger = { debug: vi.fn(), info: vi.fn(), warn: vi.fn(), error: vi.fn() };
  return { disk, logger, hold: await CompactionHold.open({ disk, folder: "/", podUid: "pod", logger }) };
}

test("the newest hold survives a power cut, and applies only to its own cluster", async () => {
  const { disk, hold } = await open();
  hold.offer(REQUEST);
  hold.offer({ ...REQUEST, sequence: 2, revision: 8 });
  const expected = { sequence: 2, revision: 8, partnerRevision: 9 };
  await vi.waitFor(async () => expect((await open(disk.copy().cutPower())).hold.report(CLUSTER_ID)).toEqual(expected));
  expect(hold.report(0xc2n)).toEqual({ sequence: 2 });
});

test.each([
  ["a replayed request", { sequence: 2 }],
  ["an older request", { sequence: 1 }],
  ["a request for another pod", { sequence: 3, podUid: "other" }],
])("%s does not end a hold", async (_, fields) => {
  const { hold } = await open();
  hold.offer({ ...REQUEST, sequence: 2 });
  expect(hold.offer({ ...REQUEST, revision: undefined, ...fields })).toBeTypeOf("string");
  expect(hold.report(CLUSTER_ID).revision).toBe(7);
});

test("a damaged file is logged, and the operator's next request replaces it", async () => {
  const disk = new SimulatedDisk();
  await writeDurableFile(disk, "/compaction-hold.json", "{");
  const { hold, logger } = await open(disk);
  expect([hold.report(CLUSTER_ID), logger.warn.mock.calls.length]).toEqual([{ sequence: 0 }, 1]);
  expect(hold.offer(REQUEST)).toBeUndefined();
});

test("a hold that cannot be written is logged, and still applies", async () => {
  const { disk, hold, logger } = await open();
  vi.spyOn(disk, "open").mockRejectedValue(new Error("no space left on device"));
  hold.offer(REQUEST);
  await vi.waitFor(() => expect(logger.warn).toHaveBeenCalledOnce());
  expect(hold.report(CLUSTER_ID).revision).toBe(7);
});
