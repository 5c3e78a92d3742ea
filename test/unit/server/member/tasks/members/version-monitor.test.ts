import { create, toBinary } from "@bufbuild/protobuf";
import { describe, expect, test, vi } from "vitest";
import { COMPATIBILITIES } from "#/server/lib/base/compatibility.ts";
import { MemoryStore } from "#/test/support/storage/memory-store.ts";
import { memberJson } from "#/server/state/cluster/member-json.ts";
import { entriesAfter } from "#/server/consensus/driver/raft-storage.ts";
import { FakeConfirmation, TestLeadership } from "#/test/support/members/test-leadership.ts";
import type { Command } from "#/server/member/tasks/command.ts";
import { PeerVersions } from "#/server/member/tasks/members/peer-versions.ts";
import { VersionMonitor } from "#/server/member/tasks/members/version-monitor.ts";
import type { PeerCalls, PeerVersion } from "#/server/lib/ports/network.ts";
import { InternalRaftRequestSchema } from "#/server/lib/proto/gen/raft_internal_pb.js";
import { ConfChangeType, EntryType } from "#/server/lib/proto/raft-message.ts";
import { MemoryStorage } from "#/server/consensus/raft/memory-storage.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";
import { TestMachine } from "#/test/support/storage/test-machine.ts";

const confState = { voters: [1n], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };
const unreachable = (): Promise<never> => Promise.reject(new Error("cannot be reached"));

function peerVersion(etcdserver: string, kvorum?: string): PeerVersion {
  return { etcdserver, etcdcluster: "not_decided", storage: "", ...(kvorum !== undefined && { kvorum }) };
}

/** Sets up member 1 with two peers that report these versions. Undefined stands for a peer that does not respond. */
function monitorWith(
  versions: readonly (PeerVersion | undefined)[],
  names: readonly string[] = ["m1", "m2", "m3"],
  confirmation?,
) {
  const { machine } = new TestMachine({ compatibility: COMPATIBILITIES["3.6"] });
  names.forEach((name, position) => {
    const id = BigInt(position + 1);
    const peerUrls = [`http://${String(id)}:2380`];
    const member = { id, name, peerUrls, clientUrls: [], isLearner: name === "learner", replaces: undefined };
    const context = new TextEncoder().encode(memberJson(member));
    const change = {
      id: 0n,
      type: member.isLearner ? ConfChangeType.AddLearnerNode : ConfChangeType.AddNode,
      nodeId: id,
      context,
    };
    machine.applyConfChange({ index: position + 1, term: 1 }, change);
  });
  const responses = [...versions];
  const version = ([url = ""]: readonly string[]) => {
    const found = responses[Number(/\d+/.exec(url)?.[0]) - 2];
    return found ? Promise.resolve(found) : unreachable();
  };
  const calls = { version } as unknown as PeerCalls;
  const proposed: (string | undefined)[] = [];
  const downgradeUpdates: (boolean | undefined)[] = [];
  const leadership = new TestLeadership(confirmation);
  const propose = async (command: Command) => {
    if (command.downgradeInfoSet) downgradeUpdates.push(command.downgradeInfoSet.enabled);
    else proposed.push(command.clusterVersionSet?.ver);
  };
  const replica = { machine, store: new MemoryStore(), storeFolder: "", confState };
  const clock = new ManualClock();
  const log = new MemoryStorage();
  const read = async (after: number, maxBytes: number) => entriesAfter(log, after, maxBytes);
  const logger = { info: vi.fn(), warn: vi.fn(), error: vi.fn() };
  const options = { selfId: 1n, replica, leadership, log: { read }, calls, clock, logger, propose };
  const peerVersions = new PeerVersions(options);
  const monitor = new VersionMonitor({ ...options, peerVersions });
  return {
    monitor,
    peerVersions,
    machine,
    leadership,
    log,
    clock,
    proposed,
    downgradeUpdates,
    responses,
    calls,
    logger,
  };
}

const nextIteration = (): Promise<unknown> => new Promise(setImmediate);

describe("the cluster version", () => {
  test.each([
    ["this member's version if no peer is older", [peerVersion("3.6.16"), peerVersion("3.6.1")], "3.6.0"],
    ["the version of the oldest member", [peerVersion("3.5.9"), peerVersion("3.6.1")], "3.5.0"],
    ["the minimum version while a peer does not respond", [peerVersion("3.6.1"), undefined], "3.0.0"],
  ])("the cluster version is %s", async (_, versions, expected) => {
    const { leadership, proposed } = monitorWith(versions);
    leadership.update(1n, true, 0);
    await nextIteration();
    expect(proposed).toEqual([expected]);
  });

  test("a new leader sets the cluster version as soon as it is confirmed, even while it is polling its peers", async () => {
    const confirmation = Object.assign(new FakeConfirmation(), { isOverdue: true });
    const { leadership, proposed } = monitorWith([peerVersion("3.6.1"), peerVersion("3.6.1")], undefined, confirmation);
    leadership.update(1n, true, 0);
    confirmation.recover(0);
    expect(proposed).toEqual([]);
    await nextIteration();
    expect(proposed).toEqual(["3.6.0"]);
  });

  test("only the leader sets the cluster version", async () => {
    const { leadership, clock, proposed } = monitorWith([peerVersion("3.6.1"), peerVersion("3.6.1")]);
    leadership.update(2n, false, 0);
    clock.advance(10_000);
    await nextIteration();
    expect(proposed).toEqual([]);
  });
});

describe("a downgrade to 3.6", () => {
  test.each<[string, readonly [string, string], readonly string[], readonly boolean[]]>([
    ["a downgrade first sets the cluster version to 3.6", ["3.7.0", "3.7.4"], ["3.6.0"], []],
    ["a downgrade then waits until every member runs 3.6", ["3.6.0", "3.7.4"], [], []],
    ["a downgrade finishes when all members run 3.6", ["3.6.0", "3.6.9"], [], [false]],
  ])("%s", async (_, [clusterVersion, serverVersion], expected, expectedDowngradeUpdates) => {
    const { machine, leadership, proposed, downgradeUpdates } = monitorWith([
      peerVersion(serverVersion),
      peerVersion(serverVersion),
    ]);
    machine.membership.setClusterVersion(clusterVersion);
    machine.membership.setDowngrade({ isEnabled: true, targetVersion: "3.6.0" });
    leadership.update(1n, true, 0);
    await nextIteration();
    expect([proposed, downgradeUpdates]).toEqual([expected, expectedDowngradeUpdates]);
  });

  test("a downgrade makes no progress while a peer does not respond", async () => {
    const { machine, leadership, proposed, downgradeUpdates } = monitorWith([peerVersion("3.6.1"), undefined]);
    machine.membership.setClusterVersion("3.6.0");
    machine.membership.setDowngrade({ isEnabled: true, targetVersion: "3.5.0" });
    leadership.update(1n, true, 0);
    await nextIteration();
    expect([proposed, downgradeUpdates]).toEqual([[], []]);
  });
});

describe("the storage version", () => {
  test("the storage version catches up with the cluster version after four seconds, even on a follower", async () => {
    const { machine, leadership, clock } = monitorWith([peerVersion("3.6.1"), peerVersion("3.6.1")]);
    leadership.update(2n, false, 0);
    machine.membership.setClusterVersion("3.6.0");
    clock.advance(3999);
    expect(machine.storageVersion.storedVersion).toBeUndefined();
    clock.advance(1);
    expect(machine.storageVersion.storedVersion).toBe("3.6.0");
  });

  test("the storage version is lowered when the cluster version drops to 3.5", async () => {
    const { monitor, machine } = monitorWith([peerVersion("3.5.9"), peerVersion("3.5.9")]);
    machine.storageVersion.load("3.6.0");
    machine.membership.setClusterVersion("3.5.0");
    await monitor.updateStorage();
    expect([machine.storageVersion.storedVersion, machine.storageVersion.detected]).toEqual([undefined, "3.5.0"]);
  });

  test("a log entry that 3.5 does not support keeps the storage version at 3.6 until a snapshot covers the entry", async () => {
    const { monitor, machine, log } = monitorWith([peerVersion("3.5.9"), peerVersion("3.5.9")]);
    const request = create(InternalRaftRequestSchema, { downgradeVersionTest: { ver: "3.6.0" } });
    const data = toBinary(InternalRaftRequestSchema, request);
    log.append([
      { type: EntryType.Normal, term: 1, index: 1, data: undefined },
      { type: EntryType.Normal, term: 1, index: 2, data },
      { type: EntryType.Normal, term: 1, index: 3, data: undefined },
    ]);
    log.createSnapshot(1, confState, undefined);
    machine.storageVersion.load("3.6.0");
    machine.membership.setClusterVersion("3.5.0");
    await monitor.updateStorage();
    expect(machine.storageVersion.storedVersion).toBe("3.6.0");
    log.createSnapshot(2, confState, undefined);
    await monitor.updateStorage();
    expect(machine.storageVersion.storedVersion).toBeUndefined();
  });
});

describe("joint consensus", () => {
  test.each([
    ["is used if every member runs Kvorum", [peerVersion("3.6.1", "0.1.0"), peerVersion("3.6.1", "0.1.0")], true],
    ["is not used if a member runs etcd", [peerVersion("3.6.1", "0.1.0"), peerVersion("3.6.1")], false],
    ["is not used if a member has never responded", [peerVersion("3.6.1", "0.1.0"), undefined], false],
  ])("joint consensus %s", async (_, versions, expected) => {
    expect(await monitorWith(versions).peerVersions.allAreKvorum()).toBe(expected);
  });

  test("joint consensus is used if a member that is known to run Kvorum has since gone down", async () => {
    const { peerVersions, responses } = monitorWith([peerVersion("3.6.1", "0.1.0"), peerVersion("3.6.1", "0.1.0")]);
    await peerVersions.allAreKvorum();
    responses[1] = undefined;
    expect(await peerVersions.allAreKvorum()).toBe(true);
    expect(await peerVersions.allAreKvorum(true), "but not for a new voter").toBe(false);
  });

  test.each([
    ["is allowed if Kvorum members are a majority", [peerVersion("3.6.1", "0.1.0"), undefined], true],
    ["is refused if they may be a minority", [undefined, undefined], false],
    ["is refused if a member runs etcd", [peerVersion("3.6.1", "0.1.0"), peerVersion("3.6.1")], false],
  ])("a swap %s", async (_, versions, expected) => {
    expect(await monitorWith(versions).peerVersions.canSwap(4n, 3n)).toBe(expected);
  });

  test("joint consensus is used even if a member has not started yet", async () => {
    const { peerVersions } = monitorWith([peerVersion("3.6.1", "0.1.0"), undefined], ["m1", "m2", ""]);
    expect(await peerVersions.allAreKvorum()).toBe(true);
  });
});

const [KVORUM, ETCD] = [peerVersion("3.6.1", "0.1.0"), peerVersion("3.6.1")];

test.each([
  ["all run Kvorum", [KVORUM, KVORUM], "m3", true],
  ["the others are silent", [undefined, undefined], "m3", true],
  ["another voter runs etcd", [KVORUM, ETCD], "m3", false],
  ["only the replaced voter runs etcd", [ETCD, KVORUM], "m3", true],
  ["that etcd is needed, because a voter is silent", [ETCD, undefined], "m3", false],
  ["that etcd is needed, because the third member is a learner", [ETCD, KVORUM], "learner", false],
])("a successor may share a voter's URL only if no etcd must apply that: %s", async (_, versions, third, expected) => {
  const { peerVersions } = monitorWith(versions, ["m1", "m2", third]);
  await peerVersions.allAreKvorum();
  expect(await peerVersions.canShareUrl(2n)).toBe(expected);
});

test.each([
  ["both voter sets have a majority", [KVORUM, undefined, KVORUM], 2n, true],
  ["only the old set has one", [KVORUM, undefined, undefined], 2n, false],
  ["only the new set has one", [undefined, undefined, KVORUM], 2n, false],
])("a swap beside a silent member needs known Kvorum members: %s", async (_, versions, replaced, expected) => {
  const { peerVersions } = monitorWith(versions, ["m1", "m2", "m3", "learner"]);
  expect(await peerVersions.canSwap(4n, replaced)).toBe(expected);
});

test("a follower polls its peers at a leader change and every four seconds, one poll at a time, until it stops", async () => {
  const { monitor, leadership, clock, calls } = monitorWith([KVORUM], ["m1", "m2"]);
  const version = vi.spyOn(calls, "version");
  const pollsAfter = async (action) => {
    action();
    await nextIteration();
    return version.mock.calls.length;
  };
  expect(await pollsAfter(() => leadership.update(2n, false, 0))).toBe(1);
  expect(await pollsAfter(() => clock.advance(12_000))).toBe(2);
  expect(await pollsAfter(() => [monitor.stop(), clock.advance(12_000)])).toBe(2);
});

test("a change of the storage version is logged once", async () => {
  const { monitor, machine, logger } = monitorWith([]);
  machine.storageVersion.load("3.6.0");
  machine.membership.setClusterVersion("3.5.0");
  for (const count of [2, 2]) {
    await monitor.updateStorage();
    expect(logger.info).toHaveBeenCalledTimes(count);
  }
  expect(logger.info).toHaveBeenLastCalledWith("updated storage version", { "new-storage-version": "3.5.0" });
});
