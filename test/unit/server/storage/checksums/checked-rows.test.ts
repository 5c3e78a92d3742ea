import { describe, expect, test } from "vitest";
import { bucketKey, bucketRange } from "#/server/storage/backend/buckets.ts";
import { byteString, bytesOf } from "#/server/lib/base/byte-string.ts";
import { combineCrc32c, crc32c } from "#/server/lib/base/crc32c.ts";
import { seededRandom } from "#/server/lib/base/prng.ts";
import { storedChecksum, withChecksum } from "#/server/storage/checksums/row-checksum.ts";
import { DamageError } from "#/server/lib/ports/damage-error.ts";
import { searchSize, TEST_SEED } from "#/test/support/harness/test-seed.ts";
import { MemoryStore } from "#/test/support/storage/memory-store.ts";
import { EVERYTHING, openChecked, recordKey, rowsOf, Workload } from "./checked-store.ts";
import { withOldChecksums } from "#/test/support/storage/older-format.ts";

const RUNS = Array.from({ length: 150 }, (_, run) => TEST_SEED * 1000 + run);
const SYNC = { sync: true };

async function expectSameRows(store, work) {
  const keys = [...work.keys].map(bytesOf);
  expect(await rowsOf(store)).toEqual(await rowsOf(work.model));
  expect(await store.getMany(keys)).toEqual(await work.model.getMany(keys));
  const [from, to] = [work.pick(keys), work.pick(keys)].toSorted((a, b) => Buffer.compare(a, b));
  expect(await rowsOf(store, { from, to })).toEqual(await rowsOf(work.model, { from, to }));
}

async function filled(records) {
  const [stored, findings] = [new MemoryStore(), []];
  const store = await openChecked(stored, findings);
  const operations = Array.from({ length: records }, (_, at) => ({ key: recordKey(at + 2), value: bytesOf(`v${at}`) }));
  await store.write(operations, SYNC);
  return { stored, store, findings };
}

test(`an intact store of any format returns what was written, through restarts (seed ${TEST_SEED})`, async () => {
  for (const seed of RUNS.slice(0, searchSize(RUNS.length))) {
    const random = seededRandom(seed);
    const [work, stored] = [new Workload(random), new MemoryStore()];
    const format = work.pick([undefined, "half-checked", "checked"]);
    let store = await (format ? withOldChecksums(stored, format) : openChecked(stored));
    for (let count = 0; count < 25; count++) {
      const before = await rowsOf(work.model);
      const scan = store.scan(EVERYTHING);
      await work.write(store);
      await expectSameRows(store, work);
      expect(await rowsOf({ scan: () => scan }), `seed ${seed}`).toEqual(before);
      if (random.below(5) === 0) store = await openChecked(stored);
    }
  }
});

test(`no damage to the stored rows gives a wrong result, whatever is written afterwards (seed ${TEST_SEED})`, async () => {
  const noticed = new Set();
  for (const seed of RUNS) {
    const random = seededRandom(seed);
    const [work, stored] = [new Workload(random), new MemoryStore()];
    let store = await openChecked(stored);
    const past = [];
    for (let count = 0; count < 15; count++) {
      await work.write(store);
      past.push(await rowsOf(stored));
    }
    const [key, value] = work.pick(past.at(-1)).map(bytesOf);
    const flip = (bytes) =>
      bytes.map((byte, at) => (at === seed % bytes.length ? byte ^ (1 << random.below(8)) : byte));
    const older = work.pick(past).map(([name, row]) => ({ key: bytesOf(name), value: bytesOf(row) }));
    // A record never changes, so an older row of one would only point to another copy of it.
    const isHarmless = new Set(past.at(-1).flatMap(([name]) => (name.startsWith("\x15") ? [name] : [])));
    const outdated = older.filter((row) => !isHarmless.has(byteString(row.key)));
    const [kind, damage] = work.pick(
      Object.entries({
        value: [{ key, value: flip(value) }],
        key: [{ key }, { key: flip(key), value }],
        hidden: [{ key }],
        outdated: [work.pick(outdated)],
        "all outdated": outdated.filter((row) => row.key[0] !== 0xfe),
      }),
    );
    await stored.write(damage, SYNC);
    const rightOrDamaged = (read, expected) =>
      read.then(
        (result) => expect(result, `seed ${seed}, ${kind}`).toEqual(expected),
        (error) => {
          expect(error).toBeInstanceOf(DamageError);
          noticed.add(kind);
        },
      );
    for (let round = 0; round < 3 && store; round++) {
      const rows = await rowsOf(work.model);
      await rightOrDamaged(rowsOf(store), rows);
      for (const [name, row] of rows) {
        const range = { from: bytesOf(name), to: bytesOf(`${name[0]}\xff`) };
        await rightOrDamaged(store.getMany([range.from]), [bytesOf(row)]);
        await rightOrDamaged(rowsOf(store, range), await rowsOf(work.model, range));
      }
      await work.write(store);
      if (round === 1)
        store = await openChecked(stored).catch((error) => {
          expect(error).toBeInstanceOf(DamageError);
        });
    }
  }
  expect(noticed.size).toBe(5);
});

test.each([
  ["meta", 0x20],
  ["private", 0x01],
])("a row of %s whose prefix has changed within its group does not look absent", async (bucket, flippedBit) => {
  const stored = new MemoryStore();
  const store = await openChecked(stored);
  const key = bucketKey(bucket, Uint8Array.of(7));
  await store.write([{ key, value: bytesOf("value") }], SYNC);
  const [row] = await stored.getMany([key]);
  await stored.write([{ key }, { key: key.with(0, key[0] ^ flippedBit), value: row }], SYNC);
  await expect(store.getMany([key])).rejects.toThrow(DamageError);
  await expect(rowsOf(store, bucketRange(bucket))).rejects.toThrow(DamageError);
});

describe("a scan", () => {
  test("returns no record of a group that lacks one, and continues behind it after a rewind", async () => {
    const { stored, store, findings } = await filled(3 * 512);
    await stored.write([{ key: recordKey(2 + 2 * 512 - 1), value: undefined }], SYNC);
    const scan = store.scan(bucketRange("key"));
    expect((await scan.next(Infinity)).at(-1)[0]).toEqual(recordKey(2 + 512 - 1));
    await expect(scan.next(Infinity)).rejects.toThrow("rows do not match their digest");
    scan.rewind(recordKey(2 + 2 * 512));
    expect(await scan.next(Infinity)).toHaveLength(512);
    expect(findings).toEqual([{ file: "/store", reason: expect.any(String) }]);
  });

  test("returns the records before a changed one, and names its revision", async () => {
    const { stored, store } = await filled(5);
    await stored.write([{ key: recordKey(4), value: bytesOf("changed") }], SYNC);
    const scan = store.scan(bucketRange("key"));
    expect(await scan.next(Infinity)).toHaveLength(2);
    await expect(scan.next(Infinity)).rejects.toMatchObject({ damage: { revision: 4 } });
    expect(await rowsOf(store, { from: recordKey(5), to: undefined })).toHaveLength(2);
  });

  test("from after the last record does not depend on a damaged group", async () => {
    const { stored, store } = await filled(3);
    await stored.write([{ key: recordKey(3), value: undefined }], SYNC);
    await expect(store.getMany([recordKey(3)])).rejects.toThrow(DamageError);
    expect(await rowsOf(store, { from: recordKey(5), to: undefined })).toEqual([]);
  });
});

test("a write over a changed row ends its damage", async () => {
  const { stored, store } = await filled(3);
  const user = bucketKey("authUsers", bytesOf("alice"));
  await store.write([{ key: user, value: bytesOf("old") }], SYNC);
  const [row] = await stored.getMany([user]);
  await stored.write([{ key: user, value: row.with(0, 0) }], SYNC);
  await expect(store.getMany([user])).rejects.toThrow(DamageError);
  await store.write([{ key: user, value: bytesOf("new") }], SYNC);
  expect(await rowsOf(store)).toHaveLength(4);
});

test("a row's checksum can be combined like that of its key and its value", () => {
  const [key, value] = [recordKey(7), bytesOf("record")];
  const combined = combineCrc32c(99, storedChecksum(withChecksum(key, value)) ^ key[0], key.length - 1 + value.length);
  expect(combined).toBe(crc32c(value, crc32c(key.subarray(1), 99)));
});
