import { expect, test } from "vitest";
import { readSmallFile, writeDurableFile } from "#/server/storage/disk/durable-file.ts";
import { KnownLogs, MAX_REMOVED_LOGS } from "#/server/member/data-dir/safeguards/known-logs.ts";
import { SimulatedDisk } from "#/test/support/storage/simulated-disk.ts";

const settle = () => new Promise(setImmediate);
const recordOf = (logs, id) => [logs.logId(id), logs.bootstrapLogId(id), logs.appliedIndex(id)];
const UNKNOWN = [undefined, undefined, 0];

/** Opens the records of a member. `restart` lets the writes end, and reads the records again. */
async function open(content?) {
  const [disk, warnings, writes] = [new SimulatedDisk(), [], []];
  if (content !== undefined) await writeDurableFile(disk, "/peers.json", content);
  disk.hook = (operation) => void (operation === "rename" && writes.push(operation));
  const read = () => KnownLogs.read(disk, "/", { warn: (message) => warnings.push(message) });
  return { disk, warnings, writes, logs: await read(), restart: () => settle().then(read) };
}

test("a peer's new disk changes its log, but neither its first log nor what it has applied, across restarts", async () => {
  const { logs, restart } = await open();
  logs.recordLogId(10n, "first", true);
  logs.recordLogId(11n, "joined", false);
  expect(recordOf(await restart(), 10n)).toEqual(["first", "first", 0]);
  logs.recordAppliedIndex(10n, 70);
  const restarted = await restart();
  restarted.recordLogId(10n, "second", false);
  const last = await restart();
  expect([10n, 11n, 12n].map((id) => recordOf(last, id))).toEqual([
    ["second", "first", 70],
    ["joined", undefined, 0],
    UNKNOWN,
  ]);
});

test.each([
  ["an earlier release has only first logs", '{"a":"x"}', ["x", "x", 0], 0],
  ["this release has all three", '{"a":"x","first":{"a":"y"},"applied":{"a":7}}', ["x", "y", 7], 0],
  ["a damaged disk counts as empty, with a warning", '{"a":', UNKNOWN, 1],
])("the file of %s", async (_, content, record, warningCount) => {
  const { logs, warnings } = await open(content);
  expect([recordOf(logs, 10n), warnings.length]).toEqual([record, warningCount]);
});

test("a burst of changes costs one write, and a report without news costs none", async () => {
  const { logs, writes, restart } = await open('{"a":"x"}');
  for (let index = 1; index <= 100; index++) logs.recordAppliedIndex(10n, index);
  await settle();
  logs.recordAppliedIndex(10n, 100);
  logs.recordAppliedIndex(11n, 5);
  const restarted = await restart();
  expect([writes.length, restarted.appliedIndex(10n), recordOf(restarted, 11n)]).toEqual([1, 100, UNKNOWN]);
});

test("a change during a write is written after it", async () => {
  const { disk, logs, warnings, restart } = await open('{"a":"x"}');
  const { promise, resolve } = Promise.withResolvers();
  disk.hook = (operation) => (operation === "rename" ? promise : undefined);
  for (const index of [1, 2]) {
    logs.recordAppliedIndex(10n, index);
    await settle();
  }
  resolve();
  expect([(await restart()).appliedIndex(10n), warnings]).toEqual([2, []]);
});

test("a failing disk is reported once for each outage, and the next write has every change", async () => {
  const { disk, logs, warnings } = await open();
  const counts = [];
  for (const [index, fails] of [true, true, false, true, false].entries()) {
    disk.hook = () => (fails ? Promise.reject(new Error("ENOSPC")) : undefined);
    logs.recordLogId(BigInt(index), "x", false);
    await settle();
    counts.push(warnings.length);
  }
  const { applied } = JSON.parse(await readSmallFile(disk, "/peers.json"));
  expect([counts, Object.keys(applied).join("")]).toEqual([[1, 1, 1, 2, 2], "01234"]);
});

test.each([0, 1])("removed members are forgotten only beyond the limit, the oldest first: %d more", async (excess) => {
  const ids = Array.from({ length: MAX_REMOVED_LOGS + excess }, (_, index) => BigInt(0xa0 + index));
  const file = Object.fromEntries(
    ["future field", "b", "c", ...ids.map((id) => id.toString(16))].map((id) => [id, "x"]),
  );
  const { logs, writes, restart } = await open(JSON.stringify({ ...file, first: { b: "x" } }));
  logs.forgetRemoved((id) => id !== 12n);
  const restarted = await restart();
  expect([11n, 12n, ...ids].filter((id) => !restarted.logId(id))).toEqual(ids.slice(0, excess));
  expect(writes).toHaveLength(excess);
});
