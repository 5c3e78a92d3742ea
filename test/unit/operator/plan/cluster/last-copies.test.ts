import { expect, test } from "vitest";
import { lastCopies } from "#/operator/plan/cluster/last-copies.ts";
import type { Observation } from "#/operator/plan/cluster/observation.ts";
import type { ObservedNode } from "#/operator/plan/cluster/observed-node.ts";
import { claim, learnerAt, observed, pod, replacing, voter } from "../observed.ts";

const node = (name: string): ObservedNode => ({ name, state: "Ready" });

/** Returns a cluster with one member for each letter, which names the node of its pod and its volume. */
function placed(letters: string, overrides: Partial<Observation> = {}): Observation {
  const nodes = letters.split("").map(node);
  const pods = nodes.map((own, ordinal) => pod(ordinal, { node: own }));
  const claims = nodes.map((own, ordinal) => claim(ordinal, { node: own }));
  return observed(nodes.length, { pods, claims, ...overrides });
}

const GONE: ObservedNode = { name: "b", state: "Gone" };
const JOINING = [pod(0, { node: node("a") }), pod(1, { node: node("b"), ready: false })];

test.each([
  ["a sole member", placed("a"), ["a", 1]],
  ["a sole member that does not respond", placed("a", { members: undefined }), ["a", 1]],
  ["a volume that cannot be read", placed("a", { claims: [claim(0, { isVolumeUnknown: true })] }), ["a", 1]],
  ["two members on one node", placed("aa"), ["a", 2]],
  ["two members on two nodes", placed("ab"), ["", 1]],
  ["two members that grow to three", placed("ab", { cluster: observed(3).cluster }), ["a,b", 2]],
  ["three members on one node", placed("aaa"), ["a", 2]],
  [
    "a voter whose learner's volume can move",
    placed("ab", {
      members: [voter(0), learnerAt(1)],
      pods: JOINING,
      claims: [claim(0, { node: node("a") }), claim(1)],
    }),
    ["a", 1],
  ],
  ["a voter beside a removed member that is still ready", placed("ab", { members: [voter(0)] }), ["a", 2]],
  [
    "the survivor of two deleted nodes",
    placed("a", {
      members: undefined,
      claims: [claim(0, { node: node("a") }), claim(1, { node: GONE }), claim(2, { node: GONE })],
    }),
    ["a", 1],
  ],
  [
    "a seed beside the volumes that it replaces",
    placed("abc", { members: undefined, pods: JOINING.slice(0, 1), ...replacing({ ordinal: 0 }) }),
    ["a", 2],
  ],
])("the budget protects %s", (_, observation, expected) => {
  const copies = lastCopies(observation);
  expect([copies?.blockedNodes.join(), copies?.minAvailable]).toEqual(expected);
});

test.each([
  ["a volume that can move", placed("a", { claims: [claim(0, { zone: "z" })] })],
  ["three members on two nodes", placed("aab")],
  ["a member beside an etcd's", placed("a", { members: [voter(0), { ...voter(1), ordinal: undefined }] })],
])("the quorum alone decides for %s", (_, observation) => {
  expect(lastCopies(observation)).toBeUndefined();
});
