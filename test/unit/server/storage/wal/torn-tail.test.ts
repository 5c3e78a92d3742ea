import * as fc from "fast-check";
import { expect, test } from "vitest";
import { seededRandom } from "#/server/lib/base/prng.ts";
import type { Entry } from "#/server/lib/proto/raft-message.ts";
import { WalError } from "#/server/storage/wal/wal-error.ts";
import { Wal } from "#/server/storage/wal/wal.ts";
import { SimulatedDisk } from "#/test/support/storage/simulated-disk.ts";

const folder = "/wal";
const metadata = Uint8Array.of(1, 2, 3);
const from = { index: 0, term: 0 };
const segmentBytes = 8192;

async function newWal(): Promise<{ disk: SimulatedDisk; wal: Wal }> {
  const disk = new SimulatedDisk();
  return { disk, wal: await Wal.create(disk, folder, { metadata, segmentBytes }) };
}

function entry(index: number, size: number): Entry {
  return { type: 0, term: 1, index, data: Uint8Array.from({ length: size }, (_, i) => (i * 7 + index) % 251) };
}

/** Batches of entry sizes, one batch per append. The last appends are in progress when the power fails. */
const batches = fc.array(fc.array(fc.nat(1500), { minLength: 1, maxLength: 5 }), { minLength: 1, maxLength: 8 });

test("repeated power cuts at any point neither lose a synced entry nor fabricate one", async () => {
  await fc.assert(
    fc.property(batches, fc.nat(40), fc.nat(), async (sizes, operationsLeft, seed) => {
      const random = seededRandom(seed);
      let { disk, wal } = await newWal();
      const entries: Entry[] = [];
      for (let round = 0; round < 3; round++) {
        const acknowledged = await appendUntilPowerCut(disk, wal, entries, sizes, operationsLeft);
        disk = disk.cutPower(random);
        const opened = await Wal.open(disk, folder, { from, segmentBytes });
        expect(opened.entries.length).toBeGreaterThanOrEqual(acknowledged);
        expect(opened.entries).toEqual(entries.slice(0, opened.entries.length));
        entries.length = opened.entries.length;
        wal = opened.wal;
      }
    }),
    { numRuns: 150 },
  );
});

/**
 * Appends batches, and fails the disk after the given number of operations. Returns the last index whose sync was
 * acknowledged.
 */
async function appendUntilPowerCut(
  disk: SimulatedDisk,
  wal: Wal,
  entries: Entry[],
  sizes: readonly (readonly number[])[],
  operations: number,
): Promise<number> {
  let remaining = operations;
  let acknowledged = entries.length;
  disk.hook = () => {
    if (remaining-- <= 0) throw new Error("power cut");
  };
  for (const batch of sizes) {
    const appended = batch.map((size, i) => entry(entries.length + 1 + i, size));
    entries.push(...appended);
    const last = entries.length;
    const hardState = { term: 1, vote: 1n, commit: acknowledged };
    await wal.append({ entries: appended, hardState, sync: true }).then(
      () => (acknowledged = last),
      () => {},
    );
  }
  return acknowledged;
}

test("a final write that is torn at any sector boundary is truncated to complete records", async () => {
  const { disk, wal } = await newWal();
  await wal.append({ entries: [entry(1, 300)], sync: true });
  const path = `${folder}/${(await disk.list(folder))[0]}`;
  const before = await (await disk.open(path, "read")).read(0, segmentBytes);
  await wal.append({ entries: [entry(2, 700), entry(3, 1400)], sync: true });
  await wal.close();
  const file = await disk.open(path, "existing");
  const after = await file.read(0, segmentBytes);
  const start = after.findIndex((byte, i) => byte !== before[i]);
  const end = after.findLastIndex((byte, i) => byte !== before[i]) + 1;
  for (let sector = Math.ceil(start / 512) * 512; sector < end; sector += 512) {
    const torn = after.slice();
    torn.fill(0, sector);
    await file.write([torn], 0);
    const { wal: opened, entries } = await Wal.open(disk, folder, { from, segmentBytes });
    expect(entries).toEqual([entry(1, 300), entry(2, 700), entry(3, 1400)].slice(0, entries.length));
    expect(entries.length).toBeGreaterThanOrEqual(1);
    await opened.append({ entries: [entry(entries.length + 1, 5)], sync: true });
    await opened.close();
    const reopened = await Wal.open(disk, folder, { from, segmentBytes });
    expect(reopened.entries).toEqual([...entries, entry(entries.length + 1, 5)]);
    await reopened.wal.close();
  }
});

test("a torn segment is copied to a .broken file, and an intact segment is not", async () => {
  const { disk, wal } = await newWal();
  await wal.append({ entries: [entry(1, 300), entry(2, 2000)], sync: true });
  await wal.close();
  const name = (await disk.list(folder))[0] ?? "";
  const path = `${folder}/${name}`;
  await (await Wal.open(disk, folder, { from, segmentBytes })).wal.close();
  expect(await disk.list(folder)).toEqual([name]);
  const file = await disk.open(path, "existing");
  await file.write([new Uint8Array(segmentBytes - 1024)], 1024);
  const torn = await file.read(0, segmentBytes);
  const { wal: opened, entries } = await Wal.open(disk, folder, { from, segmentBytes });
  expect(entries).toEqual([entry(1, 300)]);
  await opened.close();
  expect(await disk.list(folder)).toEqual([name, `${name}.broken`]);
  expect(await (await disk.open(`${path}.broken`, "read")).read(0, segmentBytes)).toEqual(torn);
});

test("the copy of a torn segment replaces the copies of earlier ones", async () => {
  const created = await newWal();
  const { disk } = created;
  let { wal } = created;
  for (let index = 1; index < 10; index += 3) {
    // The first entry fills a segment, so that each tear is in another one.
    await wal.append({ entries: [entry(index, segmentBytes)], sync: true });
    await wal.append({ entries: [entry(index + 1, 300), entry(index + 2, 2000)], sync: true });
    await wal.close();
    const name =
      (await disk.list(folder))
        .filter((file) => file.endsWith(".wal"))
        .toSorted()
        .at(-1) ?? "";
    await (await disk.open(`${folder}/${name}`, "existing")).write([new Uint8Array(segmentBytes - 1024)], 1024);
    ({ wal } = await Wal.open(disk, folder, { from, segmentBytes }));
    expect((await disk.list(folder)).filter((file) => file.endsWith(".broken"))).toEqual([`${name}.broken`]);
    await wal.append({ entries: [entry(index + 2, 10)], sync: true });
  }
  await wal.close();
});

test("a log that is truncated at any offset is read up to its last complete record", async () => {
  const { disk, wal } = await newWal();
  await wal.append({ entries: [entry(1, 100), entry(2, 50), entry(3, 9)], sync: true });
  await wal.close();
  const path = `${folder}/${(await disk.list(folder))[0]}`;
  const original = await (await disk.open(path, "read")).read(0, segmentBytes);
  const end = Math.ceil((original.findLastIndex((byte) => byte !== 0) + 1) / 8) * 8;
  const headerBytes = 16 + 24 + 24;
  let maxEntries = 0;
  for (let length = end; length >= headerBytes; length--) {
    const file = await disk.open(path, "existing");
    await file.truncate(0);
    await file.write([original.subarray(0, length)], 0);
    const { wal: opened, entries } = await Wal.open(disk, folder, { from, segmentBytes });
    expect(entries).toEqual([entry(1, 100), entry(2, 50), entry(3, 9)].slice(0, entries.length));
    maxEntries = Math.max(maxEntries, entries.length);
    await opened.close();
  }
  expect(maxEntries).toBe(3);
});

test("a flipped bit either fails the read or loses only the tail of the log", async () => {
  const { disk, wal } = await newWal();
  const entries = [entry(1, 100), entry(2, 50), entry(3, 9)];
  await wal.append({ entries, sync: true });
  await wal.close();
  const path = `${folder}/${(await disk.list(folder))[0]}`;
  const original = await (await disk.open(path, "read")).read(0, segmentBytes);
  const end = original.findLastIndex((byte) => byte !== 0) + 1;
  await fc.assert(
    fc.property(fc.nat(end - 1), fc.nat(7), async (position, bit) => {
      const flipped = original.slice();
      flipped[position]! ^= 1 << bit;
      await (await disk.open(path, "existing")).write([flipped], 0);
      try {
        const opened = await Wal.open(disk, folder, { from, segmentBytes });
        expect(opened.entries).toEqual(entries.slice(0, opened.entries.length));
      } catch (error) {
        expect(error).toBeInstanceOf(WalError);
      }
    }),
    { numRuns: 400 },
  );
});
