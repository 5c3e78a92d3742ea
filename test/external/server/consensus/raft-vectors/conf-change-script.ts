import { ConfChangeType } from "#/server/lib/proto/raft-message.ts";
import type { ConfChangeSingle } from "#/server/lib/proto/raft-message.ts";
import { simpleChange, enterJoint, leaveJoint } from "#/server/consensus/raft/conf-changer.ts";
import type { ChangeResult, Members, NewMemberOptions } from "#/server/consensus/raft/conf-changer.ts";
import { emptyConfiguration } from "#/server/consensus/raft/configuration.ts";
import { progressStatus } from "#/server/consensus/raft/status.ts";
import { type Directive, argumentValues } from "#/test/support/harness/data-driven.ts";
import { describeConfiguration, describeProgress } from "./describe-configuration.ts";

const changeTypes: Readonly<Record<string, ConfChangeType>> = {
  v: ConfChangeType.AddNode,
  l: ConfChangeType.AddLearnerNode,
  r: ConfChangeType.RemoveNode,
  u: ConfChangeType.UpdateNode,
};

/** Parses configuration changes such as `v1 l2 r3 u4`: add voter 1, add learner 2, remove member 3, update member 4. */
export function parseConfChanges(text: string): ConfChangeSingle[] {
  const tokens = text.trim() === "" ? [] : text.trim().split(" ");
  return tokens.map((token) => ({ type: changeTypes[token[0]!]!, nodeId: BigInt(token.slice(1)) }));
}

/** Formats changes as in the test vectors of etcd's Raft library. */
export function describeConfChanges(changes: readonly ConfChangeSingle[]): string {
  return changes.map(({ type, nodeId }) => `${changeTypeLetter(type)}${nodeId}`).join(" ");
}

function changeTypeLetter(type: ConfChangeType): string {
  return Object.keys(changeTypes).find((key) => changeTypes[key] === type)!;
}

/**
 * Returns a runner for a script of configuration changes. Each directive (a command of the script) increments the last
 * log index.
 */
export function confChangeScript(): (directive: Directive) => string {
  let members: Members = { configuration: emptyConfiguration, progress: new Map() };
  let lastIndex = 0;
  return (directive) => {
    const result = applyChange(members, directive, { lastIndex, maxInflightMessages: 10, maxInflightBytes: Infinity });
    lastIndex++;
    if ("refused" in result) return result.refused;
    members = result.members;
    const progress = new Map([...members.progress].map(([id, follower]) => [id, progressStatus(follower)]));
    return `${describeConfiguration(members.configuration)}\n${describeProgress(progress)}`;
  };
}

function applyChange(members: Members, directive: Directive, options: NewMemberOptions): ChangeResult {
  const changes = parseConfChanges(directive.input);
  switch (directive.command) {
    case "simple":
      return simpleChange(members, changes, options);
    case "enter-joint":
      return enterJoint(members, changes, {
        ...options,
        autoLeave: argumentValues(directive, "autoleave")[0] === "true",
      });
    case "leave-joint":
      return changes.length > 0 ? { refused: "this command takes no input" } : leaveJoint(members, options);
    default:
      throw new Error(`unknown command ${directive.command}`);
  }
}
