import { expect, test } from "vitest";
import { rowKey } from "../../../server/backend/revision.ts";
import { runToCompletion } from "../../../server/base/slices.ts";
import { HistoryEvents } from "../../../server/mvcc/history-events.ts";
import { encodeRecord } from "../../../server/mvcc/record-codec.ts";
import { bytes } from "../../support/storage/test-machine.ts";

test("an event does not keep the buffer in memory into which a scan has read its record", () => {
  const value = new Uint8Array(3000).fill(7);
  const record = encodeRecord(bytes("a"), value, { createRevision: 2, modRevision: 2, version: 1, lease: 0n });
  const readBuffer = new Uint8Array(256 * 1024);
  readBuffer.set(record);
  const delivered = [];
  const target = { key: bytes("a"), rangeEnd: bytes("b"), noPut: false, noDelete: false };
  const history = new HistoryEvents(
    [target],
    (_, events) => delivered.push(...events),
    () => undefined,
  );
  const key = rowKey({ main: 2, sub: 0, isTombstone: false });
  runToCompletion(history.addRows([[key, readBuffer.subarray(0, record.length)]]));
  history.finish();
  expect(delivered.map(({ kv }) => [kv.value, kv.value.buffer.byteLength])).toEqual([[value, record.length]]);
});
