import { describe, expect, test, vi } from "vitest";
import { DomainError } from "#/server/lib/base/domain-error.ts";
import {
  CorruptionCheck,
  CorruptionError,
  type CorruptionCheckOptions,
} from "#/server/member/tasks/integrity/corruption-check.ts";
import type { Hashing } from "#/server/member/tasks/integrity/hashing.ts";
import { TestLeadership } from "#/test/support/members/test-leadership.ts";
import type { Command } from "#/server/member/tasks/command.ts";
import type { Logger } from "#/server/lib/ports/logger.ts";
import { PeerCallError } from "#/server/lib/ports/peer-call-error.ts";
import type { PeerCalls, PeerHashKv } from "#/server/lib/ports/network.ts";
import { AlarmRequest_AlarmAction as AlarmAction, AlarmType } from "#/server/lib/proto/gen/rpc_pb.js";
import { ManualClock } from "#/test/support/time/manual-clock.ts";

const SELF = 1n;
const INTERVAL_MS = 60_000;
const logger: Logger = { debug: () => {}, info: () => {}, warn: () => {}, error: () => {} };

/** A fake peer. Returns its response, or an error, for the requested revision. */
type Peer = (revision: number) => PeerHashKv | Error;

function hash(revision: number, value: number, compactRevision = revision): PeerHashKv {
  return { revision: revision + 10, hash: value, compactRevision, hashRevision: revision };
}

interface SetupOptions {
  readonly isLeader?: boolean;
  /** This member's state after it has caught up with the log. */
  readonly later?: readonly [revision: number, hash: number, compactRevision?: number] | undefined;
  readonly periods?: Pick<CorruptionCheckOptions, "compactHashCheckMs" | "corruptCheckMs">;
}

/**
 * Sets up the check. `localHashes` are the hashes of this member's finished compactions, newest first. The first of
 * `peers` is member 2.
 */
function setUp(
  localHashes: readonly (readonly [revision: number, hash: number])[],
  peers: readonly Peer[],
  {
    isLeader = true,
    later = localHashes[0],
    periods = { compactHashCheckMs: INTERVAL_MS, corruptCheckMs: undefined },
  }: SetupOptions = {},
) {
  const clock = new ManualClock();
  const leadership = new TestLeadership();
  leadership.update(isLeader ? SELF : 2n, isLeader, 0);
  const proposed: Command[] = [];
  const requests: [bigint, number][] = [];
  const hashes = localHashes.map(([revision, value]) => ({ revision, hash: value, compactRevision: revision }));
  let currentHash = hashes[0];
  const members = [SELF, ...peers.map((_, position) => BigInt(position + 2))].map((id) => ({
    id,
    peerUrls: [String(id)],
  }));
  const check = new CorruptionCheck({
    selfId: SELF,
    clock,
    leadership,
    logger,
    replica: { machine: { membership: { members }, mvcc: { cachedHashes: () => hashes } } } as never,
    hashing: { hashKv: async () => currentHash } as unknown as Hashing,
    catchUp: async () => {
      const [revision = 0, value = 0, compactRevision = revision] = later ?? [];
      currentHash = { revision, hash: value, compactRevision };
    },
    calls: {
      hashKv: async ([url = ""]: readonly string[], revision: number) => {
        requests.push([BigInt(url), revision]);
        const response = peers[Number(url) - 2]?.(revision);
        if (response === undefined || response instanceof Error) throw response ?? new Error("no such peer");
        return response;
      },
    } as unknown as PeerCalls,
    propose: async (command) => {
      proposed.push(command);
    },
    ...periods,
  });
  const runInterval = async (): Promise<void> => {
    clock.advance(INTERVAL_MS);
    await new Promise((resolve) => setImmediate(resolve));
  };
  return { check, clock, leadership, proposed, requests, runInterval };
}

const unreachablePeer: Peer = () => new PeerCallError("connection refused");
const behindRevision30: Peer = (revision) => (revision === 30 ? new DomainError("future-revision") : hash(revision, 6));
const compactedFurther: Peer = () => new DomainError("compacted");

const matchingPeer: Peer = (revision) => ({ ...hash(revision, 5), revision });
const differentHash: Peer = (revision) => ({ ...hash(revision, 6), revision });
const aheadOfLeader: Peer = (revision) => ({ ...hash(revision, 5), revision: revision + 1 });
const otherRange: Peer = (revision) => ({ ...hash(revision, 6, revision - 1), revision });
const compactedAheadOfLeader: Peer = (revision) => ({ ...hash(revision, 5, revision + 1), revision });

const corruptAlarm = (memberID: bigint): Command => ({
  alarm: { action: AlarmAction.ACTIVATE, memberID, alarm: AlarmType.CORRUPT },
});

describe("the initial check", () => {
  test.each<[string, readonly Peer[]]>([
    ["the peers have the same hash", [(rev) => hash(rev, 5), (rev) => hash(rev, 5)]],
    ["the peers return no hash", [unreachablePeer, compactedFurther]],
    ["a peer has hashed a different range", [(rev) => hash(rev, 6, 3)]],
    ["a peer has hashed up to a different revision", [(rev) => ({ ...hash(rev, 6), hashRevision: rev - 1 })]],
    ["there are no peers", []],
  ])("passes if %s", async (_, peers) => {
    const { check, requests, proposed } = setUp([[20, 5]], peers);
    await expect(check.runInitialCheck()).resolves.toBeUndefined();
    expect([requests.length, proposed]).toEqual([peers.length, []]);
  });

  test("logs a peer that is behind with etcd's line, and passes", async () => {
    using warn = vi.spyOn(logger, "warn");
    await setUp([[30, 5]], [behindRevision30, unreachablePeer]).check.runInitialCheck();
    expect(warn.mock.calls).toMatchObject([
      ["cannot fetch hash from slow remote peer", { "remote-peer-id": "2", "local-member-revision": 30 }],
      ["failed to get a peer's hash for the corruption check", { "remote-peer-id": "3" }],
    ]);
  });

  test("fails if a peer has a different hash, and names that peer", async () => {
    const initialCheck = setUp([[20, 5]], [(rev) => hash(rev, 5), (rev) => hash(rev, 6)]).check.runInitialCheck();
    await expect(initialCheck).rejects.toThrow(CorruptionError);
    await expect(initialCheck).rejects.toThrow("differs from that of 3");
  });
});

describe("the check of finished compactions", () => {
  test("raises the alarm against the member whose hash differs", async () => {
    const { proposed, runInterval } = setUp([[20, 5]], [(rev) => hash(rev, 5), (rev) => hash(rev, 6)]);
    await runInterval();
    expect(proposed).toEqual([corruptAlarm(3n)]);
  });

  test.each<[string, readonly number[], readonly bigint[]]>([
    ["the leader if all others agree on a different hash", [6, 6], [SELF]],
    ["the whole cluster if all hashes differ", [6, 7], [0n]],
    ["both members of a minority", [5, 5, 6, 7], [4n, 5n]],
  ])("raises the alarm against %s", async (_, values, expected) => {
    const { proposed, runInterval } = setUp(
      [[20, 5]],
      values.map((value) => (rev) => hash(rev, value)),
    );
    await runInterval();
    expect(proposed).toEqual(expected.map(corruptAlarm));
  });

  test("runs only on the leader", async () => {
    const { requests, runInterval } = setUp([[20, 5]], [(rev) => hash(rev, 6)], { isLeader: false });
    await runInterval();
    expect(requests).toEqual([]);
  });

  test("does not recheck a compaction on which all members agreed", async () => {
    const { requests, proposed, runInterval } = setUp([[20, 5]], [(rev) => hash(rev, 5), (rev) => hash(rev, 5)]);
    await runInterval();
    await runInterval();
    expect(requests).toEqual([
      [2n, 20],
      [3n, 20],
    ]);
    expect(proposed).toEqual([]);
  });

  test("checks an older compaction if a peer has not finished the newest", async () => {
    const { requests, proposed, runInterval } = setUp(
      [
        [30, 9],
        [20, 5],
      ],
      [behindRevision30],
    );
    await runInterval();
    expect(requests.map(([, revision]) => revision)).toEqual([30, 20]);
    expect(proposed).toEqual([corruptAlarm(0n)]);
  });

  test("does not run after it is stopped", async () => {
    const { check, requests, runInterval } = setUp([[20, 5]], [(rev) => hash(rev, 5)]);
    check.stop();
    await runInterval();
    expect(requests).toEqual([]);
  });
});

describe("the periodic check of all data", () => {
  const periods = { compactHashCheckMs: undefined, corruptCheckMs: INTERVAL_MS };

  test.each<[string, Peer]>([
    ["that agrees", matchingPeer],
    ["that is down", unreachablePeer],
    ["that reports a later compaction", compactedFurther],
    ["that has hashed a different range", otherRange],
  ])("raises no alarm against a peer %s", async (_, peer) => {
    const { proposed, requests, runInterval } = setUp([[20, 5]], [peer], { periods });
    await runInterval();
    expect(requests).toEqual([[2n, 20]]);
    expect(proposed).toEqual([]);
  });

  test.each<[string, Peer]>([
    ["has a different hash", differentHash],
    ["is ahead of a leader that has applied the whole log", aheadOfLeader],
    ["has compacted further than the leader", compactedAheadOfLeader],
  ])("raises one alarm against a peer that %s", async (_, peer) => {
    const { proposed, runInterval } = setUp([[20, 5]], [matchingPeer, peer, peer], { periods });
    await runInterval();
    expect(proposed).toEqual([corruptAlarm(3n)]);
  });

  test("raises no alarm against a peer that was ahead only before the leader caught up", async () => {
    const { proposed, runInterval } = setUp([[20, 5]], [aheadOfLeader], { periods, later: [21, 7, 20] });
    await runInterval();
    expect(proposed).toEqual([]);
  });

  test("raises the alarm against the leader if its own hash changes at the same revision", async () => {
    const { proposed, runInterval } = setUp([[20, 5]], [matchingPeer], { periods, later: [20, 6] });
    await runInterval();
    expect(proposed).toEqual([corruptAlarm(SELF)]);
  });

  test("does not run on a follower", async () => {
    const { requests, runInterval } = setUp([[20, 5]], [unreachablePeer], { periods, isLeader: false });
    await runInterval();
    expect(requests).toEqual([]);
  });
});

test("a member that loses leadership while it collects the hashes raises no alarm", async () => {
  const deposingPeer = (revision) => {
    leadership.update(2n, false, 0);
    return hash(revision, 6);
  };
  const { leadership, proposed, requests, runInterval } = setUp([[20, 5]], [(rev) => hash(rev, 5), deposingPeer]);
  await runInterval();
  expect([requests.length, proposed]).toEqual([2, []]);
});
