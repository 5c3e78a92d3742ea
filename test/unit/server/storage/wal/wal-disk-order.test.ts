import { setImmediate as nextIteration } from "node:timers/promises";
import { expect, test } from "vitest";
import { writeShortLog } from "#/server/storage/wal/log-tail.ts";
import { segmentName } from "#/server/storage/wal/segment-name.ts";
import { removeWal, Wal } from "#/server/storage/wal/wal.ts";
import { SimulatedDisk } from "#/test/support/storage/simulated-disk.ts";

const FOLDER = "/wal";
const FIRST_SEGMENT = `${FOLDER}/${segmentName(0, 0).file}`;
const OPTIONS = { metadata: Uint8Array.of(1), from: { index: 0, term: 0 }, segmentBytes: 4096 };
const MIB = 1024 * 1024;
const hardState = { term: 1, vote: 1n, commit: 0 };
const entry = (index, length) => ({ type: 0, term: 1, index, data: new Uint8Array(length).fill(1) });
const append = (wal, index, length, sync = true) => wal.append({ entries: [entry(index, length)], sync });

/** Makes each call to the disk last one iteration. Lists the calls, and those that began during another. */
function slowDown(disk) {
  const trace = { calls: [], overlaps: [], running: 0 };
  disk.hook = async (operation) => {
    trace.calls.push(operation);
    if (trace.running++ > 0) trace.overlaps.push(operation);
    await nextIteration();
    trace.running--;
  };
  return trace;
}

async function newLog(options = {}) {
  const disk = new SimulatedDisk();
  return { disk, wal: await Wal.create(disk, FOLDER, { ...OPTIONS, ...options }) };
}

/** Leaves a record whose second sector was never written, and the copy of an earlier torn segment. */
async function tear({ disk, wal }) {
  await append(wal, 1, 1500);
  await wal.close();
  await (await disk.open(FIRST_SEGMENT, "existing")).write([new Uint8Array(512)], 512);
  await disk.open(`${FOLDER}/old.wal.broken`, "create");
}

const shortLog = { ...OPTIONS, snapshot: OPTIONS.from, entries: [entry(1, MIB), entry(2, 1)], hardState };

const leaveOpen = () => undefined;
const close = ({ wal }) => wal.close();

test.each([
  ["creating a log", 1, leaveOpen, ({ disk }) => Wal.create(disk, "/other", OPTIONS)],
  ["opening a torn log", 1, tear, ({ disk }) => Wal.open(disk, FOLDER, OPTIONS)],
  ["a new segment and a close", -1, leaveOpen, ({ wal }) => Promise.all([append(wal, 1, 5000), wal.close()])],
  ["an unsynced append and a close", -1, leaveOpen, ({ wal }) => Promise.all([append(wal, 1, 9, false), wal.close()])],
  ["removing a log", 0, close, ({ disk }) => removeWal(disk, FOLDER)],
  ["writing a short log", 0, close, ({ disk }) => writeShortLog(disk, FIRST_SEGMENT, shortLog, 4096)],
])("%s waits for each call to the disk, and changes the open files by %i", async (_, change, prepare, run) => {
  const log = await newLog();
  await prepare(log);
  const trace = slowDown(log.disk);
  await run(log);
  const count = (operation) => trace.calls.filter((call) => call === operation).length;
  expect([trace.overlaps, trace.running, count("open") - count("close")]).toEqual([[], 0, change]);
});

test("a close syncs what was appended without a sync", async () => {
  const { disk, wal } = await newLog();
  await append(wal, 1, 10, false);
  await wal.close();
  expect((await Wal.open(disk.cutPower(), FOLDER, OPTIONS)).entries).toEqual([entry(1, 10)]);
});

test("a log that has failed is closed without another sync", async () => {
  const { disk, wal } = await newLog();
  disk.hook = () => Promise.reject(new Error("EIO"));
  await expect(append(wal, 1, 10)).rejects.toThrow("EIO");
  const { calls } = slowDown(disk);
  await wal.close();
  expect([calls.includes("datasync"), calls.includes("close")]).toEqual([false, true]);
});

test("appends beyond 8 MiB wait for the next sync", async () => {
  const { disk, wal } = await newLog({ segmentBytes: 20 * MIB });
  const { calls } = slowDown(disk);
  const appends = [4 * MIB, 4 * MIB, 10].map(async (length, n) => {
    await append(wal, n + 1, length);
    return calls.filter((call) => call === "datasync").length;
  });
  expect(await Promise.all(appends)).toEqual([1, 1, 2]);
  await wal.close();
});

test.each([
  ["a term", { term: 1, vote: 0n, commit: 0 }],
  ["a vote", { term: 0, vote: 1n, commit: 0 }],
  ["a commit index", { term: 0, vote: 0n, commit: 1 }],
])("a hard state with only %s outlives the segment that it was written to", async (_, state) => {
  const { disk, wal } = await newLog();
  const snapshot = {
    index: 2,
    term: 1,
    confState: { voters: [1n], learners: [], votersOutgoing: [], learnersNext: [] },
  };
  await wal.append({ entries: [entry(1, 5000)], hardState: state, sync: true });
  await wal.append({ entries: [], snapshot, sync: true });
  await wal.releaseBelow(2);
  await wal.close();
  expect(await disk.exists(FIRST_SEGMENT)).toBe(false);
  expect((await Wal.open(disk, FOLDER, { ...OPTIONS, from: snapshot })).hardState).toEqual(state);
});

test("the size from an entry counts a share of its own segment, and all later ones", async () => {
  const { wal } = await newLog();
  for (const [n, length] of [5000, 5000, 100, 100, 100].entries()) await append(wal, n + 1, length);
  const newestBytes = wal.sizeFrom(3).bytes;
  expect(newestBytes).toBeGreaterThan(300);
  expect([1, 2, 4, 5, 6].map((index) => wal.sizeFrom(index).bytes)).toEqual([
    6144 + newestBytes,
    4096 + newestBytes,
    newestBytes / 2,
    0,
    0,
  ]);
  await wal.releaseBelow(3, 2);
  expect([wal.sizeFrom(1), wal.sizeFrom(2), wal.retainedBytes]).toEqual([
    undefined,
    { bytes: 4096 + newestBytes, retainedBytes: 4096 },
    4096,
  ]);
  await wal.dropRetained(3);
  expect([wal.sizeFrom(2), wal.retainedBytes]).toEqual([undefined, 0]);
  await wal.close();
});

test("a cursor closes each segment that it has read", async () => {
  const { disk, wal } = await newLog();
  for (const index of [1, 2])
    await wal.append({ entries: [entry(index, 5000)], hardState: { ...hardState, commit: index }, sync: true });
  await append(wal, 3, 10);
  await nextIteration();
  const { calls } = slowDown(disk);
  expect(await wal.cursor(1).read(2, Infinity)).toHaveLength(2);
  expect(calls.filter((call) => call === "open" || call === "close")).toEqual(["open", "close", "open", "close"]);
  await wal.close();
});

test.each([
  ["was preallocated", [3000, 3000], false],
  ["had to be created at once", [5000], true],
])("a segment that %s after appends of %j bytes is filled with zeros ahead: %s", async (_, lengths, isFilled) => {
  const { disk, wal } = await newLog();
  for (const [n, length] of lengths.entries()) await append(wal, n + 1, length);
  const { calls } = slowDown(disk);
  await append(wal, lengths.length + 1, 10);
  await wal.close();
  expect(calls.includes("fillHole")).toBe(isFilled);
});

test("the size of the log from its last entry includes that entry if it is alone in the newest segment", async () => {
  const { wal } = await newLog();
  await append(wal, 1, 5000);
  await append(wal, 2, 1000);
  expect(wal.sizeFrom(2).bytes).toBeGreaterThan(1000);
  expect(wal.sizeFrom(2).bytes).toBeLessThan(2000);
  await wal.close();
});
