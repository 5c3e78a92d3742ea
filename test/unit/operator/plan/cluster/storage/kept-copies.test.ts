import { expect, test } from "vitest";
import {
  earlierCopies,
  memberPods,
  memberReplicas,
  ordinalLimit,
} from "#/operator/plan/cluster/storage/kept-copies.ts";
import { promoting, claim, observed, voter } from "#/test/unit/operator/plan/observed.ts";

const OLD = { recorded: { oldCopyUid: "c1" } };
const ordinals = (items) => items.map(({ ordinal }) => ordinal);

/** Returns a cluster of two whose only member is x-0. The claim of x-1 has these marks. */
const cluster = (marks, overrides) =>
  observed(2, { members: [voter(0)], claims: [claim(0), claim(1, marks)], ...overrides });

test.each([
  ["a kept claim", { isKept: true }, {}, 3],
  ["the old copy", {}, OLD, 3],
  ["an old copy that is kept too", { isKept: true }, OLD, 3],
  ["a kept claim during the promotion of another", { isKept: true }, promoting({ ordinal: 0 }), 3],
  ["the copy that a promotion keeps", {}, promoting({ kept: 1 }), 3],
])("%s holds an earlier copy, so its pod runs no member", (_, marks, overrides, limit) => {
  const observation = cluster(marks, overrides);
  expect([ordinals(earlierCopies(observation)), ordinals(memberPods(observation))]).toEqual([[1], [0]]);
  expect([memberReplicas(observation), ordinalLimit(observation)]).toEqual([1, limit]);
});

test.each([
  ["is being deleted", { terminating: true }, {}],
  ["is being promoted", {}, promoting({ ordinal: 1 })],
  ["has a member", {}, { members: [voter(0), voter(1)] }],
])("a claim that %s holds no earlier copy, and frees its ordinal", (_, marks, overrides) => {
  for (const observation of [cluster({ ...marks, isKept: true }, overrides), cluster(marks, { ...overrides, ...OLD })])
    expect([earlierCopies(observation), memberReplicas(observation), ordinalLimit(observation)]).toEqual([[], 2, 2]);
});

test.each([
  [undefined, undefined],
  [{ replicas: 0 }, 0],
  [{ replicas: 1 }, 1],
  [{ replicas: 3 }, 2],
])("a copy takes the place of a member only within the StatefulSet %j", (statefulSet, replicas) => {
  expect(memberReplicas(cluster({ isKept: true }, { statefulSet }))).toBe(replicas);
});
