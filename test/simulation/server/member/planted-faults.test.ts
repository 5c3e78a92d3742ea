import { describe, expect, test } from "vitest";
import { DomainError } from "#/server/lib/base/domain-error.ts";
import type { Node } from "#/server/member/assembly/node.ts";
import { INTERNAL_CONTEXT } from "#/server/member/tasks/proposals.ts";
import { ignoreAnnouncements } from "../consensus/ignore-announcements.ts";
import { ClusterSimulation } from "./cluster-simulation.ts";
import { Violation } from "./history.ts";
import type { PlantedFaults } from "./simulated-member.ts";

const SEEDS = 25;

/**
 * Runs the simulation with a deliberate bug, for one seed after another. Returns the first violation message that
 * contains `expected`. If none does, returns the last violation message, or undefined if there was no violation.
 */
async function findViolation(planted: PlantedFaults, expected = "", circumstances = {}): Promise<string | undefined> {
  let lastMessage: string | undefined;
  for (let seed = 1; seed <= SEEDS; seed++) {
    try {
      await new ClusterSimulation({
        seed,
        planted,
        circumstances: { isMild: false, handoverPercent: 0, flippedGate: undefined, ...circumstances },
        lengthMs: 20_000,
      }).run();
    } catch (error) {
      if (!(error instanceof Violation)) throw error;
      lastMessage = error.message;
      if (lastMessage.includes(expected)) return lastMessage;
    }
  }
  return lastMessage;
}

/** Returns a proxy of the node with some methods replaced. */
function withOverrides(node: Node, overrides: Partial<Node>): Node {
  return new Proxy(node, {
    get(target, name) {
      if (name in overrides) return Reflect.get(overrides, name) as unknown;
      const value: unknown = Reflect.get(target, name, target);
      return typeof value === "function" ? (value.bind(target) as unknown) : value;
    },
  });
}

const skipReadBarrier = (node: Node): Node => withOverrides(node, { linearizable: () => Promise.resolve() });

const skipSomeEntries = (node: Node): Node => {
  const { machine } = node;
  const apply = machine.apply.bind(machine);
  machine.apply = (entry, request, options) =>
    apply(entry, entry.index % 97 === 0 && !options.hasWaitingRequest ? undefined : request, options);
  return node;
};

const isPartialRange = ({ key }: Parameters<Node["watch"]>[0]): boolean => key[0] !== 0;

/**
 * Drops events, but only for watchers of a partial key range. The watchers of all keys must stay correct, because they
 * record the history against which the other watchers are checked.
 */
const dropWatchEvents = (node: Node): Node =>
  withOverrides(node, {
    watch: (target, from, sink) =>
      node.watch(target, from, {
        isReady() {
          return sink.isReady();
        },
        deliver: (events, revision, header) =>
          isPartialRange(target) && revision % 10 === 0 ? true : sink.deliver(events, revision, header),
        onCompacted: (revision) => {
          sink.onCompacted(revision);
        },
      }),
  });

/** Makes the node keep returning its first non-empty member list. */
const freezeMemberList = (node: Node): Node => {
  const { members } = node;
  const list = members.list.bind(members);
  let firstList: ReturnType<typeof list> = [];
  members.list = () => (firstList.length > 0 ? firstList : (firstList = list()));
  return node;
};

/** Fails every 20th write with a timeout, and then proposes it seconds later. */
const proposeAfterFailure = (node: Node): Node => {
  let writes = 0;
  return withOverrides(node, {
    propose: (command, caller, context) => {
      if (++writes % 20 !== 0) return node.propose(command, caller, context);
      node.clock.after(4000, () => void node.propose(command, caller).catch(() => undefined));
      return Promise.reject(new DomainError("timeout"));
    },
  });
};

/** Makes a leader assume that it is still the leader after a process pause. */
const skipLeaderConfirmation = (node: Node): Node => {
  const { leadership } = node;
  Object.defineProperty(leadership, "isConfirmedLeader", { get: () => leadership.isLeader });
  Object.defineProperty(leadership, "context", { value: INTERNAL_CONTEXT });
  return node;
};

/** Makes a leader that has applied all that it has committed assume that it knows every lease. */
const trustOwnLeases = (node: Node): Node => {
  const { leases, leadership } = node;
  const renew = leases.renew.bind(leases);
  leases.renew = (id, context) => {
    const isCurrent = leadership.isConfirmedLeader && node.raftStatus.appliedIndex === node.raftStatus.commitIndex;
    return isCurrent && !node.machine.lessor.lookup(id)
      ? Promise.reject(new DomainError("lease-not-found"))
      : renew(id, context);
  };
  return node;
};

/** Makes a member move its watches without telling their clients how far they have come. */
const forgetPlaces = (node: Node): Node =>
  withOverrides(node, {
    watch: (target, from, sink) => {
      Object.defineProperty(sink, "resumeRevision", { get: () => Infinity, set: () => {} });
      return node.watch(target, from, sink);
    },
  });

/** Makes a member move its streams as soon as it is impaired. */
const moveAtOnce = (node: Node): Node => {
  const { impairment } = node;
  Object.defineProperty(impairment, "movesStreams", { get: () => impairment.cause !== undefined });
  return node;
};

/** Makes a new leader add no time for the renewals that its predecessor may still acknowledge. */
const skipLeaseHandover = (node: Node): Node => {
  const { lessor } = node.machine;
  const promote = lessor.promote.bind(lessor);
  lessor.promote = (nowMs) => promote(nowMs, 0);
  return node;
};

describe("the simulation's checkers", () => {
  test("a renewal that the next leader does not honor is detected", async () => {
    const circumstances = { members: 5, handoverPercent: 90, maxFaultIntervalMs: 12_000 };
    const expected = "after its renewal";
    expect(await findViolation({ injectBug: skipLeaseHandover }, expected, circumstances)).toContain(expected);
  });

  test.each([
    ["a commit that no quorum has synced", { doesSkipSyncWait: true }, "no quorum has synced", {}],
    ["a move that loses a watch's place", { injectBug: forgetPlaces }, "lost its place", { members: 3 }],
    ["a mild fault that moves a stream", { injectBug: moveAtOnce }, "clients noticed", { members: 3, isMild: true }],
  ])("%s is detected", async (_, planted, expected, circumstances) => {
    expect(await findViolation(planted, expected, circumstances)).toContain(expected);
  });

  test("a write that is proposed after it has failed for its caller is detected", async () => {
    const expected = "was begun later";
    expect(await findViolation({ injectBug: proposeAfterFailure }, expected)).toContain(expected);
  });

  test("a leader that revokes leases after a pause without confirming its leadership is detected", async () => {
    const circumstances = { members: 3, pausePercent: 90, maxFaultIntervalMs: 6000 };
    const expected = "after its renewal";
    expect(await findViolation({ injectBug: skipLeaderConfirmation }, expected, circumstances)).toContain(expected);
  });

  test("a disk whose syncs do nothing is detected", async () => {
    expect(await findViolation({ doesDiskSyncLie: true })).toBeDefined();
  });

  test("a store that loses synced batches in a power cut, after their log entries were released, is detected", async () => {
    expect(await findViolation({ doesStoreSyncLie: true })).toBeDefined();
  });

  test("value files whose syncs do nothing are detected", async () => {
    const expected = "value file";
    expect(await findViolation({ doesValueSyncLie: true }, expected)).toContain(expected);
  });

  test("a linearizable read that skips the read barrier is detected", async () => {
    const expected = "not linearizable";
    expect(await findViolation({ injectBug: skipReadBarrier }, expected)).toContain(expected);
  });

  test("a read index that ignores an announcement is detected", async () => {
    ignoreAnnouncements();
    const expected = "not linearizable";
    expect(await findViolation({}, expected, { members: 3 })).toContain(expected);
  });

  test("a leader that does not look for a lease that a follower has just granted is detected", async () => {
    const expected = "was not found";
    expect(await findViolation({ injectBug: trustOwnLeases }, expected, { members: 3 })).toContain(expected);
  });

  test("a member that returns a stale member list is detected", async () => {
    const expected = "the list of members";
    expect(await findViolation({ injectBug: freezeMemberList }, expected)).toContain(expected);
  });

  test("a member that occasionally skips an entry instead of applying it is detected", async () => {
    expect(await findViolation({ injectBug: skipSomeEntries })).toBeDefined();
  });

  test("a watcher that drops an event is detected", async () => {
    const expected = "was given";
    expect(await findViolation({ injectBug: dropWatchEvents }, expected)).toContain(expected);
  });
});
