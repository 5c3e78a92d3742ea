import { expect, test, vi } from "vitest";
import { SnapshotTransfer } from "#/server/member/tasks/snapshots/snapshot-transfer.ts";

test.each([
  [true, 0.79, 0],
  [true, 0.81, 1],
  [false, 0.99, 0],
])(
  "a snapshot for a member with isStandby %s, at %d of the quota, is unpinned %i times",
  async (isStandby, usedShare, count) => {
    const timers = new Set<() => void>();
    const clock = { every: (_, run) => timers.add(run) && { cancel: () => timers.delete(run) } };
    const snapshot = { position: { confState: {} }, unpin: vi.fn(), release: vi.fn() };
    const machine = { membership: { isStandby: () => isStandby }, quota: { usedShare }, terms: { upTo: vi.fn() } };
    const transfer = new SnapshotTransfer({
      clock,
      replica: { machine },
      state: { snapshots: { take: () => snapshot } },
    });
    const offered = await transfer.offerSnapshot(() => true, 2n);
    for (const run of timers) run();
    await offered.release();
    expect([snapshot.unpin.mock.calls.length, snapshot.release.mock.calls.length, timers.size]).toEqual([count, 1, 0]);
  },
);
