import type { Index, NodeId } from "#/server/lib/base/ids.ts";
import { jointCommittedIndex, jointVoteResult, jointVoters } from "#/server/consensus/raft/quorum-joint.ts";
import { majorityCommittedIndex, majorityVoteResult } from "#/server/consensus/raft/quorum-majority.ts";
import type { VoteResult } from "#/server/consensus/raft/quorum-majority.ts";
import { sortedIds } from "#/server/consensus/raft/sorted-ids.ts";
import { type Directive, argumentValues } from "#/test/support/harness/data-driven.ts";

const voteNames: Readonly<Record<VoteResult, string>> = { pending: "VotePending", lost: "VoteLost", won: "VoteWon" };

interface Quorum {
  readonly incoming: ReadonlySet<NodeId>;
  readonly outgoing: ReadonlySet<NodeId>;
  readonly isJoint: boolean;
}

/**
 * Returns a runner for the quorum test vectors of etcd's Raft library. Each directive (a command in those files)
 * computes the committed index or the result of a vote.
 */
export function quorumScript(): (directive: Directive) => string {
  return (directive) => {
    const outgoing = argumentValues(directive, "cfgj");
    const quorum: Quorum = {
      incoming: new Set(parseIds(argumentValues(directive, "cfg"))),
      outgoing: new Set(outgoing[0] === "zero" ? [] : parseIds(outgoing)),
      isJoint: outgoing.length > 0,
    };
    const voters = jointVoters(quorum);
    const inputs = directive.command === "vote" ? argumentValues(directive, "votes") : argumentValues(directive, "idx");
    const nonEmptyInputs = inputs.filter((input) => input !== "");
    if (voters.size !== nonEmptyInputs.length) {
      const codes = nonEmptyInputs.map((input) => ({ _: "0", n: "1", y: "2" })[input] ?? input);
      const map = sortedIds(voters).map((id) => `${id}:{}`);
      return `error: mismatched input (explicit or _) for voters map[${map.join(" ")}]: [${codes.join(" ")}]`;
    }
    const inputsByVoter = new Map(
      [...voters].map((id, i) => [id, nonEmptyInputs[i]!] as const).filter(([, input]) => input !== "_"),
    );
    return directive.command === "vote"
      ? describeVoteResult(quorum, inputsByVoter)
      : describeCommittedIndex(quorum, inputsByVoter);
  };
}

function parseIds(values: readonly string[]): NodeId[] {
  return values.filter((value) => value !== "").map(BigInt);
}

function describeVoteResult(quorum: Quorum, inputs: ReadonlyMap<NodeId, string>): string {
  const votes = new Map([...inputs].map(([id, input]) => [id, input === "y"]));
  const result = quorum.isJoint ? jointVoteResult(quorum, votes) : majorityVoteResult(quorum.incoming, votes);
  const swapped = jointVoteResult({ incoming: quorum.outgoing, outgoing: quorum.incoming }, votes);
  const warning = swapped === result ? "" : `${voteNames[swapped]} <-- via symmetry\n`;
  return `${warning}${voteNames[result]}`;
}

function describeCommittedIndex(quorum: Quorum, inputs: ReadonlyMap<NodeId, string>): string {
  const { incoming, outgoing, isJoint } = quorum;
  const acked = new Map([...inputs].map(([id, input]) => [id, Number(input)]));
  const ackedIndex = (id: NodeId) => acked.get(id);
  const result = isJoint ? jointCommittedIndex(quorum, ackedIndex) : majorityCommittedIndex(incoming, ackedIndex);
  let text = describeAcks(jointVoters(quorum), acked);
  const crossChecks: [string, Index][] = isJoint
    ? [["symmetry", jointCommittedIndex({ incoming: outgoing, outgoing: incoming }, ackedIndex)]]
    : [
        ["zero-joint quorum", jointCommittedIndex({ incoming, outgoing: new Set() }, ackedIndex)],
        ["self-joint quorum", jointCommittedIndex({ incoming, outgoing: incoming }, ackedIndex)],
      ];
  for (const [variant, other] of crossChecks)
    if (other !== result) text += `${formatIndex(other)} <-- via ${variant}\n`;
  return `${text}${formatIndex(result)}`;
}

function formatIndex(index: Index): string {
  return index === Infinity ? "∞" : String(index);
}

function describeAcks(voters: ReadonlySet<NodeId>, acked: ReadonlyMap<NodeId, Index>): string {
  if (voters.size === 0) return "<empty majority quorum>";
  const ascending = sortedIds(voters)
    .map((id) => ({ id, index: acked.get(id) ?? 0 }))
    .toSorted((a, b) => a.index - b.index);
  // Among voters with equal indexes, the expected output has a bar only for the first.
  const barLength = (id: NodeId) => {
    const position = ascending.findIndex((voter) => voter.id === id);
    return position > 0 && ascending[position - 1]!.index < ascending[position]!.index ? position : 0;
  };
  const pad = " ".repeat(voters.size);
  let text = `${pad}    idx\n`;
  for (const id of sortedIds(voters)) {
    const index = acked.get(id);
    const bar = barLength(id);
    const graph = index === undefined ? `?${pad}` : `${"x".repeat(bar)}>${" ".repeat(voters.size - bar)}`;
    text += `${graph} ${String(index ?? 0).padStart(5)}    (id=${id})\n`;
  }
  return text;
}
