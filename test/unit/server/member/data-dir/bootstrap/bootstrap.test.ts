import { describe, expect, test } from "vitest";
import {
  bootstrapExisting,
  WrongMemberError,
  type InitialCluster,
} from "#/server/member/data-dir/bootstrap/bootstrap.ts";
import { sameUrlsByAddress, type SameUrls } from "#/server/member/data-dir/bootstrap/same-urls.ts";
import type { Logger } from "#/server/lib/ports/logger.ts";
import type { PeerCalls, RemoteMember } from "#/server/lib/ports/network.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";

const logger: Logger = { debug: () => {}, info: () => {}, warn: () => {}, error: () => {} };
const unexpectedCall = (): Promise<never> => Promise.reject(new Error("unexpected call"));

const OWN_URLS = ["http://x-1:2380"];
const member = (id: bigint, peerUrls: readonly string[], change: Partial<RemoteMember> = {}): RemoteMember => ({
  id,
  peerUrls,
  name: "",
  clientUrls: [],
  isLearner: false,
  ...change,
});
const RUNNING = member(1n, ["http://x-0:2380"], { name: "x-0", clientUrls: ["http://x-0:2379"] });
const OLD_VOTER = member(2n, OWN_URLS, { name: "x-1", clientUrls: ["http://x-1:2379"] });
const LEARNER = member(3n, OWN_URLS, { isLearner: true });
const UNRELATED = member(4n, ["http://x-2:2380"]);

/** A clock that advances by itself as soon as a timer is set, so that tests do not wait. */
class AutoAdvancingClock extends ManualClock {
  override after(delayMs: number, run: () => void) {
    const timer = super.after(delayMs, run);
    setImmediate(() => {
      this.advance(delayMs);
    });
    return timer;
  }
}

/**
 * Joins a cluster that lists `members`. The joining member uses the IDs in `joinsAs` if they are given. Otherwise it
 * uses the ID of the listed member that has its peer URLs.
 */
function join(
  members: readonly RemoteMember[],
  expectedIdentity?: InitialCluster["expectedIdentity"],
  sameUrls?: SameUrls,
  membersServingReads: readonly RemoteMember[] = [],
  initialMembers: InitialCluster["members"] = [
    { name: "x-0", peerUrls: RUNNING.peerUrls },
    { name: "x-1", peerUrls: OWN_URLS },
  ],
) {
  const calls: PeerCalls = {
    version: async () => ({ etcdserver: "3.6.16", etcdcluster: "3.6.0", storage: "3.6.0" }),
    members: async () => ({ clusterId: 9n, members }),
    downgradeEnabled: (urls) =>
      membersServingReads.some(({ peerUrls }) => peerUrls === urls) ? Promise.resolve(false) : unexpectedCall(),
    renewLease: unexpectedCall,
    renewLeases: unexpectedCall,
    leaseTimeToLive: unexpectedCall,
    promote: unexpectedCall,
    hashKv: unexpectedCall,
    entryOutcome: unexpectedCall,
    record: unexpectedCall,
  };
  const cluster = {
    selfName: "x-1",
    token: "t",
    members: initialMembers,
    expectedIdentity,
  };
  return bootstrapExisting(cluster, { calls, logger, sameUrls, clock: new AutoAdvancingClock() });
}

describe("joining a running cluster with an assigned member ID", () => {
  test("joining succeeds as the learner with this member's URL, even if a voter shares the URL or other members exist", async () => {
    for (const members of [
      [RUNNING, LEARNER],
      [RUNNING, OLD_VOTER, LEARNER],
      [RUNNING, OLD_VOTER, LEARNER, UNRELATED],
    ]) {
      const { selfId, clusterId, entries } = await join(members, { selfId: 3n, clusterId: 9n });
      expect([selfId, clusterId, entries]).toEqual([3n, 9n, []]);
    }
  });

  test.each<[string, readonly RemoteMember[], { selfId: bigint; clusterId: bigint }, string, boolean]>([
    [
      "a different cluster responds",
      [RUNNING, LEARNER],
      { selfId: 3n, clusterId: 8n },
      "has ID 9, but 8 was expected",
      true,
    ],
    ["the member has not been added", [RUNNING], { selfId: 3n, clusterId: 9n }, "add it as a learner", false],
    [
      "the assigned ID is that of the old member",
      [RUNNING, OLD_VOTER, LEARNER],
      { selfId: 2n, clusterId: 9n },
      "has ID 3, not 2",
      false,
    ],
    [
      "the peer does not list the learner yet",
      [RUNNING, OLD_VOTER],
      { selfId: 3n, clusterId: 9n },
      "has ID 2, not 3",
      false,
    ],
    ["the member is a voter", [RUNNING, OLD_VOTER], { selfId: 2n, clusterId: 9n }, "member 2 has run before", true],
    [
      "the learner has run before",
      [RUNNING, { ...LEARNER, clientUrls: ["http://x-1:2379"] }],
      { selfId: 3n, clusterId: 9n },
      "member 3 has run before",
      true,
    ],
  ])("joining fails if %s", async (_what, members, joinsAs, message, isFinal) => {
    const error: unknown = await join(members, joinsAs).catch((reason: unknown) => reason);
    expect(String(error)).toContain(message);
    expect(error instanceof WrongMemberError).toBe(isFinal);
  });

  test("requires the flags to list all members if no ID is assigned", async () => {
    expect((await join([RUNNING, OLD_VOTER, LEARNER])).selfId).toBe(3n);
    await expect(join([RUNNING, LEARNER, UNRELATED])).rejects.toThrow("member count is unequal");
    await expect(join([RUNNING, UNRELATED])).rejects.toThrow("has no member with the peer URLs http://x-1:2380");
  });

  test("accepts a different host name in the flags if it resolves to the same address", async () => {
    const resolvedHosts: string[] = [];
    const resolveHost = async (host: string): Promise<string> => {
      resolvedHosts.push(host);
      return host.replace("x-", "10.0.0.");
    };
    const sameUrls = sameUrlsByAddress({ resolveHost, clock: new ManualClock(), logger });
    const byAddress = member(5n, ["http://10.0.0.1:2380"], { isLearner: true });
    expect((await join([RUNNING, byAddress], undefined, sameUrls)).selfId).toBe(5n);
    expect(resolvedHosts.toSorted()).toEqual(["10.0.0.1", "x-1"]);
    await expect(join([RUNNING, UNRELATED], undefined, sameUrls)).rejects.toThrow("has no member with the peer URLs");
    resolvedHosts.length = 0;
    expect((await join([RUNNING, OLD_VOTER], undefined, sameUrls)).selfId).toBe(2n);
    expect(resolvedHosts).toEqual([]);
  });
});

describe("rejoining with an empty disk", () => {
  const others = [RUNNING, UNRELATED, member(5n, ["http://x-3:2380"]), member(6n, ["http://x-4:2380"])];
  const joinWith = (size: number, membersServingReads: readonly RemoteMember[], self = OLD_VOTER) => {
    const members = [...others.slice(0, size - 1), self];
    const initialMembers = members.map(({ peerUrls }, i) => ({
      name: peerUrls === OWN_URLS ? "x-1" : `other-${String(i)}`,
      peerUrls,
    }));
    return join(members, undefined, undefined, membersServingReads, initialMembers);
  };

  test.each<[string, number, number]>([
    ["the only other member has all the data", 2, 0],
    ["both other members of three can serve reads", 3, 2],
    ["three other members of five can serve reads", 5, 3],
  ])("a voter that has run before may rejoin if %s", async (_, size, servingCount) => {
    expect((await joinWith(size, others.slice(0, servingCount))).selfId).toBe(2n);
  });

  test.each([
    [3, 1, "only 1 of the other members can serve reads and 2 are needed"],
    [3, 0, "only 0 of"],
    [4, 2, "and 3 are needed"],
    [5, 2, "only 2 of"],
  ])(
    "a voter may not rejoin a cluster of %d if only %d other members can serve reads",
    async (size, servingCount, message) => {
      await expect(joinWith(size, others.slice(0, servingCount))).rejects.toThrow(message);
    },
  );

  test("waits while the other members elect a leader", async () => {
    const membersServingReads: RemoteMember[] = [];
    const electAfter = (iterations: number): void => {
      if (iterations === 0) membersServingReads.push(...others.slice(0, 2));
      else setImmediate(electAfter, iterations - 1);
    };
    electAfter(5);
    expect((await joinWith(3, membersServingReads)).selfId).toBe(2n);
  });

  test("a learner, or a member that has never run, may rejoin even if no peer can serve reads", async () => {
    for (const self of [
      { ...OLD_VOTER, clientUrls: [] },
      { ...OLD_VOTER, isLearner: true },
    ]) {
      expect((await joinWith(3, [], self)).selfId).toBe(2n);
    }
  });
});

describe("joining by the flags", () => {
  const MEMBERS = [RUNNING, LEARNER, UNRELATED];
  const flags = MEMBERS.map(({ peerUrls }, index) => ({ name: `x-${index}`, peerUrls }));
  const RESPONDING = ["3.6.0", undefined, undefined];

  /** Joins as x-1. Only the members with a cluster version respond. */
  function joinBeside(versions, members = flags) {
    const respond = async ([url], answer) => {
      const etcdcluster = versions[MEMBERS.findIndex(({ peerUrls }) => peerUrls[0] === url)];
      return etcdcluster === undefined ? unexpectedCall() : { etcdcluster, ...answer };
    };
    const calls = { version: (urls) => respond(urls, {}), members: (urls) => respond(urls, { members: MEMBERS }) };
    return bootstrapExisting({ selfName: "x-1", members }, { calls, logger, compatibility: { version: "3.6.16" } });
  }

  test.each([
    [RESPONDING],
    [[undefined, undefined, "3.5.0"]],
    [["not_decided", undefined, undefined]],
    [["3.6.0", "3.7.0", "3.6.0"]],
  ])("succeeds if another member responds, and none of them is newer: %j", async (versions) => {
    expect((await joinBeside(versions)).selfId).toBe(3n);
  });

  test.each([
    ["is 3.7.0, but this member's is 3.6.16", [undefined, undefined, "3.7.0"], flags],
    ["is 3.7.0, but this member's is 3.6.16", ["not_decided", undefined, "3.7.0"], flags],
    ["is 2.3.0, but", ["2.3.0"], flags],
    ["none of http://x-0:2380,http://x-2:2380 responded", [undefined, "3.6.0"], flags],
    ["lists only this member", RESPONDING, [flags[1]]],
    ["y (http://y:2380) is not in", RESPONDING, flags.with(2, { name: "y", peerUrls: ["http://y:2380"] })],
  ])("fails with %j (%#)", async (message, versions, members) => {
    await expect(joinBeside(versions, members)).rejects.toThrow(message);
  });

  test("fails if no member tells its version", async () => {
    const calls = { version: unexpectedCall, members: async () => ({ members: MEMBERS }) };
    const joining = bootstrapExisting({ selfName: "x-1", members: flags }, { calls, logger });
    await expect(joining).rejects.toThrow("no member responded to /version");
  });
});
