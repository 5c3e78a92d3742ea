import { expect, test } from "vitest";
import { bytes, RawNodeGroup } from "./raw-node-group.ts";

function setUp(): RawNodeGroup {
  const earlyCommit = { isAcceptedBy: () => true, isAllowedFor: () => true };
  const options = { asyncStorageWrites: true, maxUnstableApplySize: Infinity, checkQuorum: false, earlyCommit };
  return new RawNodeGroup({ voters: [1n, 2n, 3n] }, options);
}

test("a candidate that loses its unsynced term in a power failure does not lead that term twice", () => {
  const group = setUp();
  group.stalledDisks.add(1n);
  // Both peers vote for member 1, but only member 2 receives its entries.
  group.isDropped = ({ to, entries }) => to === 3n && entries.length > 0;
  group.elect(1n).propose([bytes("lost")]);
  group.settle();

  group.restart(1n);
  group.stalledDisks.clear();
  group.isDropped = () => false;
  group.cutOff.add(2n);
  group.elect(1n).propose([bytes("kept")]);
  group.settle();
  group.cutOff.clear();
  group.tick(1n, 1);
  group.settle();
  expect([...group.applied.values()]).toEqual([["kept"], ["kept"], ["kept"]]);
});
