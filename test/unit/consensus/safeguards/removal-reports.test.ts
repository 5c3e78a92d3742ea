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
  const world = { leader: 0n, connected };
  const claims = new RemovalReports({
    clock,
    onRemoved,
    onDisputed,
    refuted,
    logger: silentLogger,
    raft: { status: () => ({ ...raft.status(), leader: world.leader }) },
    isConnected: (id) => world.connected.includes(id),
    electionTimeoutMs: 1000,
    hasHadLeader: () => hasHadLeader,
  });
  return { clock, onRemoved, onDisputed, claims, world };
}

test.each([
  ["the other of two", [1n, 2n], [2n]],
  ["both others of three", [1n, 2n, 3n], [2n, 3n]],
  ["three others of five", [1n, 2n, 3n, 4n, 5n], [3n, 4n, 5n]],
])("a member is removed at once if %s say so", (_, voters, claimants) => {
  const { claims, onRemoved } = setUp(voters);
  for (const id of claimants) {
    expect(onRemoved).not.toHaveBeenCalled();
    claims.report(id);
  }
  expect(onRemoved).toHaveBeenCalled();
});

test("one that was started anew does not talk the majority out of its existence", () => {
  const { claims, onRemoved, clock } = setUp([1n, 2n, 3n], [2n, 3n]);
  for (let i = 0; i < 20; i++) {
    claims.report(2n);
    clock.advance(1000);
  }
  expect(onRemoved).not.toHaveBeenCalled();
});

test("whom a working cluster has refuted is not believed when another member is restarted", () => {
  const { claims, onRemoved, clock, world } = setUp([1n, 2n, 3n], [2n, 3n]);
  world.leader = 3n;
  claims.report(2n);
  clock.advance(3000);
  Object.assign(world, { leader: 0n, connected: [2n] });
  for (let i = 0; i < 20; i++) {
    claims.report(2n);
    clock.advance(1000);
  }
  expect(onRemoved).not.toHaveBeenCalled();
  // What others say later counts.
  claims.report(3n);
  clock.advance(5000);
  expect(onRemoved).toHaveBeenCalled();
});

test("a leader who was heard just before the claim refutes nothing", () => {
  const { claims, onRemoved, clock, world } = setUp([1n, 2n, 3n], [2n]);
  world.leader = 3n;
  claims.report(2n);
  clock.advance(1999);
  world.leader = 0n;
  clock.advance(3001);
  expect(onRemoved).toHaveBeenCalled();
});

test("whoever cannot be reached is not waited for", () => {
  const { claims, onRemoved, clock } = setUp([1n, 2n, 3n], [2n]);
  claims.report(2n);
  clock.advance(4999);
  expect(onRemoved).not.toHaveBeenCalled();
  clock.advance(1);
  expect(onRemoved).toHaveBeenCalled();
});

test("members that come back to a cluster which has gone on without them do not found a second one", () => {
  const { claims, onRemoved, clock } = setUp([1n, 2n, 3n], [2n, 3n], false);
  expect(claims.blocksCampaign).toBe(false);
  claims.report(2n);
  expect(claims.blocksCampaign).toBe(true);
  clock.advance(5000);
  expect(onRemoved).toHaveBeenCalled();
});

test("whom a working cluster has refuted is not believed after a blackout either, unless it has joined again since", () => {
  const before = setUp([1n, 2n, 3n], [2n, 3n]);
  before.world.leader = 3n;
  before.claims.report(2n);
  before.clock.advance(3000);
  const dispute = before.onDisputed.mock.lastCall?.[0];
  expect(dispute).toEqual({ unconfirmed: [], refuted: [2n] });

  const { claims, onRemoved, onDisputed, clock } = setUp([1n, 2n, 3n], [2n, 3n], false, dispute?.refuted);
  claims.report(2n);
  expect(claims.blocksCampaign).toBe(false);
  clock.advance(60_000);
  expect(onRemoved).not.toHaveBeenCalled();

  claims.onRejoined(2n);
  expect(onDisputed.mock.lastCall).toEqual([{ unconfirmed: [], refuted: [] }]);
  claims.report(2n);
  clock.advance(5000);
  expect(onRemoved).toHaveBeenCalledWith([2n]);
});

test("a claim before there was a leader is to be remembered at once, until there is one", () => {
  const { claims, onDisputed, clock, world } = setUp([1n, 2n, 3n], [2n, 3n], false);
  for (let i = 0; i < 2; i++) claims.report(2n);
  expect(onDisputed.mock.calls).toEqual([[{ unconfirmed: [2n], refuted: [] }]]);
  world.leader = 3n;
  claims.onLeader();
  expect(onDisputed.mock.lastCall).toEqual([{ unconfirmed: [], refuted: [] }]);
  clock.advance(3000);
  expect(onDisputed.mock.lastCall).toEqual([{ unconfirmed: [], refuted: [2n] }]);
});
