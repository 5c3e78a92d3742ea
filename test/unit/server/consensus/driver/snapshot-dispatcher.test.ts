import { expect, test, vi } from "vitest";
import { historyFrom } from "#/server/lib/base/term-history.ts";
import { SnapshotDispatcher } from "#/server/consensus/driver/snapshot-dispatcher.ts";
import type { OfferedSnapshot } from "#/server/lib/ports/log.ts";
import type { SnapshotBody } from "#/server/lib/ports/network.ts";
import { MessageType, type Message } from "#/server/lib/proto/raft-message.ts";
import { makeMessage } from "#/server/consensus/raft/make-message.ts";

const confState = { voters: [1n, 2n], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };

function snapshotRequest(term: number): Message {
  return makeMessage({ type: MessageType.Snap, to: 2n, from: 1n, term });
}

function createDispatcher(offered: OfferedSnapshot | undefined) {
  const reportSnapshot = vi.fn();
  const sent: { readonly message: Message; readonly body: SnapshotBody }[] = [];
  const dispatcher = new SnapshotDispatcher({
    raft: { reportSnapshot, status: () => ({ progress: new Map() }) as never },
    retention: { logBeginsAfter: 4, hold: () => ({ isSending: true }) },
    network: { sendSnapshot: (message, body) => void sent.push({ message, body }) },
    client: { offerSnapshot: () => Promise.resolve(offered) },
    onStepped: () => undefined,
  });
  return { dispatcher, sent, reportSnapshot };
}

test("reports a failed delivery if no snapshot is available", async () => {
  const { dispatcher, sent, reportSnapshot } = createDispatcher(undefined);
  await dispatcher.send(snapshotRequest(2));
  expect(sent).toEqual([]);
  expect(reportSnapshot).toHaveBeenCalledWith(2n, false);
});

test("sends a follower one snapshot at a time, even if the leader is re-elected meanwhile", async () => {
  const { dispatcher, sent } = createDispatcher({
    metadata: { index: 9, term: 2, confState },
    terms: historyFrom({ index: 9, term: 2 }),
    data: undefined,
    sizeBytes: 1,
    read: async function* () {},
    release: () => Promise.resolve(),
  });
  await dispatcher.send(snapshotRequest(2));
  await dispatcher.send(snapshotRequest(4));
  expect(sent).toHaveLength(1);
  expect(sent[0]?.message).toMatchObject({ index: 4, snapshot: { metadata: { index: 9 } } });
  await sent[0]?.body.release();
  await dispatcher.send(snapshotRequest(4));
  expect(sent).toHaveLength(2);
});
