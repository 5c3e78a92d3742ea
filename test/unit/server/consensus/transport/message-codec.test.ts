import * as fc from "fast-check";
import { readdirSync } from "node:fs";
import { expect, test } from "vitest";
import { concatBytes } from "#/server/lib/base/bytes.ts";
import { type Message, MessageType } from "#/server/lib/proto/raft-message.ts";
import { WireError } from "#/server/lib/proto/wire-error.ts";
import { makeMessage } from "#/server/consensus/raft/make-message.ts";
import {
  EncodedEntries,
  encodeMessageFrame,
  MAX_FRAME_BYTES,
  encodeLinkHeartbeat,
  MessageDecoder,
  MSGAPP_LINK_HEARTBEAT,
  MsgAppDecoder,
  MsgAppEncoder,
} from "#/server/consensus/transport/message-codec.ts";
import { goldenHex, goldenPath } from "#/test/support/harness/golden.ts";
import { anyMessage } from "#/test/support/storage/raft-arbitraries.ts";

const LEADER_ID = 0x9ee4bcfe6709567fn;
const FOLLOWER_ID = 0xc1dda8f7168399ban;
const recordedFiles = readdirSync(goldenPath("peer")).filter(
  (name) => name.startsWith("message-") && name !== "message-linkheartbeat.hex",
);
const emptyAppend = makeMessage({ type: MessageType.App, to: FOLLOWER_ID, from: LEADER_ID });

function encodeFrame(encoder: MsgAppEncoder, message: Message): Uint8Array {
  return concatBytes(encoder.encode(message, new EncodedEntries()));
}

test.each(recordedFiles)("etcd's frame in %s is read and written back byte for byte", (name) => {
  const bytes = goldenHex(`peer/${name}`);
  const messages = new MessageDecoder().push(bytes);
  expect(messages).toHaveLength(1);
  expect(encodeMessageFrame(messages[0]!)).toEqual(bytes);
});

test("link heartbeats match etcd's and are skipped by the decoders", () => {
  expect(encodeLinkHeartbeat(0)).toEqual(goldenHex("peer/message-linkheartbeat.hex"));
  expect(MSGAPP_LINK_HEARTBEAT).toEqual(goldenHex("peer/msgappv2-linkheartbeat.hex"));
  expect(new MessageDecoder().push(encodeLinkHeartbeat(0))).toEqual([]);
  expect(new MsgAppDecoder({ local: FOLLOWER_ID, remote: LEADER_ID }).push(MSGAPP_LINK_HEARTBEAT)).toEqual([]);
});

test("etcd's recorded append stream is read and written back byte for byte", () => {
  const first = goldenHex("peer/msgappv2-type2-msgapp-first.hex");
  const commit = goldenHex("peer/msgappv2-appentries-0-commit-only.hex");
  const messages = new MsgAppDecoder({ local: FOLLOWER_ID, remote: LEADER_ID }).push(concatBytes([first, commit]));
  expect(messages).toMatchObject([
    {
      type: MessageType.App,
      to: FOLLOWER_ID,
      from: LEADER_ID,
      term: 2,
      logTerm: 1,
      index: 3,
      commit: 3,
    },
    {
      type: MessageType.App,
      to: FOLLOWER_ID,
      from: LEADER_ID,
      term: 2,
      logTerm: 2,
      index: 4,
      commit: 5,
      entries: [],
    },
  ]);
  const encoder = new MsgAppEncoder();
  expect(messages.map((message) => encodeFrame(encoder, message))).toEqual([first, commit]);
});

test.each([
  ["peer/msgappv2-appentries-1-put-foo-bar.hex", 8],
  ["peer/msgappv2-appentries-1-txn.hex", 10],
])("an append that continues the previous one uses the compact encoding: %s", (name, index) => {
  const previousAppend = { ...emptyAppend, term: 2, logTerm: 1, index };
  const frame = goldenHex(name);
  const encoder = new MsgAppEncoder();
  const stream = [encodeFrame(encoder, previousAppend), frame];
  const [, append] = new MsgAppDecoder({ local: FOLLOWER_ID, remote: LEADER_ID }).push(concatBytes(stream));
  expect(append).toMatchObject({
    term: 2,
    logTerm: 2,
    index,
    commit: index,
    entries: [{ term: 2, index: index + 1 }],
  });
  expect(encodeFrame(encoder, append!)).toEqual(frame);
});

/** Generates a leader's appends. Most are consecutive and in one term, with occasional index jumps and new terms. */
const appends = fc
  .array(
    fc.record({
      jump: fc.nat(5),
      sizes: fc.array(fc.nat(200), { maxLength: 4 }),
      newTerm: fc.nat(6),
    }),
  )
  .map((steps) => {
    let [term, index] = [0, 0];
    return steps.map(({ jump, sizes, newTerm }): Message => {
      const logTerm = term;
      if (newTerm === 0) term++;
      if (jump === 0) index += 3;
      const entries = sizes.map((size, i) => ({
        type: 0 as const,
        term,
        index: index + i + 1,
        data: new Uint8Array(size).fill(i),
      }));
      const message = {
        ...emptyAppend,
        term,
        logTerm,
        index,
        entries,
        commit: index,
      };
      index += entries.length;
      return message;
    });
  });

test("any stream of appends is decoded intact, however it is split into chunks", async () => {
  await fc.assert(
    fc.property(
      appends,
      fc.iterator(fc.integer({ min: 1, max: 300 }), { minLength: Infinity }),
      (messages, chunkSizes) => {
        const encoder = new MsgAppEncoder();
        const decoder = new MsgAppDecoder({ local: FOLLOWER_ID, remote: LEADER_ID });
        const frames = messages.flatMap((message) => [encodeFrame(encoder, message), MSGAPP_LINK_HEARTBEAT]);
        expect(splitIntoChunks(concatBytes(frames), chunkSizes).flatMap((chunk) => decoder.push(chunk))).toEqual(
          messages,
        );
      },
    ),
  );
});

test("any stream of messages is decoded intact, however it is split into chunks", async () => {
  const messageLists = fc.array(anyMessage, { maxLength: 4 });
  await fc.assert(
    fc.property(
      messageLists,
      fc.iterator(fc.integer({ min: 1, max: 300 }), { minLength: Infinity }),
      (messages, chunkSizes) => {
        const decoder = new MessageDecoder();
        const frames = messages.flatMap((message) => [encodeMessageFrame(message), encodeLinkHeartbeat(0)]);
        const sent = messages.filter(
          ({ type, to, from }) => type !== MessageType.Heartbeat || to !== 0n || from !== 0n,
        );
        expect(splitIntoChunks(concatBytes(frames), chunkSizes).flatMap((chunk) => decoder.push(chunk))).toEqual(sent);
      },
    ),
  );
});

test("an unknown frame kind and an oversized frame are rejected", () => {
  expect(() => new MsgAppDecoder({ local: FOLLOWER_ID, remote: LEADER_ID }).push(Uint8Array.of(3))).toThrow(WireError);
  const prefix = new Uint8Array(8);
  new DataView(prefix.buffer).setUint32(4, MAX_FRAME_BYTES);
  expect(() => new MessageDecoder().push(prefix)).toThrow("exceeds");
});

function splitIntoChunks(bytes: Uint8Array, chunkSizes: Iterator<number>): Uint8Array[] {
  const chunks: Uint8Array[] = [];
  for (let position = 0; position < bytes.length;) {
    const length = Number(chunkSizes.next().value);
    chunks.push(bytes.subarray(position, position + length));
    position += length;
  }
  return chunks;
}
