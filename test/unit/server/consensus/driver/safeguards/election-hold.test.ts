import { expect, test, vi } from "vitest";
import type { NodeId } from "#/server/lib/base/ids.ts";
import { ElectionHold } from "#/server/consensus/driver/safeguards/election-hold.ts";
import { MessageType } from "#/server/lib/proto/raft-message.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";
import { silentLogger } from "#/test/support/network/peer-member.ts";

/**
 * Creates the election hold of a member that has just started. While the hold is active, the member takes no part in
 * elections. `reporters` are the peers that reported the member's removal, as listed in its removal marker file. It is
 * undefined if there is no such file.
 */
function startMember(reporters: readonly NodeId[] | undefined) {
  const clock = new ManualClock();
  const warn = vi.fn<(message: string) => void>();
  const state = { hasHadLeader: false };
  const electionHold = new ElectionHold({
    clock,
    logger: { ...silentLogger, warn },
    pastRemoval: reporters && { reporters, advice: "ask a person" },
    hasHadLeader: () => state.hasHadLeader,
  });
  clock.every(100, () => {
    electionHold.tick();
  });
  return { clock, warn, state, electionHold };
}

const HOUR_MS = 3_600_000;

test.each<[string, readonly NodeId[] | undefined, boolean, number, boolean]>([
  ["has no removal marker", undefined, false, 0, false],
  ["has a removal marker and no leader", [2n], false, HOUR_MS, true],
  ["has a removal marker and a leader that others elected", [2n], true, 100, false],
  ["has a damaged removal marker and no leader", [], false, HOUR_MS, true],
  ["has a damaged removal marker and a leader", [], true, 100, false],
])(
  "the hold is active only with a removal marker and no leader: a member that %s",
  (_, reporters, hasHadLeader, afterMs, isActive) => {
    const { clock, state, electionHold } = startMember(reporters);
    state.hasHadLeader = hasHadLeader;
    clock.advance(afterMs);
    expect(electionHold.isActive).toBe(isActive);
    for (const type of [MessageType.Vote, MessageType.PreVote, MessageType.TimeoutNow]) {
      expect(electionHold.shouldDrop(type)).toBe(isActive);
    }
    for (const type of [MessageType.App, MessageType.Heartbeat, MessageType.Snap]) {
      expect(electionHold.shouldDrop(type), "it can still follow a leader").toBe(false);
    }
  },
);

test("a member that is exiting takes no part in elections, even if it has a leader", () => {
  const { clock, state, electionHold } = startMember(undefined);
  state.hasHadLeader = true;
  electionHold.holdUntilExit();
  clock.advance(HOUR_MS);
  expect(electionHold.isActive).toBe(true);
});

test("logs once a minute which peers the member is waiting for, with advice for the administrator", () => {
  const { clock, warn } = startMember([2n]);
  clock.advance(4900);
  expect(warn).not.toHaveBeenCalled();
  clock.advance(10 * 60_000);
  expect(warn).toHaveBeenCalledTimes(10);
  expect(warn.mock.lastCall?.[0]).toContain("until they are reachable again: ask a person");
});
