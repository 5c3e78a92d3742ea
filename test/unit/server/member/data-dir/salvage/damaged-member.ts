import { KEY_PREFIX } from "#/server/storage/backend/buckets.ts";
import { overlaps } from "#/server/storage/backend/damaged-rows.ts";
import { decodeRevision, rowKey } from "#/server/storage/backend/revision.ts";
import { encodePointer } from "#/server/storage/backend/value-pointer.ts";
import { crc32c } from "#/server/lib/base/crc32c.ts";
import { salvage } from "#/server/member/data-dir/salvage/salvage.ts";
import { findStoppedMember } from "#/server/member/data-dir/stopped-member/stopped-member.ts";
import { readSurvivingRecords } from "#/server/storage/value-files/read-surviving-records.ts";
import { ValueReader } from "#/server/storage/value-files/value-reader.ts";
import { CountingStore, restoreTarget, stoppedMember, valuesOf } from "../stopped-member.ts";

export const BUMP = 1000;
export const TABLE_DAMAGE = { file: "000005.ldb", reason: "bad block" };

/** Damages the last two bytes of a record, which leaves its key readable. */
export const spoilValue = (record) => record.map((byte, at) => (at < record.length - 2 ? byte : byte ^ 0x55));
/** Leaves nothing of a record. */
export const erase = () => new Uint8Array();
/** Flips bits in the first byte of a record's key. */
export const flipKey = (mask) => (record) => record.with(2, record[2] ^ mask);

export const recordRow = (main, sub = 0, isTombstone = false) => rowKey({ main, sub, isTombstone });
/** Returns the bounds of all records of these revisions. */
export const revisions = (from, to) => ({ first: recordRow(from), last: recordRow(to, 99) });

/**
 * Creates a stopped member with each record in a value file of its own. `records` maps "MAIN" or "MAIN.SUB" to the
 * damage that each read of the record meets, and `lost` has the bounds of unreadable rows. The other options go to
 * `stoppedMember`.
 */
export async function damagedMember({ stored, logged = [], records = {}, lost = [], ...options }) {
  const member = await stoppedMember(stored, logged, options);
  const files = [];
  const operations = member.rows
    .filter(([key]) => !lost.some((bounds) => overlaps(bounds, { first: key, last: key })))
    .map(([key, value]) => {
      const revision = key[0] === KEY_PREFIX ? decodeRevision(key, 1) : undefined;
      if (!revision) return { key, value };
      const damage = records[revision.sub === 0 ? revision.main : `${revision.main}.${revision.sub}`];
      const file = files.push(() => damage?.(new Uint8Array(value)) ?? value) - 1;
      return { key, value: encodePointer({ file, offset: 0, length: value.length, crc: crc32c(value) }) };
    });
  const read = async (ranges) =>
    Buffer.concat(ranges.flatMap((file, at) => (at % 3 === 0 ? [Buffer.concat([files[file]()], ranges[at + 2])] : [])));
  const reader = new ValueReader({ folder: "", rangeReader: { read } });
  const source = {
    copyRows: async (into) => {
      await into.write(operations, { sync: false });
      return { lost: lost.map((bounds) => ({ damage: TABLE_DAMAGE, ...bounds })), corrected: [] };
    },
    readRecords: (rows) => readSurvivingRecords(reader, rows),
  };
  return {
    ...member,
    owner: member.identity,
    source,
    openScratch: async () => new CountingStore(),
    keepsIdentity: false,
  };
}

/** Salvages a member. `dropped` has a line for each item of the report, and `revision` is without the bump. */
export async function salvageMember(member) {
  const target = restoreTarget(undefined, { bumpRevision: BUMP });
  const report = await salvage({ ...member, ...(await findStoppedMember(member.disk, "/old")) }, target);
  const machine = await target.load();
  return {
    report,
    target,
    machine,
    values: valuesOf(machine),
    dropped: report.dropped.map((item) => Object.values(item).join(" ")),
    revision: machine.machine.mvcc.currentRevision - BUMP,
  };
}
