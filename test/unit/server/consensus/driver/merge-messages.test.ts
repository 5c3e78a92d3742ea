import { expect, test } from "vitest";
import { mergeMessages } from "#/server/consensus/driver/merge-messages.ts";
import { MessageType, type Message } from "#/server/lib/proto/raft-message.ts";
import { makeMessage } from "#/server/consensus/raft/make-message.ts";

/** Creates an append with the entries after `index`, up to and including `last`. */
function append(to: bigint, index: number, last: number, commit: number, { term = 1, bytes = 1 } = {}): Message {
  const data = new Uint8Array(bytes);
  const entries = Array.from({ length: last - index }, (_, i) => ({
    type: 0 as const,
    term,
    index: index + 1 + i,
    data,
  }));
  return makeMessage({ type: MessageType.App, to, term, logTerm: term, index, entries, commit });
}

function ack(index: number, { term = 1, reject = false } = {}): Message {
  return makeMessage({ type: MessageType.AppResp, to: 1n, term, index, reject });
}

const heartbeat = makeMessage({ type: MessageType.Heartbeat, to: 2n, term: 1 });

test.each<[string, Message[], Message[]]>([
  ["a commit and the entries after it", [append(2n, 5, 5, 4), append(2n, 5, 7, 5)], [append(2n, 5, 7, 5)]],
  ["entries and the commit after them", [append(2n, 5, 7, 4), append(2n, 7, 7, 5)], [append(2n, 5, 7, 5)]],
  [
    "interleaved entries for two followers",
    [append(2n, 5, 6, 4), append(3n, 5, 6, 4), append(2n, 6, 8, 5), append(3n, 6, 8, 5)],
    [append(2n, 5, 8, 5), append(3n, 5, 8, 5)],
  ],
  ["acknowledgments", [ack(5), ack(5), ack(8)], [ack(8)]],
])("merges %s", (_, messages, expected) => {
  expect(mergeMessages(messages)).toEqual(expected);
});

test.each<[string, Message[]]>([
  ["appends with a gap", [append(2n, 5, 6, 4), append(2n, 7, 8, 4)]],
  ["appends that overlap", [append(2n, 5, 8, 4), append(2n, 5, 6, 4)]],
  ["appends from different terms", [append(2n, 5, 6, 4), append(2n, 6, 7, 4, { term: 2 })]],
  ["large appends", [append(2n, 5, 6, 4, { bytes: 40_000 }), append(2n, 6, 7, 4, { bytes: 40_000 })]],
  ["appends with another message between them", [append(2n, 5, 6, 4), heartbeat, append(2n, 6, 7, 4)]],
  ["acknowledgments with a rejection between them", [ack(5), ack(6, { reject: true }), ack(7)]],
  ["acknowledgments with a decreasing index", [ack(8), ack(5)]],
  ["acknowledgments from different terms", [ack(5), ack(8, { term: 2 })]],
  ["heartbeats", [heartbeat, heartbeat]],
])("does not merge %s", (_, messages) => {
  expect(mergeMessages(messages)).toEqual(messages);
});
