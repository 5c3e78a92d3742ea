import * as fc from "fast-check";
import { readdirSync } from "node:fs";
import { expect, test } from "vitest";
import {
  decodeConfState,
  encodeConfState,
  readSnapshot,
  snapshotSize,
  writeSnapshot,
} from "#/server/lib/proto/raft-codec-snapshot.ts";
import {
  decodeEntry,
  decodeHardState,
  decodeMessage,
  encodeEntry,
  encodeHardState,
  encodeMessage,
} from "#/server/lib/proto/raft-codec.ts";
import { WireReader, WireWriter } from "#/server/lib/proto/wire.ts";
import { MessageType } from "#/server/lib/proto/raft-message.ts";
import { WireError } from "#/server/lib/proto/wire-error.ts";
import { goldenHex, goldenPath } from "#/test/support/harness/golden.ts";
import {
  anyConfState,
  anyEntry,
  anyHardState,
  anyMessage,
  anySnapshot,
} from "#/test/support/storage/raft-arbitraries.ts";

const n1 = 0x9ee4bcfe6709567fn;
const n2 = 0xc1dda8f7168399ban;
const pipelineFiles = readdirSync(goldenPath("peer")).filter((name) => name.startsWith("pipeline-"));
const framedFiles = readdirSync(goldenPath("peer")).filter((name) => /^(message|snapshot-envelope)-/.test(name));

test.each(pipelineFiles)("etcd's message in %s is read and written back byte for byte", (name) => {
  const bytes = goldenHex(`peer/${name}`);
  expect(encodeMessage(decodeMessage(bytes))).toEqual(bytes);
});

test.each(framedFiles)("etcd's framed message in %s is read and written back byte for byte", (name) => {
  const bytes = goldenHex(`peer/${name}`).slice(8);
  expect(encodeMessage(decodeMessage(bytes))).toEqual(bytes);
});

test("decodes the fields of a recorded heartbeat", () => {
  const heartbeat = decodeMessage(goldenHex("peer/message-heartbeat-readindex-ctx.hex").slice(8));
  expect(heartbeat).toMatchObject({
    type: MessageType.Heartbeat,
    to: n2,
    from: n1,
    term: 2,
    commit: 8,
  });
  expect(heartbeat.context).toEqual(new Uint8Array(Buffer.from("567fa1fc2fef1f03", "hex")));
});

test("decodes the fields of a recorded append", () => {
  const append = decodeMessage(goldenHex("peer/pipeline-msgapp-1-entry.hex"));
  expect(append).toMatchObject({
    type: MessageType.App,
    term: 5,
    logTerm: 5,
    index: 85,
    commit: 85,
    from: n2,
  });
  expect(append.entries).toHaveLength(1);
  expect(append.entries[0]).toMatchObject({ type: 0, term: 5, index: 86 });
  expect(append.entries[0]?.data).toHaveLength(31);
});

test("decodes the fields of a recorded snapshot", () => {
  const { snapshot } = decodeMessage(goldenHex("peer/snapshot-envelope-full.hex").slice(8));
  expect(snapshot?.metadata).toMatchObject({
    index: 79,
    term: 2,
    confState: { learners: [], autoLeave: false },
  });
  expect(snapshot?.metadata.confState.voters).toHaveLength(4);
  expect(snapshot?.data).toHaveLength(9860);
});

function encodeSnapshot(snapshot: Parameters<typeof snapshotSize>[0]): Uint8Array {
  const writer = new WireWriter(new Uint8Array(snapshotSize(snapshot)));
  writeSnapshot(writer, snapshot);
  return writer.buffer;
}

test("every value round-trips through its encoding", async () => {
  await checkRoundTrip(anyEntry, encodeEntry, decodeEntry);
  await checkRoundTrip(anyMessage, encodeMessage, decodeMessage);
  await checkRoundTrip(anyHardState, encodeHardState, decodeHardState);
  await checkRoundTrip(anySnapshot, encodeSnapshot, (bytes) => readSnapshot(new WireReader(bytes)));
  await checkRoundTrip(anyConfState, encodeConfState, decodeConfState);
});

test("a truncated message either decodes or throws a WireError", async () => {
  await fc.assert(
    fc.property(anyMessage, fc.nat(), (message, length) => {
      const bytes = encodeMessage(message);
      try {
        decodeMessage(bytes.subarray(0, length % bytes.length));
      } catch (error) {
        expect(error).toBeInstanceOf(WireError);
      }
    }),
  );
});

test("skips unknown fields, and rejects known fields with the wrong wire type", () => {
  expect(decodeEntry(Uint8Array.of(0x08, 1, 0x7a, 2, 9, 9, 0x18, 7))).toEqual({
    type: 1,
    term: 0,
    index: 7,
    data: undefined,
  });
  expect(() => decodeEntry(Uint8Array.of(0x0a, 1, 1))).toThrow("field 1 cannot have wire type 2");
});

test("decodes packed IDs", () => {
  expect(decodeConfState(Uint8Array.of(0x0a, 3, 1, 0x80, 1)).voters).toEqual([1n, 128n]);
});

test.each([
  ["entry", () => decodeEntry(Uint8Array.of(0x08, 3))],
  ["message", () => decodeMessage(Uint8Array.of(0x08, 24))],
])("rejects an unknown %s type", (_, decode) => {
  expect(decode).toThrow(WireError);
});

async function checkRoundTrip<T>(
  values: fc.Arbitrary<T>,
  encode: (value: T) => Uint8Array,
  decode: (bytes: Uint8Array) => T,
): Promise<void> {
  await fc.assert(
    fc.property(values, (value) => {
      expect(decode(encode(value))).toEqual(value);
    }),
  );
}
