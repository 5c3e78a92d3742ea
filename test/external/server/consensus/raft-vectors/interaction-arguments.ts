import { ConfChangeTransition } from "#/server/lib/proto/raft-message.ts";
import type { Snapshot } from "#/server/lib/proto/raft-message.ts";
import type { RaftConfig } from "#/server/consensus/raft/raft-config.ts";
import { type Directive, argumentValues } from "#/test/support/harness/data-driven.ts";
import { parseConfChanges } from "./conf-change-script.ts";
import type { Interaction } from "./interaction.ts";

const transitions: Readonly<Record<string, ConfChangeTransition>> = {
  auto: ConfChangeTransition.Auto,
  implicit: ConfChangeTransition.JointImplicit,
  explicit: ConfChangeTransition.JointExplicit,
};

/**
 * Runs an `add-nodes` directive, which is a command in the test scripts of etcd's Raft library. Its arguments give the
 * number of members to add and their options.
 */
export function addNodes(interaction: Interaction, directive: Directive): void {
  const numberOption = (key: string) => argumentValues(directive, key).map(Number)[0];
  const isEnabled = (key: string) => argumentValues(directive, key)[0] === "true";
  const index = numberOption("index") ?? 0;
  const [content] = argumentValues(directive, "content");
  const confState = {
    voters: argumentValues(directive, "voters").map(BigInt),
    learners: argumentValues(directive, "learners").map(BigInt),
    votersOutgoing: [],
    learnersNext: [],
    autoLeave: false,
  };
  const initialSnapshot: Snapshot = {
    data: content === undefined ? undefined : new TextEncoder().encode(content),
    metadata: { index, term: index === 0 ? 0 : 1, confState },
  };
  const config: Omit<RaftConfig, "id" | "storage" | "random"> = {
    electionTicks: 3,
    heartbeatTicks: 1,
    applied: index,
    asyncStorageWrites: isEnabled("async-storage-writes"),
    maxSizePerMessage: Infinity,
    maxCommittedSizePerReady: numberOption("max-committed-size-per-ready") ?? 0,
    maxUncommittedEntriesSize: 0,
    maxInflightMessages: numberOption("inflight") ?? 2 ** 31 - 1,
    maxInflightBytes: 0,
    checkQuorum: isEnabled("checkquorum"),
    preVote: isEnabled("prevote"),
    readOnly: argumentValues(directive, "read-only")[0] === "lease-based" ? "lease-based" : "safe",
    disableProposalForwarding: false,
    disableConfChangeValidation: isEnabled("disable-conf-change-validation"),
    stepDownOnRemoval: isEnabled("step-down-on-removal"),
  };
  for (let i = 0; i < Number(directive.args[0]!.key); i++) interaction.add(config, initialSnapshot);
}

/** Proposes the directive's configuration changes, in the v1 or the v2 encoding. */
export function proposeConfChange(interaction: Interaction, directive: Directive): void {
  const { node } = interaction.member(BigInt(directive.args[0]!.key));
  const changes = parseConfChanges(directive.input);
  if (argumentValues(directive, "v1")[0] === "true") {
    interaction.requireAccepted(node.proposeConfChange({ id: 0n, ...changes[0]!, context: undefined }));
  } else {
    const transition = transitions[argumentValues(directive, "transition")[0] ?? "auto"]!;
    interaction.requireAccepted(node.proposeConfChange({ transition, changes, context: undefined }));
  }
}
