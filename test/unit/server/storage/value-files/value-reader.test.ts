import { expect, test, vi } from "vitest";
import { encodePointer } from "#/server/storage/backend/value-pointer.ts";
import { crc32c } from "#/server/lib/base/crc32c.ts";
import { DiskError } from "#/server/lib/ports/disk-error.ts";
import { ValueReader } from "#/server/storage/value-files/value-reader.ts";
import { FOLDER, record, recordKey } from "./store-machine.ts";

const CONTENT = record(1, 200);
const pathOf = (file) => `${FOLDER}/00000${file}.val`;
const bytesOf = ({ offset, length }) => CONTENT.subarray(offset, offset + length);
const pointer = (file, offset, length = 10) => ({ file, offset, length, crc: crc32c(bytesOf({ offset, length })) });
const withCode = (code, path) => Object.assign(new Error(code), { code, path });

/** Creates a reader of files that all have the same content. With `failure`, every read rejects. */
function createReader(failure?) {
  const [reads, onFailure, closeFile, close] = [[], vi.fn(), vi.fn(), vi.fn()];
  const read = async (ranges) => {
    if (failure) throw failure;
    reads.push(...ranges.map(({ path, position, length }) => `${path.at(-5)}:${position}+${length}`));
    return ranges.map(({ position, length }) => bytesOf({ offset: position, length }));
  };
  const reader = new ValueReader({ folder: FOLDER, rangeReader: { read, closeFile, close }, onFailure });
  return {
    reader,
    reads,
    onFailure,
    closeFile,
    close,
    read: (pointers) => reader.read(pointers, 5, (n) => recordKey(n + 1)),
  };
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
  const rows = [1, 2, 3, 2].map((file, n) => [recordKey(n + 1), encodePointer(pointer(file, 0))]);
  expect(await reader.verify(rows)).toEqual(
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
