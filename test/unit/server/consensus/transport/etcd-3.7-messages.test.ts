import { expect, test } from "vitest";
import { hexId } from "#/server/lib/base/ids.ts";
import { decodeMessage } from "#/server/lib/proto/raft-codec.ts";
import { EntryType, MessageType, type Message } from "#/server/lib/proto/raft-message.ts";
import { MessageDecoder, MsgAppDecoder } from "#/server/consensus/transport/message-codec.ts";
import { goldenFile } from "#/test/support/harness/golden.ts";
import { text } from "#/test/support/storage/test-machine.ts";

const [LEADER, FOLLOWER] = [0x50b750077bf907ebn, 0x148f5c4ef6513c91n];

function recordedFrames(channel: string): readonly { readonly bytes: Uint8Array; readonly fields: string }[] {
  const rows = text(goldenFile("peer-3.7.txt"))
    .split("\n")
    .map((line) => line.split(" | "));
  return rows
    .filter(([name]) => name === channel)
    .map(([, digits = "", fields = ""]) => ({ bytes: new Uint8Array(Buffer.from(digits, "hex")), fields }));
}

const hex = (bytes: Uint8Array | undefined): string => Buffer.from(bytes ?? []).toString("hex");

function formatFields(fields: Readonly<Record<string, string | number | undefined>>): string {
  return Object.entries(fields)
    .flatMap(([name, value]) => (value ? [`${name}=${String(value)}`] : []))
    .join(" ");
}

/** Formats a message's fields as they appear in the recording. */
function formatMessage({ type, to, from, term, logTerm, index, entries, commit, context }: Message): string {
  const name = Object.entries(MessageType).find(([, value]) => value === type)?.[0];
  const entry = entries.map(
    (logEntry) => `{${formatFields({ Term: logEntry.term, Index: logEntry.index, Data: hex(logEntry.data) })}}`,
  );
  const ids = { to: hexId(to), from: hexId(from) };
  return formatFields({ type: name, ...ids, term, logTerm, index, entry: entry.join(), commit, context: hex(context) });
}

test("decodes etcd 3.7's message frames, which omit zero fields, and skips its link heartbeat", () => {
  const frames = recordedFrames("message");
  const decoder = new MessageDecoder();
  const decoded = frames.flatMap(({ bytes }) => decoder.push(bytes)).map(formatMessage);
  expect(decoded).toEqual(frames.slice(1).map(({ fields }) => fields));
  expect(decoded).toHaveLength(12);
});

test.each(recordedFrames("pipeline"))(
  "decodes a message that etcd 3.7 posts to the pipeline (%#)",
  ({ bytes, fields }) => {
    expect(formatMessage(decodeMessage(bytes))).toBe(fields);
  },
);

test("decodes etcd 3.7's append stream", () => {
  const decoder = new MsgAppDecoder({ local: FOLLOWER, remote: LEADER });
  const append = { type: MessageType.App, to: FOLLOWER, from: LEADER, term: 2 };
  expect(recordedFrames("msgapp").flatMap(({ bytes }) => decoder.push(bytes))).toMatchObject([
    { ...append, logTerm: 1, index: 2, commit: 2, entries: [{ type: EntryType.Normal, term: 2, index: 3 }] },
    { ...append, logTerm: 2, index: 3, commit: 3, entries: [{ type: EntryType.Normal, term: 2, index: 4 }] },
    { ...append, logTerm: 2, index: 4, commit: 5, entries: [] },
  ]);
});
