import { expect, test, vi } from "vitest";
import type { NodeId } from "../../../../server/base/ids.ts";
import { IncompatiblePeers } from "../../../../server/consensus/safeguards/incompatible-peers.ts";
import type { DataMismatch } from "../../../../server/ports/peer-handlers.ts";
import { silentLogger } from "../../../support/peer-member.ts";
import { RawNodeGroup } from "../../raft/raw-node-group.ts";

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
    client,
    mayBeSuperseded,
    onSuperseded,
  });
  for (const [peer, mismatch] of mismatches) incompatiblePeers.report(peer, mismatch);
  return {
    verdicts: client.onOriginMismatch.mock.calls.map(([isOutvoted]) => isOutvoted),
    supersededBy: onSuperseded.mock.calls.flat(),
    lines: logger.error.mock.calls.length,
  };
}

test.each<[string, readonly NodeId[], readonly NodeId[], readonly boolean[]]>([
  ["one of three: it is the odd one", [1n, 2n, 3n], [2n], [false]],
  ["both of three: this member is", [1n, 2n, 3n], [2n, 3n], [false, true]],
  ["the other of two: nobody can tell", [1n, 2n], [2n], [true]],
  ["one that says it again", [1n, 2n, 3n], [2n, 2n, 2n], [false]],
])("other data at %s", (_, voters, peers, expected) => {
  const { verdicts } = reportMismatches(
    voters,
    peers.map((peer) => [peer, "origin"]),
  );
  expect(verdicts).toEqual(expected);
});

// The seven log lines are six mismatches and one error that only this member still holds the data.
test("peers that have lost their disks never end this member, nor do those that know it with another one and do not work", () => {
  const mismatches = [2n, 3n, 77n].flatMap((peer) => [
    [peer, "peer-lost-disk"] as const,
    [peer, "self-lost-disk"] as const,
  ]);
  expect(reportMismatches([1n, 2n, 3n], mismatches)).toEqual({ verdicts: [], supersededBy: [], lines: 7 });
});

test.each<[string, readonly NodeId[], readonly NodeId[], boolean, readonly (readonly NodeId[])[]]>([
  ["one that its founder's new log does not know ends it", [1n], [2n], true, [[2n]]],
  ["one of three may have been forced", [1n, 2n, 3n], [2n], true, []],
  ["both others of three end it", [1n, 2n, 3n], [2n, 3n], true, [[2n, 3n]]],
  ["a member that has been in service goes on, whoever says it", [1n], [2n, 3n], false, []],
])(
  "clusters that work without this member, and know it with another disk: %s",
  (_, voters, peers, mayBeSuperseded, supersededBy) => {
    const mismatches = peers.map((peer) => [peer, "superseded"] as const);
    expect(reportMismatches(voters, mismatches, mayBeSuperseded)).toEqual({
      verdicts: [],
      supersededBy,
      lines: peers.length,
    });
  },
);

test("strangers by any number of names are told of a hundred times", () => {
  const mismatches = Array.from({ length: 1000 }, (_, i) => [BigInt(i + 2), "self-lost-disk"] as const);
  expect(reportMismatches([1n], mismatches).lines).toBe(100);
});
