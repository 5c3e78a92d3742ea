import type { Mutant } from "../mutant.ts";

/** Bugs that give the votes to the wrong members. */
export const STANDBY_MUTANTS: readonly Mutant[] = [
  {
    name: "standby-repeat",
    rule: "A delayed or repeated entry does not switch again.",
    file: "server/cluster/switchover.ts",
    find: "if (number <= switchovers)",
    replace: "if (number < switchovers)",
    tests: "test/unit/cluster/membership.test.ts",
  },
  {
    name: "standby-forget-number",
    rule: "The number of the last switchover survives a restart.",
    file: "server/cluster/membership.ts",
    find: "this.#switchovers = Number(text)",
    replace: "this.#switchovers = 0",
    tests: "test/simulation/cluster/standby.test.ts",
  },
  {
    name: "standby-other-members",
    rule: "A switchover swaps exactly the current members.",
    file: "server/cluster/switchover.ts",
    find: "if (!isCurrent || changes.length !== members.length)",
    replace: "if (false)",
    tests: "test/unit/cluster/membership.test.ts",
  },
  {
    name: "standby-promote-one",
    rule: "Only a switchover promotes a member of the standby.",
    file: "server/cluster/conf-change-plan.ts",
    find: "!member.isLearner || member.isStandby",
    replace: "!member.isLearner",
    tests: "test/unit/cluster/membership.test.ts",
  },
  {
    name: "standby-lagging",
    rule: "Every member is level before a switchover.",
    file: "server/replica/members/standby-changes.ts",
    find: "      await Promise.all(this.#peers.map((peer) => this.#checkLevel(peer)));\n",
    replace: "",
    tests: "test/simulation/cluster/standby.test.ts",
  },
  {
    name: "standby-other-data",
    rule: "A standby with another hash does not become the primary.",
    file: "server/replica/members/standby-changes.ts",
    find: " prepare: () => this.#checkHashes(),",
    replace: "",
    tests: "test/simulation/cluster/standby.test.ts",
  },
  {
    name: "standby-old-format",
    rule: "An older release cannot open the rows of a standby.",
    file: "server/node/state-components.ts",
    find: "let isFormatRaised = false",
    replace: "let isFormatRaised = true",
    tests: "test/simulation/cluster/standby.test.ts",
  },
];
