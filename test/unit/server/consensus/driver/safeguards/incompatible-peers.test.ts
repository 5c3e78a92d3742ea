import { expect, test, vi } from "vitest";
import type { NodeId } from "#/server/lib/base/ids.ts";
import { IncompatiblePeers } from "#/server/consensus/driver/safeguards/incompatible-peers.ts";
import type { DataMismatch } from "#/server/lib/ports/peer-handlers.ts";
import { silentLogger } from "#/test/support/network/peer-member.ts";
import { RawNodeGroup } from "#/test/unit/server/consensus/raft/raw-node-group.ts";

/**
 * Reports each peer's data mismatch to member 1. Returns whether the member was outvoted at each mismatch of initial
 * data (`verdicts`), the peers whose data superseded the member's, and the number of logged errors.
 */
function reportMismatches(
  voters: readonly NodeId[],
  mismatches: readonly (readonly [NodeId, DataMismatch])[],
  mayBeSuperseded = true,
) {
  const client = { onOriginMismatch: vi.fn<(isOutvoted: boolean) => void>() };
  const onSuperseded = vi.fn<(supersedingPeers: readonly NodeId[]) => void>();
  const logger = { ...silentLogger, error: vi.fn<typeof silentLogger.error>() };
  const incompatiblePeers = new IncompatiblePeers({
    logger,
    raft: new RawNodeGroup({ voters }).node(1n),
    listener: { ...client, onSuperseded },
    mayBeSuperseded,
    electionHold: { holdUntilExit: () => undefined },
  });
  for (const [peer, mismatch] of mismatches) incompatiblePeers.report(peer, mismatch);
  return {
    verdicts: client.onOriginMismatch.mock.calls.map(([isOutvoted]) => isOutvoted),
    supersededBy: onSuperseded.mock.calls.flat(),
    lines: logger.error.mock.calls.length,
  };
}

test.each<[string, readonly NodeId[], readonly NodeId[], readonly boolean[]]>([
  ["one peer in a cluster of three does not outvote this member", [1n, 2n, 3n], [2n], [false]],
  ["both peers in a cluster of three outvote this member", [1n, 2n, 3n], [2n, 3n], [false, true]],
  ["the only peer in a cluster of two leaves this member without a quorum", [1n, 2n], [2n], [true]],
  ["repeated reports about one peer count once", [1n, 2n, 3n], [2n, 2n, 2n], [false]],
])("different initial data: %s", (_, voters, peers, expected) => {
  const { verdicts } = reportMismatches(
    voters,
    peers.map((peer) => [peer, "origin"]),
  );
  expect(verdicts).toEqual(expected);
});

test("mismatches of many past members stop being logged, but those of current members are still handled", () => {
  const past = Array.from({ length: 200 }, (_, i) => [BigInt(1000 + i), "peer-lost-disk"] as const);
  const { verdicts, lines } = reportMismatches([1n, 2n, 3n], [...past, [2n, "origin"], [3n, "origin"]]);
  expect({ verdicts, lines }).toEqual({ verdicts: [false, true], lines: 102 });
});

// Seven errors are logged: one for each of the six mismatches, and one that warns that only this member still has the
// data.
test("lost-disk mismatches in either direction are logged, but never make this member exit", () => {
  const mismatches = [2n, 3n, 77n].flatMap((peer) => [
    [peer, "peer-lost-disk"] as const,
    [peer, "self-lost-disk"] as const,
  ]);
  expect(reportMismatches([1n, 2n, 3n], mismatches)).toEqual({ verdicts: [], supersededBy: [], lines: 7 });
});

test.each<[string, readonly NodeId[], readonly NodeId[], boolean, readonly (readonly NodeId[])[]]>([
  ["a report from one peer outside the configuration is accepted", [1n], [2n], true, [[2n]]],
  [
    "a report from one peer in a cluster of three is not accepted, because that peer may have forced a new cluster",
    [1n, 2n, 3n],
    [2n],
    true,
    [],
  ],
  ["reports from both peers in a cluster of three are accepted", [1n, 2n, 3n], [2n, 3n], true, [[2n, 3n]]],
  ["a member that has already served ignores all reports", [1n], [2n, 3n], false, []],
])("peers report that this member's data is superseded: %s", (_, voters, peers, mayBeSuperseded, supersededBy) => {
  const mismatches = peers.map((peer) => [peer, "superseded"] as const);
  expect(reportMismatches(voters, mismatches, mayBeSuperseded)).toEqual({
    verdicts: [],
    supersededBy,
    lines: peers.length,
  });
});

test("logs at most 100 mismatches, however many IDs unknown peers use", () => {
  const mismatches = Array.from({ length: 1000 }, (_, i) => [BigInt(i + 2), "self-lost-disk"] as const);
  expect(reportMismatches([1n], mismatches).lines).toBe(100);
});
