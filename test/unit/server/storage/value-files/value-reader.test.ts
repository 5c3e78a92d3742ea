import * as fc from "fast-check";
import { expect, test, vi } from "vitest";
import { crc32c } from "#/server/lib/base/crc32c.ts";
import { DiskError } from "#/server/lib/ports/disk-error.ts";
import { ValueReader } from "#/server/storage/value-files/value-reader.ts";
import { FOLDER, record } from "./store-machine.ts";
import { Pointers } from "#/server/storage/backend/pointers.ts";

const CONTENT = record(1, 200);
const pathOf = (file) => `${FOLDER}/00000${file}.val`;
const bytesOf = ({ offset, length }) => CONTENT.subarray(offset, offset + length);
const pointer = (file, offset, length = 10) => ({ file, offset, length, crc: crc32c(bytesOf({ offset, length })) });
const withCode = (code, path) => Object.assign(new Error(code), { code, path });

/** Returns the pointers as those of the revisions from 1 on. */
function listOf(pointers) {
  const list = new Pointers(0);
  for (const [index, each] of pointers.entries()) list.push({ main: index + 1, sub: 0, isTombstone: false }, each);
  return list;
}

/** Creates a reader of files that all have the same content. With `failure`, every read of that path rejects. */
function createReader(failure?) {
  const [reads, onFailure, closeFile, close] = [[], vi.fn(), vi.fn(), vi.fn()];
  const read = async (ranges, toPath) => {
    const parts = [];
    for (let at = 0; at < ranges.length; at += 3) {
      const [file, offset, length] = ranges.slice(at, at + 3);
      if (toPath(file) === failure?.path) throw failure;
      reads.push(`${file}:${offset}+${length}`);
      parts.push(Buffer.concat([bytesOf({ offset, length })], length));
    }
    return Buffer.concat(parts);
  };
  const reader = new ValueReader({ folder: FOLDER, rangeReader: { read, closeFile, close }, onFailure });
  return { reader, reads, onFailure, close, read: (pointers) => reader.read(listOf(pointers), 5) };
}

test.each([
  ["records within the gap", [pointer(1, 15), pointer(1, 0)], ["1:0+25"]],
  ["records beyond the gap", [pointer(1, 16), pointer(1, 0)], ["1:0+10", "1:16+10"]],
  ["a record within another", [pointer(1, 20, 50), pointer(1, 30)], ["1:20+50"]],
  ["records of two files", [pointer(1, 10), pointer(2, 5), pointer(1, 0)], ["1:0+20", "2:5+10"]],
])("reads are merged only within a file and the gap: %s", async (_, pointers, expected) => {
  const { read, reads } = createReader();
  expect(await read(pointers)).toEqual(pointers.map(bytesOf));
  expect(reads).toEqual(expected);
});

test.each([
  ["a wrong checksum", { ...pointer(2, 30), crc: 7 }],
  ["the right checksum for what a short file has left", pointer(2, 195)],
])("a record with %s is damage, and its checksum is given only if it was read alone", async (_, damaged) => {
  const { read } = createReader();
  const damage = { file: pathOf(2), reason: `the value file is corrupt at offset ${damaged.offset}` };
  await expect(read([damaged])).rejects.toMatchObject({ damage: { ...damage, revision: 1 }, expectedCrc: damaged.crc });
  await expect(read([pointer(1, 0), damaged])).rejects.toMatchObject({
    damage: { ...damage, revision: 2 },
    expectedCrc: undefined,
  });
});

test("a missing file is damage to its own records, and not to those that were read with them", async () => {
  const { reader, onFailure } = createReader(new DiskError("open", pathOf(2), withCode("ENOENT")));
  const { damage } = await reader.inspect(listOf([1, 2, 3, 2].map((file) => pointer(file, 0))), 5);
  expect([...damage.values()]).toEqual(
    [2, 4].map((revision) => ({ file: pathOf(2), reason: "the value file is missing", revision, subRevision: 0 })),
  );
  expect(onFailure).not.toHaveBeenCalled();
});

test.each([
  ["a failed system call", new DiskError("read", pathOf(1), withCode("EIO"))],
  ["an error that is not the disk's", withCode("ENOENT", pathOf(1))],
])("%s proves no damage, and is reported until the reader closes", async (_, failure) => {
  const { reader, read, onFailure, close } = createReader(failure);
  await expect(read([pointer(1, 0)])).rejects.toBe(failure);
  await reader.close();
  await expect(read([pointer(1, 0)])).rejects.toBe(failure);
  expect([onFailure.mock.calls, close.mock.calls]).toEqual([[[failure]], [[]]]);
});

test("one wrong checksum shows among records that touch, overlap or have gaps, and the others keep their bytes", async () => {
  const anyPointer = fc
    .tuple(fc.nat(1), fc.nat(18), fc.nat(12))
    .map(([file, at, length]) => pointer(file + 1, 10 * at, length));
  await fc.assert(
    fc.property(fc.array(anyPointer, { minLength: 1 }), fc.nat(), async (pointers, chosen) => {
      const { reader, read } = createReader();
      expect(await read(pointers)).toEqual(pointers.map(bytesOf));
      const wrong = chosen % pointers.length;
      const { damage } = await reader.inspect(listOf(pointers.with(wrong, { ...pointers[wrong], crc: 1 })), 5);
      expect([...damage.keys()]).toEqual([wrong]);
    }),
  );
});
