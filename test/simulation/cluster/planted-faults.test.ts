import { describe, expect, test } from "vitest";
import { DomainError } from "../../../server/base/domain-error.ts";
import type { Node } from "../../../server/node/node.ts";
import { INTERNAL_CONTEXT } from "../../../server/replica/proposals.ts";
import { ClusterSimulation } from "./cluster-simulation.ts";
import { Violation } from "./history.ts";
import type { PlantedFaults } from "./simulated-member.ts";

const SEEDS = 25;

/** What the checkers say to the first seeds with a fault, once one of them says this; if none does, what was said last. */
async function verdict(planted: PlantedFaults, expected = "", circumstances = {}): Promise<string | undefined> {
  let last: string | undefined;
  for (let seed = 1; seed <= SEEDS; seed++) {
    try {
      await new ClusterSimulation({ seed, planted, circumstances, lengthMs: 20_000 }).run();
    } catch (error) {
      if (!(error instanceof Violation)) throw error;
      last = error.message;
      if (last.includes(expected)) return last;
    }
  }
  return last;
}

/** The same node with one method changed. */
function spoiled(node: Node, changes: Partial<Node>): Node {
  return new Proxy(node, {
    get(target, name) {
      if (name in changes) return Reflect.get(changes, name) as unknown;
      const value: unknown = Reflect.get(target, name, target);
      return typeof value === "function" ? (value.bind(target) as unknown) : value;
    },
  });
}

const readsAnything = (node: Node): Node => spoiled(node, { linearizable: () => Promise.resolve() });

const leavesOutPuts = (node: Node): Node => {
  const { machine } = node;
  const apply = machine.apply.bind(machine);
  machine.apply = (entry, request, options) =>
    apply(entry, entry.index % 97 === 0 && !options.isWaiting ? undefined : request, options);
  return node;
};

const isOfSomeKeys = ({ key }: Parameters<Node["watch"]>[0]): boolean => key[0] !== 0;

/** Only from watchers of some keys: what all keys' watchers see is the history that the others are compared with. */
const swallowsEvents = (node: Node): Node =>
  spoiled(node, {
    watch: (target, from, sink) =>
      node.watch(target, from, {
        isReady() {
          return sink.isReady();
        },
        deliver: (events, revision, header) =>
          isOfSomeKeys(target) && revision % 10 === 0 ? true : sink.deliver(events, revision, header),
        onCompacted: (revision) => {
          sink.onCompacted(revision);
        },
      }),
  });

/** Knows the members that there were when it was first asked. */
const remembersMembers = (node: Node): Node => {
  const { members } = node;
  const list = members.list.bind(members);
  let first: ReturnType<typeof list> = [];
  members.list = () => (first.length > 0 ? first : (first = list()));
  return node;
};

/** Now and then tells a caller that its write has failed, and begins it seconds later. */
const keepsTrying = (node: Node): Node => {
  let writes = 0;
  return spoiled(node, {
    propose: (command, caller, asker) => {
      if (++writes % 20 !== 0) return node.propose(command, caller, asker);
      node.clock.after(4000, () => void node.propose(command, caller).catch(() => undefined));
      return Promise.reject(new DomainError("timeout"));
    },
  });
};

/** Takes itself for the leader that it was before it stood still. */
const trustsItsClock = (node: Node): Node => {
  const { leadership } = node;
  Object.defineProperty(leadership, "isConfirmedLeader", { get: () => leadership.isLeader });
  Object.defineProperty(leadership, "context", { value: INTERNAL_CONTEXT });
  return node;
};

describe("the checkers find", () => {
  test("a write that is begun after its caller was told that it failed", async () => {
    const expected = "was begun later";
    expect(await verdict({ spoil: keepsTrying }, expected)).toContain(expected);
  });

  test("a leader that revokes leases when it wakes, without asking whether it still leads", async () => {
    const circumstances = { members: 3, standstills: 90, longestPeaceMs: 6000 };
    const expected = "after its renewal";
    expect(await verdict({ spoil: trustsItsClock }, expected, circumstances)).toContain(expected);
  });

  test("a disk whose syncs do nothing", async () => {
    expect(await verdict({ doesDiskSyncLie: true })).toBeDefined();
  });

  test("a store whose synced batches are lost in a power cut, with the log below them released", async () => {
    expect(await verdict({ doesStoreSyncLie: true })).toBeDefined();
  });

  test("a read that does not ask whether this member is up to date", async () => {
    const expected = "not linearizable";
    expect(await verdict({ spoil: readsAnything }, expected)).toContain(expected);
  });

  test("a member whose list of members is an old one", async () => {
    const expected = "the list of members";
    expect(await verdict({ spoil: remembersMembers }, expected)).toContain(expected);
  });

  test("an apply that leaves out a put now and then", async () => {
    expect(await verdict({ spoil: leavesOutPuts })).toBeDefined();
  });

  test("a watcher that swallows an event", async () => {
    const expected = "was given";
    expect(await verdict({ spoil: swallowsEvents }, expected)).toContain(expected);
  });
});
