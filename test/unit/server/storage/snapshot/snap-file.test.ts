import { expect, test } from "vitest";
import { WireError } from "#/server/lib/proto/wire-error.ts";
import {
  decodeSnapFile,
  encodeSnapFile,
  receivedDatabaseName,
  snapFileIndex,
  snapFileName,
} from "#/server/storage/snapshot/snap-file.ts";

const confState = { voters: [1n], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };
const FILE = encodeSnapFile({ data: Uint8Array.of(1, 2, 3), metadata: { index: 300, term: 2, confState } });

test("a snapshot is read back, also if the file has an unknown field", () => {
  for (const bytes of [FILE, Uint8Array.of(0x18, 5, ...FILE)])
    expect(encodeSnapFile(decodeSnapFile(bytes))).toEqual(FILE);
});

test("a file that is cut off at any byte, or has any byte changed, is refused as damaged", () => {
  for (const [offset, byte] of FILE.entries()) {
    expect(() => decodeSnapFile(FILE.subarray(0, offset))).toThrow(WireError);
    expect(() => decodeSnapFile(FILE.with(offset, byte ^ 1))).toThrow(WireError);
  }
});

test("files are named as in etcd, and only such a name has an index", () => {
  const [name, database] = [snapFileName({ term: 2, index: 2 ** 40 + 10 }), receivedDatabaseName(10)];
  expect([name, database]).toEqual(["0000000000000002-000001000000000a.snap", "000000000000000a.snap.db"]);
  expect([name, `${name}.broken`, `0${name}`, database].map(snapFileIndex)).toEqual([
    2 ** 40 + 10,
    undefined,
    undefined,
    undefined,
  ]);
});
