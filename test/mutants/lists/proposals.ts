import type { Mutant } from "../mutant.ts";

/** Bugs that apply a proposal twice, or after it was refused. */
export const PROPOSAL_MUTANTS: readonly Mutant[] = [
  {
    name: "propose-without-term",
    rule: "A bound proposal carries its term.",
    file: "server/raft/raw-node.ts",
    find: "isBoundToTerm ? this.#raft.term : 0",
    replace: "0",
    tests: "test/unit/raft/",
  },
  {
    name: "forward-without-term",
    rule: "A forwarded proposal keeps its term.",
    file: "server/raft/outbox.ts",
    find: " || (message.type === MessageType.Prop && message.term !== 0)",
    replace: "",
    tests: "test/unit/raft/",
  },
  {
    name: "accept-proposal-of-older-term",
    rule: "A leader ignores a proposal of an earlier term.",
    file: "server/raft/step.ts",
    find: "message.term < raft.term && message.term !== 0",
    replace: "message.term < raft.term && message.term !== 0 && message.type !== MessageType.Prop",
    tests: "test/unit/raft/",
  },
];
