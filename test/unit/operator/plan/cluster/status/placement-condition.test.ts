import { expect, test } from "vitest";
import { placementCondition } from "#/operator/plan/cluster/status/placement-condition.ts";
import { learnerAt, observed, pod, voter } from "#/test/unit/operator/plan/observed.ts";

const nodeAt = (name) => (name === "?" ? { name, state: "Unknown" } : { name, state: "Ready", zone: name[0] });

/** Returns a cluster whose pods run at these places. `a1` is a node in the zone a, and `?` is one that cannot be read. */
function placed(places, overrides = {}) {
  const pods = places
    .split(" ")
    .map((name, ordinal) => pod(ordinal, { node: name === "-" ? undefined : nodeAt(name) }));
  return observed(pods.length, { pods, ...overrides });
}

const colocated = (reason, message = "as before") => ({ type: "MajorityColocated", status: "True", reason, message });

test.each([
  ["a1 b1 a1", undefined, "MajorityOnOneNode", /node a1 runs x-0, x-2, .*podAntiAffinity to Required/],
  ["b1 a1 a2", undefined, "MajorityInOneZone", /zone a runs x-1, x-2, .*topologySpread/],
  ["a1 a2 a3", { hasOneZone: false }, "MajorityInOneZone", /zone a runs x-0, x-1, x-2,/],
])("a majority in one place causes a warning: %s", (places, topology, reason, text) => {
  expect(placementCondition(placed(places, { topology }), [])).toEqual([
    colocated(reason, expect.stringMatching(text)),
  ]);
});

test.each([
  ["a1 b1 c1", undefined],
  ["a1 a1 b1 b1 c1", undefined],
  ["a1 a1", undefined],
  ["a1 a1 a1", { hasOneNode: true, hasOneZone: true }],
  ["a1 a2 a3", undefined],
])("the warning ends if no better placement is known: %s with %j", (places, topology) => {
  expect(placementCondition(placed(places, { topology }), [colocated("MajorityInOneZone")])).toEqual([]);
});

test.each([
  ["a pod has no node", placed("a1 b1 -")],
  ["a member has yet to join", placed("a1 b1 c1", { cluster: { desired: 5 } })],
  ["a learner is joining", placed("a1 b1 c1", { members: [voter(0), voter(1), voter(2), learnerAt(3)] })],
])("the condition stays as it is while %s", (_, observation) => {
  const previous = [colocated("MajorityOnOneNode")];
  expect([placementCondition(observation, previous), placementCondition(observation, [])]).toEqual([previous, []]);
});

test("a node that cannot be read keeps only a warning about a zone", () => {
  const zone = [colocated("MajorityInOneZone")];
  expect(placementCondition(placed("a1 b1 ?"), zone)).toEqual(zone);
  expect(placementCondition(placed("a1 b1 ?"), [colocated("MajorityOnOneNode")])).toEqual([]);
});
