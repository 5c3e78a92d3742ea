import { appendFileSync, readFileSync, statSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { must } from "#/server/lib/base/assert.ts";
import { LeveldbCursor } from "#/server/storage/leveldb/leveldb-cursor.ts";
import { encodeLogRecord, LOG_BLOCK_BYTES } from "#/server/storage/leveldb/leveldb-log.ts";
import { readManifest } from "#/server/storage/leveldb/leveldb-manifest.ts";

/** The tags of db/version_edit.cc. */
export const EditTag = { log: 2, nextFile: 3, lastSequence: 4, pointer: 5, deleted: 6, added: 7, previousLog: 9 };
const RECORDS_PER_RUN = 2000;
/** LevelDB's LOG grows this many times as fast as its MANIFEST. */
const LOG_RATIO = 3.6;

/**
 * Gives a closed store the MANIFEST and the LOG of a long uptime without a reopening. It appends copies of a run of records,
 * each of which adds a table and deletes the previous one, as a compaction does. The store's own tables stay.
 */
export async function ageStore(folder: string, manifestBytes: number): Promise<void> {
  const { path, fields, logNumber } = await readManifest(folder);
  const counter = (tag: number) => new LeveldbCursor(must(fields.find((field) => field[0] === tag)).slice(1)).varint();
  const first = counter(EditTag.nextFile) + 100;
  const counters = [EditTag.log, ...varint(logNumber), EditTag.lastSequence, ...varint(counter(EditTag.lastSequence))];
  const key = [26, 0x15, ...new Uint8Array(17), 1, ...new Uint8Array(7)];
  const deletion = (number: number): number[] => [EditTag.deleted, 2, ...varint(number)];
  const records = Array.from({ length: RECORDS_PER_RUN }, (_, index) => {
    const addition = [EditTag.added, 2].concat(varint(first + index), varint(8_000_000), key, key);
    return counters.concat(EditTag.nextFile, varint(first + index + 1), deletion(first + index - 1), addition);
  });
  const runStart = fillBlock(path);
  appendEdits(path, [...records, deletion(first + RECORDS_PER_RUN - 1)]);
  fillBlock(path);
  const run = readFileSync(path).subarray(runStart);
  while (statSync(path).size < manifestBytes) appendFileSync(path, run);
  writeFileSync(join(folder, "LOG"), "");
  truncateSync(join(folder, "LOG"), Math.round(manifestBytes * LOG_RATIO));
}

/** Fills the manifest's last block with a record that changes nothing, and returns the file's size. */
function fillBlock(path: string): number {
  const end = Math.ceil(statSync(path).size / LOG_BLOCK_BYTES) * LOG_BLOCK_BYTES;
  const fieldCount = Math.floor((end - statSync(path).size - 7) / 2);
  if (fieldCount >= 0) appendEdits(path, [Array.from({ length: fieldCount }, () => [EditTag.previousLog, 0]).flat()]);
  truncateSync(path, end);
  return end;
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
