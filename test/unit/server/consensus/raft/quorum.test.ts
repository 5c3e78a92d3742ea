import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import type { NodeId } from "#/server/lib/base/ids.ts";
import { jointCommittedIndex, jointVoteResult, jointVoters } from "#/server/consensus/raft/quorum-joint.ts";
import type { JointConfig } from "#/server/consensus/raft/quorum-joint.ts";
import { majorityCommittedIndex, majorityVoteResult } from "#/server/consensus/raft/quorum-majority.ts";
import type { VoteResult } from "#/server/consensus/raft/quorum-majority.ts";

const ids: readonly NodeId[] = [1n, 2n, 3n, 4n, 5n, 6n, 7n];
const voters = fc.subarray([...ids]).map((members) => new Set(members));
const acks = fc.dictionary(fc.constantFrom(...ids.map(String)), fc.nat(20)).map(byId);
const votes = fc.dictionary(fc.constantFrom(...ids.map(String)), fc.boolean()).map(byId);

function byId<T>(record: Record<string, T>): ReadonlyMap<NodeId, T> {
  return new Map(Object.entries(record).map(([id, value]) => [BigInt(id), value]));
}

/** Checks whether these members are a majority of both halves of the configuration. */
function isQuorum({ incoming, outgoing }: JointConfig, members: ReadonlySet<NodeId>): boolean {
  return [incoming, outgoing].every(
    (half) => half.size === 0 || [...half].filter((id) => members.has(id)).length * 2 > half.size,
  );
}

/** Computes the commit index by brute force, trying every index from the highest down. */
function naiveCommitted(config: JointConfig, acked: ReadonlyMap<NodeId, number>): number {
  if (jointVoters(config).size === 0) return Infinity;
  for (let index = 20; index > 0; index--) {
    if (isQuorum(config, new Set(ids.filter((id) => (acked.get(id) ?? 0) >= index)))) return index;
  }
  return 0;
}

/** Computes the vote result by brute force, trying every combination of the missing votes. */
function naiveVote(config: JointConfig, castVotes: ReadonlyMap<NodeId, boolean>): VoteResult {
  const missing = [...jointVoters(config)].filter((id) => !castVotes.has(id));
  const outcomes = Array.from({ length: 2 ** missing.length }, (_, bits) => {
    const granted = [...castVotes].filter(([, isGranted]) => isGranted).map(([id]) => id);
    return isQuorum(config, new Set([...granted, ...missing.filter((_id, i) => (bits >> i) & 1)]));
  });
  if (outcomes.every(Boolean)) return "won";
  return outcomes.some(Boolean) ? "pending" : "lost";
}

describe("a majority", () => {
  test("a majority quorum computes the same commit index as a brute-force search", async () => {
    await fc.assert(
      fc.property(voters, acks, (incoming, acked) => {
        const index = majorityCommittedIndex(incoming, (id) => acked.get(id));
        expect(index).toBe(naiveCommitted({ incoming, outgoing: new Set() }, acked));
      }),
    );
  });

  test("a majority quorum decides a vote as soon as the missing votes cannot change the result", async () => {
    await fc.assert(
      fc.property(voters, votes, (incoming, castVotes) => {
        expect(majorityVoteResult(incoming, castVotes)).toBe(naiveVote({ incoming, outgoing: new Set() }, castVotes));
      }),
    );
  });
});

describe("a joint quorum", () => {
  test("a joint quorum computes the same commit index as a brute-force search over both halves", async () => {
    await fc.assert(
      fc.property(voters, voters, acks, (incoming, outgoing, acked) => {
        const config = { incoming, outgoing };
        expect(jointCommittedIndex(config, (id) => acked.get(id))).toBe(naiveCommitted(config, acked));
      }),
    );
  });

  test("a joint quorum decides a vote as soon as the missing votes cannot change the result", async () => {
    await fc.assert(
      fc.property(voters, voters, votes, (incoming, outgoing, castVotes) => {
        const config = { incoming, outgoing };
        expect(jointVoteResult(config, castVotes)).toBe(naiveVote(config, castVotes));
      }),
    );
  });
});
