import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import type { NodeId } from "#/server/lib/base/ids.ts";
import { ConfChangeType } from "#/server/lib/proto/raft-message.ts";
import type { ConfChangeSingle } from "#/server/lib/proto/raft-message.ts";
import { simpleChange, enterJoint, leaveJoint } from "#/server/consensus/raft/conf-changer.ts";
import type { ChangeResult, Members } from "#/server/consensus/raft/conf-changer.ts";
import { restoreMembers } from "#/server/consensus/raft/conf-restore.ts";
import { confStateOf, emptyConfiguration, isJoint } from "#/server/consensus/raft/configuration.ts";
import type { Configuration } from "#/server/consensus/raft/configuration.ts";

const ids: readonly NodeId[] = [1n, 2n, 3n, 4n, 5n];
const options = { lastIndex: 10, maxInflightMessages: 4, maxInflightBytes: Infinity };

const anySingleChange: fc.Arbitrary<ConfChangeSingle> = fc.record({
  type: fc.constantFrom(...Object.values(ConfChangeType)),
  nodeId: fc.constantFrom(...ids),
});
const anyStep = fc.oneof(
  fc.record({
    kind: fc.constant("simple" as const),
    changes: fc.array(anySingleChange, { minLength: 1, maxLength: 3 }),
  }),
  fc.record({ kind: fc.constant("enter" as const), changes: fc.array(anySingleChange, { maxLength: 4 }) }),
  fc.record({ kind: fc.constant("leave" as const), changes: fc.constant([]) }),
);
type Step = typeof anyStep extends fc.Arbitrary<infer T> ? T : never;

const empty: Members = { configuration: emptyConfiguration, progress: new Map() };
const bootstrapped = ["1", "2", "3"].reduce((members, id) => {
  const result = simpleChange(members, [{ type: ConfChangeType.AddNode, nodeId: BigInt(id) }], options);
  return "members" in result ? result.members : members;
}, empty);

function applyStep(members: Members, { kind, changes }: Step): ChangeResult {
  if (kind === "simple") return simpleChange(members, changes, options);
  return kind === "enter"
    ? enterJoint(members, changes, { ...options, autoLeave: true })
    : leaveJoint(members, options);
}

function subsets(): ReadonlySet<NodeId>[] {
  return Array.from({ length: 2 ** ids.length }, (_, bits) => new Set(ids.filter((_id, i) => (bits >> i) & 1)));
}

/**
 * Returns every set of members that is a quorum of the configuration, which means a majority of each non-empty half.
 */
function quorums({ incoming, outgoing }: Configuration): ReadonlySet<NodeId>[] {
  return subsets().filter((group) =>
    [incoming, outgoing].every(
      (half) => half.size === 0 || [...half].filter((id) => group.has(id)).length * 2 > half.size,
    ),
  );
}

function serializeMembers({ configuration, progress }: Members): string {
  const followers = [...progress].map(([id, { isLearner, match, next }]) => `${id}:${isLearner}:${match}:${next}`);
  return JSON.stringify([confStateOf(configuration), followers], (_, value: unknown) =>
    typeof value === "bigint" ? `${value}` : value,
  );
}

describe("configuration changes", () => {
  test("every quorum of the new configuration intersects every quorum of the old one", async () => {
    await fc.assert(
      fc.property(fc.array(anyStep, { maxLength: 8 }), (steps) => {
        let members = bootstrapped;
        for (const step of steps) {
          const result = applyStep(members, step);
          if ("refused" in result) continue;
          const after = quorums(result.members.configuration);
          for (const before of quorums(members.configuration)) {
            for (const group of after) expect([...group].some((id) => before.has(id))).toBe(true);
          }
          members = result.members;
        }
      }),
      { numRuns: 60 },
    );
  });

  test("a change keeps voters and learners disjoint, and tracks the progress of exactly those members", async () => {
    await fc.assert(
      fc.property(fc.array(anyStep, { maxLength: 20 }), (steps) => {
        let members = bootstrapped;
        for (const step of steps) {
          const result = applyStep(members, step);
          if ("refused" in result) continue;
          members = result.members;
          const { incoming, outgoing, learners, learnersNext, autoLeave } = members.configuration;
          expect(incoming.size).toBeGreaterThan(0);
          expect(new Set(members.progress.keys())).toEqual(new Set([...incoming, ...outgoing, ...learners]));
          expect([...learners].filter((id) => incoming.has(id) || outgoing.has(id))).toEqual([]);
          expect([...learnersNext].filter((id) => !outgoing.has(id) || incoming.has(id))).toEqual([]);
          expect(autoLeave && !isJoint(members.configuration)).toBe(false);
          for (const [id, { isLearner }] of members.progress) expect(isLearner).toBe(learners.has(id));
        }
      }),
    );
  });

  test("a change does not modify its input, whether or not it is rejected", async () => {
    await fc.assert(
      fc.property(fc.array(anyStep, { maxLength: 10 }), (steps) => {
        let members = bootstrapped;
        for (const step of steps) {
          const before = serializeMembers(members);
          const result = applyStep(members, step);
          expect(serializeMembers(members)).toBe(before);
          if ("members" in result) members = result.members;
        }
      }),
    );
  });

  test("a new member counts as active until the next quorum check, and the others keep their state", () => {
    const { members } = simpleChange(bootstrapped, [], options);
    members.progress.get(2n).isRecentlyActive = false;
    const { progress } = simpleChange(members, [{ type: ConfChangeType.AddNode, nodeId: 4n }], options).members;
    expect(ids.slice(0, 4).map((id) => progress.get(id).isRecentlyActive)).toEqual([true, false, true, true]);
  });

  test("every resulting configuration can be restored from a snapshot's ConfState", async () => {
    await fc.assert(
      fc.property(fc.array(anyStep, { maxLength: 10 }), (steps) => {
        let members = bootstrapped;
        for (const step of steps) {
          const result = applyStep(members, step);
          if ("members" in result) members = result.members;
          const state = confStateOf(members.configuration);
          expect(confStateOf(restoreMembers(state, options).configuration)).toEqual(state);
        }
      }),
    );
  });
});
