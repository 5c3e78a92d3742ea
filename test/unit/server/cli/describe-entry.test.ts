import { expect, test } from "vitest";
import { describeEntry } from "#/server/cli/wal/describe-entry.ts";
import { EntryType } from "#/server/lib/proto/raft-message.ts";

test.each([
  [[], "empty", "{}"],
  [[0x08, 0x07], "request", '{"ID":"7"}'],
  [[0xff], "undecodable", '{"data":{"base64":"/w=="}}'],
])("dump-log prints the data %j with the type %s", (data, type, json) => {
  const entry = { type: EntryType.Normal, index: 1, term: 1, data: Uint8Array.from(data) };
  expect(describeEntry(entry)).toEqual({ type, json });
});
