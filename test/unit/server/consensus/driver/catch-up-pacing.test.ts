import { expect, test } from "vitest";
import { makeRaft } from "#/server/consensus/driver/make-raft.ts";
import { EntryType, MessageType } from "#/server/lib/proto/raft-message.ts";
import { makeMessage } from "#/server/consensus/raft/make-message.ts";
import { MemoryStorage } from "#/server/consensus/raft/memory-storage.ts";

const confState = { voters: [1n, 2n, 3n], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };

test("a follower that is catching up gets empty probes, and then 8 MiB at a time", () => {
  const log = new MemoryStorage();
  const data = new Uint8Array(1024 * 1024);
  log.append(Array.from({ length: 30 }, (_, i) => ({ type: EntryType.Normal, term: 1, index: i + 1, data })));
  log.setHardState({ term: 1, vote: 0n, commit: 30 });
  const start = { selfId: 1n, electionTicks: 10, preVote: false, recovered: { confState, appliedIndex: 30 } };
  const raft = makeRaft(
    {
      ...start,
      random: { below: () => 0 },
      isCatchingUp: (id: bigint, next: number) => id === 2n && next <= 31,
    } as never,
    log,
    {} as never,
  );
  const entriesSentAfter = (type: MessageType, index = 0, from = 2n): number => {
    raft.step(makeMessage({ type, from, to: 1n, term: 2, index }));
    return raft.ready().messages.flatMap(({ to, entries }) => (to === 2n ? entries : [])).length;
  };
  raft.campaign();
  entriesSentAfter(MessageType.VoteResp, 0, 1n);
  expect(entriesSentAfter(MessageType.VoteResp)).toBe(0);
  expect(entriesSentAfter(MessageType.AppResp, 1)).toBe(8);
  expect(entriesSentAfter(MessageType.HeartbeatResp)).toBe(0);
  expect(entriesSentAfter(MessageType.AppResp, 4)).toBe(3);
});
