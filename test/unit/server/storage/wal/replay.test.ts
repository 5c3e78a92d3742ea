import { expect, test } from "vitest";
import { RecordWriter } from "#/server/storage/wal/record.ts";
import { replaySegment, replaySegments } from "#/server/storage/wal/replay.ts";
import { parseSegmentNames, segmentName, segmentsFrom } from "#/server/storage/wal/segment-name.ts";
import { verifyWal } from "#/server/storage/wal/verify-wal.ts";
import { SimulatedDisk } from "#/test/support/storage/simulated-disk.ts";

const pathOf = (sequence) => `/wal/${segmentName(sequence, 0).file}`;

/** Encodes a segment for each list, with records of these lengths. `offsets` has the bounds of the records' frames. */
function encodeSegments(...lists) {
  const writer = new RecordWriter(0);
  return lists.map((lengths) => {
    writer.clear();
    writer.crcRecord();
    const offsets = [writer.length];
    for (const length of lengths) {
      writer.metadata(new Uint8Array(length).fill(7));
      offsets.push(writer.length);
    }
    return { bytes: writer.bytes.slice(), offsets, crc: writer.crc };
  });
}

/** Returns a disk with these segments, and the list of its open files. */
async function diskWith(contents) {
  const [disk, openFiles] = [new SimulatedDisk(), new Set()];
  await disk.makeFolder("/wal");
  for (const [n, bytes] of contents.entries()) await (await disk.open(pathOf(n), "create")).write([bytes], 0);
  disk.hook = (operation, path) => {
    if (operation === "open") openFiles.add(path);
    if (operation === "close") openFiles.delete(path);
  };
  return { disk, openFiles };
}

/** Returns the lengths of the records that a replay has visited, and its end or its error. */
async function replay(contents, stopLength?) {
  const { disk, openFiles } = await diskWith(contents);
  const lengths = [];
  const visit = ({ data }) => {
    lengths.push(data.length);
    return data.length === stopLength ? "enough" : undefined;
  };
  const segments = contents.map((_, n) => segmentName(n, 0));
  const end = await replaySegments(disk, "/wal", segments, visit).catch((error) => error);
  expect(openFiles).toEqual(new Set());
  return { lengths, end };
}

const [FIRST, SECOND] = encodeSegments([10, 2000], [30]);
const zeroed = (from, to) => FIRST.bytes.slice().fill(0, from, to);

test.each([
  ["a header that is cut off", FIRST.bytes.subarray(0, FIRST.offsets[1] + 7), "a record is truncated"],
  ["only a header", FIRST.bytes.subarray(0, FIRST.offsets[1] + 8), "a record is truncated"],
  ["a record that lacks one byte", FIRST.bytes.subarray(0, -1), "a record is truncated"],
  ["zeros up to the end of its first sector", zeroed(FIRST.offsets[1] + 8, 512), "does not match its checksum"],
  ["a sector of zeros", zeroed(512, 1024), "does not match its checksum"],
  ["zeros in its last sector", zeroed(2048), "does not match its checksum"],
])("a frame with %s ends the last segment, and is damage in any other", async (_, bytes, reason) => {
  const offset = FIRST.offsets[1];
  expect(await replay([bytes])).toMatchObject({ lengths: [10], end: { offset, isTorn: true } });
  const message = expect.stringContaining(reason);
  expect(await replay([bytes, SECOND.bytes])).toMatchObject({ lengths: [10], end: { offset, message } });
});

test.each([
  [512, 1023],
  [513, 1025],
])("zeros from %i to %i fill no sector, so they are damage even in the last segment", async (from, to) => {
  expect((await replay([zeroed(from, to)])).end).toMatchObject({ name: "WalError", offset: FIRST.offsets[1] });
});

test.each([0, 8, 100])("a segment that ends with %i zeros is complete", async (count) => {
  const padded = [FIRST, SECOND].map(({ bytes }) => Buffer.concat([bytes, Buffer.alloc(count)]));
  const end = { crc: SECOND.crc, offset: SECOND.bytes.length, isTorn: false };
  expect(await replay(padded)).toEqual({ lengths: [10, 2000, 30], end });
});

test("a replay may start at any segment, but each later one must continue the checksum", async () => {
  expect((await replay([SECOND.bytes])).lengths).toEqual([30]);
  const { lengths, end } = await replay([FIRST.bytes.subarray(0, FIRST.offsets[1]), SECOND.bytes]);
  expect([lengths, end.name, end.offset]).toEqual([[10], "WalError", 0]);
});

test("a visitor that has enough stops the replay of all segments, after its record", async () => {
  expect(await replay([FIRST.bytes, SECOND.bytes], 10)).toMatchObject({
    lengths: [10],
    end: { offset: FIRST.offsets[1], isTorn: false },
  });
});

test.each([1, 8, 16, 20, 24, 40, 500])("a window of %i bytes yields the same records", async (windowBytes) => {
  const [{ bytes, offsets, crc }] = encodeSegments([0, 1, 2, 3, 4, 5, 6, 7, 600]);
  const file = await (await diskWith([bytes])).disk.open(pathOf(0), "read");
  const visited = [];
  const end = await replaySegment(file, { isLast: false, crc: 0, windowBytes }, (_record, _file, at) =>
    visited.push(at),
  );
  expect([visited, end]).toEqual([offsets.slice(0, -1), { crc, offset: bytes.length, isTorn: false }]);
});

test("a segment that shrinks during the replay is an error, and not a torn write", async () => {
  const file = { path: "/wal/a", size: async () => 100, read: async () => new Uint8Array(7) };
  await expect(replaySegment(file, { isLast: true, crc: 0 }, expect.unreachable)).rejects.toThrow(
    "truncated during reading",
  );
});

test.each([
  ["intact segments", [FIRST.bytes, SECOND.bytes], 0, undefined],
  ["a torn last segment", [zeroed(512, 1024)], 0, undefined],
  ["a torn earlier segment", [zeroed(512, 1024), SECOND.bytes], 0, pathOf(0)],
  ["damage before its start", [zeroed(512, 1024), SECOND.bytes], 1, undefined],
  ["a segment without a header", [FIRST.bytes, new Uint8Array(64)], 1, pathOf(1)],
  ["a segment that has lost its last record", [FIRST.bytes.subarray(0, FIRST.offsets[1]), SECOND.bytes], 0, pathOf(1)],
])("a verification names the first damaged file, and closes all: %s", async (_, contents, from, file) => {
  const { disk, openFiles } = await diskWith(contents);
  const damage = await verifyWal({ disk, folder: "/wal", from, beforeRead: async () => undefined });
  expect([damage?.file, openFiles.size]).toEqual([file, 0]);
});

test("a record that was being written during the first read is not reported as damage", async () => {
  const { disk } = await diskWith([zeroed(600, 700)]);
  let reads = 0;
  const beforeRead = async () => {
    if (++reads === 2) await (await disk.open(pathOf(0), "existing")).write([FIRST.bytes], 0);
  };
  expect([await verifyWal({ disk, folder: "/wal", from: 0, beforeRead }), reads]).toEqual([undefined, 2]);
});

test.each([
  [4, undefined],
  [5, [1, 2, 3]],
  [19, [1, 2, 3]],
  [20, [3]],
  [30, [3]],
])(
  "reading from the index %i needs the segments %j, although a new leader has overwritten entries",
  (index, expected) => {
    const files = [segmentName(3, 20), segmentName(1, 5), segmentName(2, 30)].map(({ file }) => file);
    const segments = parseSegmentNames([...files, `${files[0]}.broken`, "0.tmp"]);
    expect(segmentsFrom(segments, index)?.map(({ sequence }) => sequence)).toEqual(expected);
  },
);

test.each([
  [1024 * 1024, true],
  [5 * 1024 * 1024, false],
])("after a batch of %i bytes, the writer keeps its buffer: %s", (bytes, isKept) => {
  const writer = new RecordWriter(0);
  writer.metadata(new Uint8Array(bytes));
  const { buffer } = writer.bytes;
  writer.clear();
  expect(writer.bytes.buffer === buffer).toBe(isKept);
});
