import { expect, test } from "vitest";
import {
  memberEndpointsEntry,
  ordinalsToPublish,
  publishedOrdinals,
} from "#/operator/resources/network/member-endpoints.ts";

test.each([
  ["a new cluster lists its planned members", [], [0, 1, 2], [], [0, 1, 2]],
  ["a restored cluster keeps them while it grows", [0, 1, 2], [0, 1, 2], [0], [0, 1, 2]],
  ["a further member waits until it is a voter", [0], [0, 1, 2], [1, 0], [0, 1]],
  ["a member stays until it has left", [0, 1, 2], [0], [0, 1], [0, 1]],
  ["an unknown member list changes nothing", [0, 1, 2], [], [], [0, 1, 2]],
  ["a kept copy moves a member to a further ordinal", [0, 1, 2], [0, 2, 3], [0, 2, 3], [0, 2, 3]],
])("%s", (_, published, planned, voters, expected) => {
  expect(ordinalsToPublish({ published, planned, voters })).toEqual(expected);
});

test("the published ordinals are read back, without the URLs of other hosts", () => {
  const cluster = { name: "x", namespace: "ns" };
  const entry = memberEndpointsEntry(cluster, [0, 3], true);
  expect(entry).toEqual({ "member-endpoints": "https://x-0.x-peers.ns.svc:2379,https://x-3.x-peers.ns.svc:2379" });
  expect(publishedOrdinals(cluster, entry)).toEqual([0, 3]);
  expect(publishedOrdinals(cluster, { "member-endpoints": "https://elsewhere:2379" })).toEqual([]);
});
