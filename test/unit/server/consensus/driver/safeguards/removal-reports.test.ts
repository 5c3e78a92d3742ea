import { expect, test, vi } from "vitest";
import type { NodeId } from "#/server/lib/base/ids.ts";
import { RemovalReports } from "#/server/consensus/driver/safeguards/removal-reports.ts";
import type { RemovalDispute } from "#/server/lib/ports/log.ts";
import { RawNodeGroup } from "#/test/unit/server/consensus/raft/raw-node-group.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";
import { silentLogger } from "#/test/support/network/peer-member.ts";

/**
 * Sets up member 1, which collects reports from peers that it has been removed. A report is refuted if the cluster
 * keeps working with this member after the report. `refuted` lists the peers whose reports were refuted before the
 * restart.
 */
function setUp(
  voters: readonly NodeId[],
  connected: readonly NodeId[] = [],
  hasHadLeader = true,
  refuted: readonly NodeId[] = [],
) {
  const clock = new ManualClock();
  const onRemoved = vi.fn();
  const onDisputed = vi.fn<(dispute: RemovalDispute) => void>();
  const raft = new RawNodeGroup({ voters }).node(1n);
  const state = { leader: 0n, connected };
  const reports = new RemovalReports({
    clock,
    listener: { onRemoved, onRemovalDisputed: onDisputed },
    electionHold: { holdUntilExit: () => undefined },
    refuted,
    logger: silentLogger,
    raft: { status: () => ({ ...raft.status(), leader: state.leader }) },
    isConnected: (id) => state.connected.includes(id),
    electionTimeoutMs: 1000,
    hasHadLeader: () => hasHadLeader,
  });
  return { clock, onRemoved, onDisputed, reports, state };
}

test.each([
  ["its only peer", [1n, 2n], [2n]],
  ["both peers in a cluster of three", [1n, 2n, 3n], [2n, 3n]],
  ["three peers in a cluster of five", [1n, 2n, 3n, 4n, 5n], [3n, 4n, 5n]],
])("a member considers itself removed immediately after reports from %s", (_, voters, reporters) => {
  const { reports, onRemoved } = setUp(voters);
  for (const id of reporters) {
    expect(onRemoved).not.toHaveBeenCalled();
    reports.report(id);
  }
  expect(onRemoved).toHaveBeenCalled();
});

test("repeated reports from a single re-created peer do not remove a member of the majority", () => {
  const { reports, onRemoved, clock } = setUp([1n, 2n, 3n], [2n, 3n]);
  for (let i = 0; i < 20; i++) {
    reports.report(2n);
    clock.advance(1000);
  }
  expect(onRemoved).not.toHaveBeenCalled();
});

test("a peer whose report was refuted is still ignored while another member restarts", () => {
  const { reports, onRemoved, clock, state } = setUp([1n, 2n, 3n], [2n, 3n]);
  state.leader = 3n;
  reports.report(2n);
  clock.advance(3000);
  Object.assign(state, { leader: 0n, connected: [2n] });
  for (let i = 0; i < 20; i++) {
    reports.report(2n);
    clock.advance(1000);
  }
  expect(onRemoved).not.toHaveBeenCalled();
  // Later reports from other peers still count.
  reports.report(3n);
  clock.advance(5000);
  expect(onRemoved).toHaveBeenCalled();
});

test("a report is not refuted if the leader is lost soon after it", () => {
  const { reports, onRemoved, clock, state } = setUp([1n, 2n, 3n], [2n]);
  state.leader = 3n;
  reports.report(2n);
  clock.advance(1999);
  state.leader = 0n;
  clock.advance(3001);
  expect(onRemoved).toHaveBeenCalled();
});

test("a member does not wait for reports from unreachable peers", () => {
  const { reports, onRemoved, clock } = setUp([1n, 2n, 3n], [2n]);
  reports.report(2n);
  clock.advance(4999);
  expect(onRemoved).not.toHaveBeenCalled();
  clock.advance(1);
  expect(onRemoved).toHaveBeenCalled();
});

test("a member does not campaign after a removal report at startup, so that it cannot form a second cluster", () => {
  const { reports, onRemoved, clock } = setUp([1n, 2n, 3n], [2n, 3n], false);
  expect(reports.blocksCampaign).toBe(false);
  reports.report(2n);
  expect(reports.blocksCampaign).toBe(true);
  clock.advance(5000);
  expect(onRemoved).toHaveBeenCalled();
});

test("a peer whose report was refuted is still ignored after a full restart, unless that peer has rejoined", () => {
  const beforeRestart = setUp([1n, 2n, 3n], [2n, 3n]);
  beforeRestart.state.leader = 3n;
  beforeRestart.reports.report(2n);
  beforeRestart.clock.advance(3000);
  const dispute = beforeRestart.onDisputed.mock.lastCall?.[0];
  expect(dispute).toEqual({ unconfirmed: [], refuted: [2n] });

  const { reports, onRemoved, onDisputed, clock } = setUp([1n, 2n, 3n], [2n, 3n], false, dispute?.refuted);
  reports.report(2n);
  expect(reports.blocksCampaign).toBe(false);
  clock.advance(60_000);
  expect(onRemoved).not.toHaveBeenCalled();

  reports.onRejoined(2n);
  expect(onDisputed.mock.lastCall).toEqual([{ unconfirmed: [], refuted: [] }]);
  reports.report(2n);
  clock.advance(5000);
  expect(onRemoved).toHaveBeenCalledWith([2n]);
});

test("a report that arrives before any leader is known is recorded immediately, and cleared once there is a leader", () => {
  const { reports, onDisputed, clock, state } = setUp([1n, 2n, 3n], [2n, 3n], false);
  for (let i = 0; i < 2; i++) reports.report(2n);
  expect(onDisputed.mock.calls).toEqual([[{ unconfirmed: [2n], refuted: [] }]]);
  state.leader = 3n;
  reports.onLeader();
  expect(onDisputed.mock.lastCall).toEqual([{ unconfirmed: [], refuted: [] }]);
  clock.advance(3000);
  expect(onDisputed.mock.lastCall).toEqual([{ unconfirmed: [], refuted: [2n] }]);
});
