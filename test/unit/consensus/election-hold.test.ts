import { expect, test, vi } from "vitest";
import type { NodeId } from "../../../server/base/ids.ts";
import { Abstention } from "../../../server/consensus/election-hold.ts";
import { MessageType } from "../../../server/proto/raft-message.ts";
import { ManualClock } from "../../support/manual-clock.ts";
import { silentLogger } from "../../support/peer-member.ts";

/** A member that has started just now; `claimants`: those in its mark. */
function started(claimants: readonly NodeId[] | undefined) {
  const clock = new ManualClock();
  const warn = vi.fn<(message: string) => void>();
  const world = { hasHadLeader: false };
  const abstention = new Abstention({
    clock,
    logger: { ...silentLogger, warn },
    past: claimants && { claimants, advice: "ask a person" },
    hasHadLeader: () => world.hasHadLeader,
  });
  clock.every(100, () => {
    abstention.look();
  });
  return { clock, warn, world, abstention };
}

const HOUR_MS = 3_600_000;

test.each<[string, readonly NodeId[] | undefined, boolean, number, boolean]>([
  ["has no mark", undefined, false, 0, false],
  ["was removed, whoever talks to it", [2n], false, HOUR_MS, true],
  ["has a leader, whom others have elected", [2n], true, 100, false],
  ["has a mark that somebody has damaged", [], false, HOUR_MS, true],
  ["has such a mark, and a leader", [], true, 100, false],
])("a member that %s", (_, claimants, hasHadLeader, afterMs, isOn) => {
  const { clock, world, abstention } = started(claimants);
  world.hasHadLeader = hasHadLeader;
  clock.advance(afterMs);
  expect(abstention.isOn).toBe(isOn);
  for (const type of [MessageType.Vote, MessageType.PreVote, MessageType.TimeoutNow]) {
    expect(abstention.refuses(type)).toBe(isOn);
  }
  for (const type of [MessageType.App, MessageType.Heartbeat, MessageType.Snap]) {
    expect(abstention.refuses(type), "it can be led").toBe(false);
  }
});

test("a member that ends elects nobody any more, though it has a leader", () => {
  const { clock, world, abstention } = started(undefined);
  world.hasHadLeader = true;
  abstention.end();
  clock.advance(HOUR_MS);
  expect(abstention.isOn).toBe(true);
});

test("the log says what is waited for and what to do, once a minute", () => {
  const { clock, warn } = started([2n]);
  clock.advance(4900);
  expect(warn).not.toHaveBeenCalled();
  clock.advance(10 * 60_000);
  expect(warn).toHaveBeenCalledTimes(10);
  expect(warn.mock.lastCall?.[0]).toContain("waits for them: ask a person");
});
