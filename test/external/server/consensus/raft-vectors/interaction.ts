import type { NodeId } from "#/server/lib/base/ids.ts";
import { MessageType } from "#/server/lib/proto/raft-message.ts";
import type { Message, Snapshot } from "#/server/lib/proto/raft-message.ts";
import { isLocalTarget } from "#/server/consensus/raft/local-target.ts";
import { makeMessage } from "#/server/consensus/raft/make-message.ts";
import type { RaftConfig } from "#/server/consensus/raft/raft-config.ts";
import type { StepResult } from "#/server/consensus/raft/raw-node.ts";
import { describeProgress } from "./describe-configuration.ts";
import { describeEntries, describeMessage, describeReady, describeRole } from "./describe-message.ts";
import { InteractionMember } from "./interaction-member.ts";
import { InteractionOutput } from "./interaction-output.ts";

const refusalMessages: Readonly<Record<Exclude<StepResult, "accepted">, string>> = {
  dropped: "raft proposal dropped",
  "local-message": "raft: cannot step raft local message",
  "unknown-peer": "raft: cannot step as peer not found",
};

/** The error for a rejected step. The scripts print its message. */
class RefusedStep extends Error {
  override readonly name = "RefusedStep";
}

/**
 * A set of Raft members and a simulated network that delivers messages only when a test script requests it. The actions
 * describe their results in `output`.
 */
export class Interaction {
  readonly output = new InteractionOutput();
  readonly #members: InteractionMember[] = [];
  #messages: Message[] = [];

  add(config: Omit<RaftConfig, "id" | "storage" | "random">, initialSnapshot: Snapshot): void {
    this.#members.push(new InteractionMember(BigInt(this.#members.length + 1), config, initialSnapshot));
  }

  member(id: NodeId): InteractionMember {
    return this.#members[Number(id) - 1]!;
  }

  requireAccepted(result: StepResult): void {
    if (result !== "accepted") throw new RefusedStep(refusalMessages[result]);
  }

  tick(id: NodeId, tickSetting: "electionTicks" | "heartbeatTicks"): void {
    const { node, config } = this.member(id);
    for (let i = 0; i < config[tickSetting]; i++) node.tick();
  }

  processReady(id: NodeId): void {
    const member = this.member(id);
    const ready = member.node.ready();
    this.output.write(describeReady(ready));
    if (!member.config.asyncStorageWrites) {
      member.write(ready.hardState, ready.entries, ready.snapshot);
      member.apply(ready.committedEntries);
    }
    for (const message of ready.messages) {
      if (!isLocalTarget(message.to)) this.#messages.push(message);
      else (message.type === MessageType.StorageAppend ? member.appendWork : member.applyWork).push(message);
    }
    if (!member.config.asyncStorageWrites) member.node.advance();
  }

  processAppend(id: NodeId): void {
    const member = this.member(id);
    const work = member.appendWork.shift();
    if (work === undefined) return this.output.write("no append work to perform");
    this.output.write(`Processing:\n${describeMessage({ ...work, responses: [] })}\n`);
    const { term, vote, commit } = work;
    const hasHardState = term !== 0 || vote !== 0n || commit !== 0;
    member.write(hasHardState ? { term, vote, commit } : undefined, work.entries, work.snapshot);
    this.#respond(work);
  }

  processApply(id: NodeId): void {
    const member = this.member(id);
    const work = member.applyWork.shift();
    if (work === undefined) return this.output.write("no apply work to perform");
    this.output.write(`Processing:\n${describeMessage({ ...work, responses: [] })}\n`);
    member.apply(work.entries);
    this.#respond(work);
  }

  /** Delivers or drops the pending messages to a member, and returns their number. */
  deliver(to: NodeId, options: { readonly type: MessageType | undefined; readonly isDropped: boolean }): number {
    const isSelected = (message: Message) =>
      message.to === to && !(options.isDropped && isLocal(message)) && (options.type ?? message.type) === message.type;
    const selected = this.#messages.filter(isSelected);
    this.#messages = this.#messages.filter((message) => !isSelected(message));
    for (const message of selected) {
      this.output.line(`${options.isDropped ? "dropped: " : ""}${describeMessage(message)}`);
      if (options.isDropped) continue;
      const result = this.member(to).node.step(message);
      if (result !== "accepted") this.output.line(refusalMessages[result]);
    }
    return selected.length;
  }

  /**
   * Processes work and delivers messages for the given members, or for all members if `ids` is empty, until they are
   * idle.
   */
  stabilize(ids: readonly NodeId[]): void {
    const members = ids.length > 0 ? ids : this.#members.map(({ config }) => config.id);
    const phases: [string, (id: NodeId) => boolean, (id: NodeId) => void][] = [
      ["handling Ready", (id) => this.member(id).node.hasReady(), (id) => this.processReady(id)],
      [
        "receiving messages",
        (id) => this.#messages.some((message) => message.to === id),
        (id) => void this.deliver(id, { type: undefined, isDropped: false }),
      ],
      ["processing append thread", (id) => this.member(id).appendWork.length > 0, (id) => this.#drainAppend(id)],
      ["processing apply thread", (id) => this.member(id).applyWork.length > 0, (id) => this.#drainApply(id)],
    ];
    for (let isDone = false; !isDone;) {
      isDone = true;
      for (const [label, hasWork, action] of phases) {
        for (const id of members) {
          if (!hasWork(id)) continue;
          isDone = false;
          this.output.line(`> ${id} ${label}`);
          this.output.indented(() => action(id));
        }
      }
    }
  }

  sendSnapshot(from: NodeId, to: NodeId): void {
    const { node, snapshot } = this.member(from);
    const message = makeMessage({ type: MessageType.Snap, from, to, term: node.basicStatus().term, snapshot });
    this.#messages.push(message);
    this.output.write(describeMessage(message));
  }

  compact(id: NodeId, index: number): void {
    this.member(id).storage.compact(index);
    this.showLog(id);
  }

  showLog(id: NodeId): void {
    const { storage } = this.member(id);
    const [first, last] = [storage.firstIndex(), storage.lastIndex()];
    if (last < first) this.output.write(`log is empty: first index=${first}, last index=${last}`);
    else this.output.write(describeEntries(storage.entries(first, last + 1, Infinity)!));
  }

  showStates(): void {
    for (const { node } of this.#members) {
      const { id, role, term, leader, configuration } = node.status();
      const isVoter = configuration.incoming.has(id) || configuration.outgoing.has(id);
      const kind = isVoter ? "(Voter)" : "(Non-Voter)";
      this.output.line(`${id}: ${describeRole(role)} ${kind} Term:${term} Lead:${leader}`);
    }
  }

  showProgress(id: NodeId): void {
    this.output.write(describeProgress(this.member(id).node.status().progress));
  }

  #drainAppend(id: NodeId): void {
    while (this.member(id).appendWork.length > 0) this.processAppend(id);
  }

  #drainApply(id: NodeId): void {
    while (this.member(id).applyWork.length > 0) this.processApply(id);
  }

  #respond(work: Message): void {
    this.output.line("Responses:");
    for (const response of work.responses) this.output.line(describeMessage(response));
    this.#messages.push(...work.responses);
  }
}

function isLocal({ from, to }: Message): boolean {
  return from === to || isLocalTarget(from) || isLocalTarget(to);
}
