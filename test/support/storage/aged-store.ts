import { appendFileSync, statSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { must } from "../../../server/base/assert.ts";
import { LeveldbCursor } from "../../../server/host/leveldb/leveldb-cursor.ts";
import { encodeLogRecord } from "../../../server/host/leveldb/leveldb-log.ts";
import { readManifest } from "../../../server/host/leveldb/leveldb-manifest.ts";

/** The tags of db/version_edit.cc. */
export const EditTag = { log: 2, nextFile: 3, lastSequence: 4, pointer: 5, deleted: 6, added: 7, previousLog: 9 };
const RECORDS_PER_WRITE = 20_000;
/** LevelDB's LOG grows this many times as fast as its MANIFEST. */
const LOG_RATIO = 3.6;

/**
 * Gives a closed store the MANIFEST and the LOG of a long run without a reopening. Each appended record adds a table with
 * a new number and deletes the previous one, as a compaction does. The store's own tables stay.
 */
export async function ageStore(folder: string, manifestBytes: number): Promise<void> {
  const { path, fields, logNumber } = await readManifest(folder);
  const counter = (tag: number) => new LeveldbCursor(must(fields.find((field) => field[0] === tag)).slice(1)).varint();
  const first = counter(EditTag.nextFile) + 100;
  const counters = [EditTag.log, ...varint(logNumber), EditTag.lastSequence, ...varint(counter(EditTag.lastSequence))];
  const key = [26, 0x15, ...new Uint8Array(17), 1, ...new Uint8Array(7)];
  const deletion = (number: number): number[] => [EditTag.deleted, 2, ...varint(number)];
  let number = first;
  while (statSync(path).size < manifestBytes) {
    const records: number[][] = [];
    for (let i = 0; i < Math.min(RECORDS_PER_WRITE, manifestBytes / 1000); i++, number++) {
      const addition = [EditTag.added, 2].concat(varint(number), varint(8_000_000), key, key);
      records.push(counters.concat(EditTag.nextFile, varint(number + 1), deletion(number - 1), addition));
    }
    appendEdits(path, records);
  }
  appendEdits(path, [deletion(number - 1)]);
  writeFileSync(join(folder, "LOG"), "");
  truncateSync(join(folder, "LOG"), Math.round(manifestBytes * LOG_RATIO));
}

/** Appends records to a manifest. */
export function appendEdits(path: string, records: readonly (readonly number[])[]): void {
  let offset = statSync(path).size;
  const parts = records.map((record) => {
    const part = encodeLogRecord(Uint8Array.from(record), offset);
    offset += part.length;
    return part;
  });
  appendFileSync(path, Buffer.concat(parts));
}

export function varint(value: number): number[] {
  return value < 128 ? [value] : [(value % 128) + 128, ...varint(Math.floor(value / 128))];
}
