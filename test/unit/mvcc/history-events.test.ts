import { create, toBinary } from "@bufbuild/protobuf";
import { expect, test } from "vitest";
import { rowKey } from "../../../server/backend/revision.ts";
import { runToCompletion } from "../../../server/base/slices.ts";
import { HistoryEvents } from "../../../server/mvcc/history-events.ts";
import { decodeRecord, encodeRecord } from "../../../server/mvcc/record-codec.ts";
import { WatchResponseSchema } from "../../../server/proto/gen/rpc_pb.js";
import { encodeWatchResponse, putEventOf } from "../../../server/proto/watch-codec.ts";
import { bytes } from "../../support/storage/test-machine.ts";

test("an event does not keep the buffer in memory into which a scan has read its record", () => {
  const value = new Uint8Array(3000).fill(7);
  const record = encodeRecord(bytes("a"), value, { createRevision: 2, modRevision: 2, version: 1, lease: 0n });
  const readBuffer = new Uint8Array(256 * 1024);
  readBuffer.set(record);
  const delivered = [];
  const target = { key: bytes("a"), rangeEnd: bytes("b"), noPut: false, noDelete: false, minRevision: 1 };
  const history = new HistoryEvents(
    [target],
    (_, events) => delivered.push(...events),
    () => undefined,
  );
  const key = rowKey({ main: 2, sub: 0, isTombstone: false });
  runToCompletion(history.addRows([[key, readBuffer.subarray(0, record.length)]]));
  runToCompletion(history.finish());
  expect(delivered.map(({ kv }) => kv.value)).toEqual([value]);
  expect(delivered[0].kv.value.buffer.byteLength).toBeLessThan(record.length + 16);
});

test("an event that is built from a record is sent as the generated codec would encode it", () => {
  const metadata = { createRevision: 2, modRevision: 300, version: 7, lease: -5n };
  const events = [0, 200].map((length) =>
    putEventOf(encodeRecord(bytes("a"), new Uint8Array(length), metadata), decodeRecord),
  );
  const response = create(WatchResponseSchema, { header: { revision: 300n }, events });
  expect(encodeWatchResponse(response)).toEqual(toBinary(WatchResponseSchema, response));
});
