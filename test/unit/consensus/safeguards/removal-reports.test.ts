import { expect, test, vi } from "vitest";
import type { NodeId } from "../../../../server/base/ids.ts";
import { RemovalReports } from "../../../../server/consensus/safeguards/removal-reports.ts";
import type { RemovalDispute } from "../../../../server/ports/log.ts";
import { RawNodeGroup } from "../../raft/raw-node-group.ts";
import { ManualClock } from "../../../support/manual-clock.ts";
import { silentLogger } from "../../../support/peer-member.ts";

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
    onRemoved,
    onDisputed,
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
  ["the other of two", [1n, 2n], [2n]],
  ["both others of three", [1n, 2n, 3n], [2n, 3n]],
  ["three others of five", [1n, 2n, 3n, 4n, 5n], [3n, 4n, 5n]],
])("a member is removed at once if %s say so", (_, voters, reporters) => {
  const { reports, onRemoved } = setUp(voters);
  for (const id of reporters) {
    expect(onRemoved).not.toHaveBeenCalled();
    reports.report(id);
  }
  expect(onRemoved).toHaveBeenCalled();
});

test("one that was started anew does not talk the majority out of its existence", () => {
  const { reports, onRemoved, clock } = setUp([1n, 2n, 3n], [2n, 3n]);
  for (let i = 0; i < 20; i++) {
    reports.report(2n);
    clock.advance(1000);
  }
  expect(onRemoved).not.toHaveBeenCalled();
});

test("whom a working cluster has refuted is not believed when another member is restarted", () => {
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

test("a leader who was heard just before the claim refutes nothing", () => {
  const { reports, onRemoved, clock, state } = setUp([1n, 2n, 3n], [2n]);
  state.leader = 3n;
  reports.report(2n);
  clock.advance(1999);
  state.leader = 0n;
  clock.advance(3001);
  expect(onRemoved).toHaveBeenCalled();
});

test("whoever cannot be reached is not waited for", () => {
  const { reports, onRemoved, clock } = setUp([1n, 2n, 3n], [2n]);
  reports.report(2n);
  clock.advance(4999);
  expect(onRemoved).not.toHaveBeenCalled();
  clock.advance(1);
  expect(onRemoved).toHaveBeenCalled();
});

test("members that come back to a cluster which has gone on without them do not found a second one", () => {
  const { reports, onRemoved, clock } = setUp([1n, 2n, 3n], [2n, 3n], false);
  expect(reports.blocksCampaign).toBe(false);
  reports.report(2n);
  expect(reports.blocksCampaign).toBe(true);
  clock.advance(5000);
  expect(onRemoved).toHaveBeenCalled();
});

test("whom a working cluster has refuted is not believed after a blackout either, unless it has joined again since", () => {
  const before = setUp([1n, 2n, 3n], [2n, 3n]);
  before.state.leader = 3n;
  before.reports.report(2n);
  before.clock.advance(3000);
  const dispute = before.onDisputed.mock.lastCall?.[0];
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

test("a claim before there was a leader is to be remembered at once, until there is one", () => {
  const { reports, onDisputed, clock, state } = setUp([1n, 2n, 3n], [2n, 3n], false);
  for (let i = 0; i < 2; i++) reports.report(2n);
  expect(onDisputed.mock.calls).toEqual([[{ unconfirmed: [2n], refuted: [] }]]);
  state.leader = 3n;
  reports.onLeader();
  expect(onDisputed.mock.lastCall).toEqual([{ unconfirmed: [], refuted: [] }]);
  clock.advance(3000);
  expect(onDisputed.mock.lastCall).toEqual([{ unconfirmed: [], refuted: [2n] }]);
});
