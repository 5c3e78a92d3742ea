import { MessageType } from "#/server/lib/proto/raft-message.ts";
import { type Directive, argumentValues } from "#/test/support/harness/data-driven.ts";
import { Interaction } from "./interaction.ts";
import { addNodes, proposeConfChange } from "./interaction-arguments.ts";

type Command = (interaction: Interaction, directive: Directive) => void;

/**
 * Returns a runner for a test script of etcd's Raft library in which several members exchange messages. The runner
 * executes one directive (a command of the script) and returns its output.
 */
export function interactionScript(): (directive: Directive) => string {
  const interaction = new Interaction();
  return (directive) => {
    const { output } = interaction;
    output.reset();
    const command = commands[directive.command];
    if (command === undefined) throw new Error(`unknown command ${directive.command}`);
    try {
      command(interaction, directive);
    } catch (error) {
      if (!(error instanceof Error) || error.name !== "RefusedStep") throw error;
      if (output.isQuiet) return error.message;
      output.write(error.message);
    }
    return output.text === "" ? "ok" : output.text;
  };
}

const commands: Readonly<Record<string, Command>> = {
  "add-nodes": addNodes,
  "propose-conf-change": proposeConfChange,
  campaign: (interaction, directive) => interaction.member(firstMemberId(directive)).node.campaign(),
  compact: (interaction, directive) => interaction.compact(firstMemberId(directive), Number(directive.args[1]!.key)),
  "deliver-msgs": deliver,
  "process-ready": (interaction, directive) =>
    forEachMember(interaction, directive, "handling Ready", (id) => interaction.processReady(id)),
  "process-append-thread": (interaction, directive) =>
    forEachMember(interaction, directive, "processing append thread", (id) => interaction.processAppend(id)),
  "process-apply-thread": (interaction, directive) =>
    forEachMember(interaction, directive, "processing apply thread", (id) => interaction.processApply(id)),
  "log-level": (interaction, directive) => interaction.output.setLevel(directive.args[0]!.key),
  "raft-log": (interaction, directive) => interaction.showLog(firstMemberId(directive)),
  "raft-state": (interaction) => interaction.showStates(),
  "set-randomized-election-timeout": (interaction, directive) => {
    const { random, config } = interaction.member(firstMemberId(directive));
    random.next = Number(argumentValues(directive, "timeout")[0]) - config.electionTicks;
  },
  stabilize: (interaction, directive) => {
    interaction.output.atLevel(argumentValues(directive, "log-level")[0], () =>
      interaction.stabilize(memberIds(directive)),
    );
  },
  status: (interaction, directive) => interaction.showProgress(firstMemberId(directive)),
  "tick-election": (interaction, directive) => interaction.tick(firstMemberId(directive), "electionTicks"),
  "tick-heartbeat": (interaction, directive) => interaction.tick(firstMemberId(directive), "heartbeatTicks"),
  "transfer-leadership": (interaction, directive) => {
    const [from, to] = [argumentValues(directive, "from")[0]!, argumentValues(directive, "to")[0]!];
    interaction.member(BigInt(from)).node.transferLeader(BigInt(to));
  },
  "forget-leader": (interaction, directive) => interaction.member(firstMemberId(directive)).node.forgetLeader(),
  "send-snapshot": (interaction, directive) => {
    const [from, to] = memberIds(directive);
    interaction.sendSnapshot(from!, to!);
  },
  propose: (interaction, directive) => {
    const data = new TextEncoder().encode(directive.args[1]!.key);
    interaction.requireAccepted(interaction.member(firstMemberId(directive)).node.propose([data]));
  },
  "report-unreachable": (interaction, directive) => {
    const [reporter, unreachable] = memberIds(directive);
    interaction.member(reporter!).node.reportUnreachable(unreachable!);
  },
};

function firstMemberId(directive: Directive): bigint {
  return BigInt(directive.args[0]!.key);
}

function memberIds(directive: Directive): bigint[] {
  return directive.args.filter(({ values }) => values.length === 0).map(({ key }) => BigInt(key));
}

function forEachMember(
  interaction: Interaction,
  directive: Directive,
  label: string,
  action: (id: bigint) => void,
): void {
  const ids = memberIds(directive);
  for (const id of ids) {
    if (ids.length === 1) {
      action(id);
    } else {
      interaction.output.line(`> ${id} ${label}`);
      interaction.output.indented(() => action(id));
    }
  }
}

function deliver(interaction: Interaction, directive: Directive): void {
  const [typeName] = argumentValues(directive, "type");
  const type = typeName === undefined ? undefined : MessageType[typeName.slice(3) as keyof typeof MessageType];
  const delivered = memberIds(directive).map((id) => interaction.deliver(id, { type, isDropped: false }));
  const dropped = argumentValues(directive, "drop").map((id) =>
    interaction.deliver(BigInt(id), { type, isDropped: true }),
  );
  if ([...delivered, ...dropped].every((count) => count === 0)) interaction.output.line("no messages");
}
