import { describe, expect, test } from "vitest";
import { seededRandom } from "#/server/lib/base/prng.ts";
import { ConfChangeTransition, ConfChangeType, EntryType, MessageType } from "#/server/lib/proto/raft-message.ts";
import { LOCAL_APPEND_TARGET } from "#/server/consensus/raft/local-target.ts";
import { makeMessage } from "#/server/consensus/raft/make-message.ts";
import { MemoryStorage } from "#/server/consensus/raft/memory-storage.ts";
import { RawNode } from "#/server/consensus/raft/raw-node.ts";
import { sortedIds } from "#/server/consensus/raft/sorted-ids.ts";
import { bytes, RawNodeGroup } from "./raw-node-group.ts";

const threeVoters = { voters: [1n, 2n, 3n] };

describe("a proposal that is bound to its term", () => {
  test("is ignored by the leader of a later term, and is never passed on to it", () => {
    const group = new RawNodeGroup(threeVoters);
    group.elect(1n);
    group.isDropped = ({ type }) => type === MessageType.Prop;
    group.node(3n).propose([bytes("bound")], { isBoundToTerm: true });
    group.node(3n).propose([bytes("unbound")]);
    group.node(1n).transferLeader(2n);
    group.settle();
    group.isDropped = () => false;
    for (const proposal of group.sent.filter(({ type }) => type === MessageType.Prop)) group.node(1n).step(proposal);
    group.settle();
    expect(group.applied.get(3n)).toEqual(["unbound"]);
  });
});

/** Elects member 1, cuts it off, and makes the given members forget it. */
const groupWithout1 = (forgetting: readonly bigint[]): RawNodeGroup => {
  const group = new RawNodeGroup(threeVoters);
  group.elect(1n);
  group.cutOff.add(1n);
  for (const id of forgetting) group.node(id).forgetGoneLeader();
  return group;
};

describe("when the leader's process seems to be gone", () => {
  test("a majority that has seen it elects a leader at once", () => {
    expect(groupWithout1([2n, 3n]).elect(2n).basicStatus().role).toBe("leader");
  });

  test("one follower alone changes neither the leader nor the term", () => {
    const group = groupWithout1([2n]);
    group.cutOff.clear();
    const before = group.node(1n).basicStatus();
    group.elect(2n);
    group.tick(1n, 1);
    group.settle();
    expect(group.node(2n).basicStatus()).toMatchObject({ leader: 1n, term: before.term });
  });

  test("a member that has not seen it gets a vote only after the leader's lease", () => {
    const group = groupWithout1([3n]);
    expect(group.elect(2n).basicStatus().role).toBe("pre-candidate");
    group.cutOff.add(3n);
    group.tick(3n, 10);
    group.settle();
    group.cutOff.delete(3n);
    expect(group.elect(2n).basicStatus().role).toBe("leader");
  });

  test("the restarted leader gets votes at once", () => {
    const group = groupWithout1([2n, 3n]);
    group.cutOff.clear();
    group.restart(1n);
    expect(group.elect(1n).basicStatus().role).toBe("leader");
  });
});

describe("after a process pause", () => {
  test("a resumed follower waits for its leader before it campaigns", () => {
    const group = new RawNodeGroup(threeVoters);
    group.elect(1n);
    const follower = group.node(2n);
    // Stop one tick short of the minimum election timeout.
    for (let tick = 1; tick < 10; tick++) follower.tick();
    follower.resumeAfterPause();
    group.tick(2n, 2);
    expect(follower.basicStatus()).toMatchObject({ role: "follower", leader: 1n });
    group.tick(2n, 20);
    expect(follower.basicStatus().role).not.toBe("follower");
  });

  test("a resumed leader waits for its followers before it steps down", () => {
    const group = new RawNodeGroup(threeVoters, { checkQuorum: true });
    const leader = group.elect(1n);
    // The responses from the election satisfy the first quorum check. The second check would fail.
    group.tick(1n, 19);
    leader.resumeAfterPause();
    group.tick(1n, 2);
    group.settle();
    group.tick(1n, 1);
    expect(leader.basicStatus().role).toBe("leader");
  });
});

test.each([
  ["voter", 2n],
  ["learner", 4n],
])("a %s echoes the counter in an etcd 3.7 heartbeat, and sends no context if the heartbeat has none", (_, id) => {
  const group = new RawNodeGroup({ ...threeVoters, learners: [4n] });
  const { term } = group.elect(1n).basicStatus();
  const counter = Uint8Array.of(1, 0, 0, 0, 0, 0, 0, 0);
  const heartbeat = { type: MessageType.Heartbeat, from: 1n, to: id, term };
  group.node(id).step(makeMessage({ ...heartbeat, context: counter }));
  group.node(id).step(makeMessage(heartbeat));
  expect(
    group
      .node(id)
      .ready()
      .messages.map(({ type, context }) => [type, context]),
  ).toEqual([
    [MessageType.HeartbeatResp, counter],
    [MessageType.HeartbeatResp, undefined],
  ]);
});

test("a follower reports an outdated data directory when the leader's commit index is beyond its log", () => {
  const group = new RawNodeGroup(threeVoters);
  const { term } = group.elect(1n).basicStatus();
  const heartbeat = makeMessage({ type: MessageType.Heartbeat, from: 1n, to: 2n, term, commit: 40 });
  expect(() => {
    group.node(2n).step(heartbeat);
  }).toThrow(/acknowledged entries up to 40: its data directory is an older copy/);
});

test("a follower throws when the leader's log conflicts with one of its committed entries", () => {
  const group = new RawNodeGroup(threeVoters);
  const leader = group.elect(1n);
  leader.propose([bytes("acknowledged")]);
  group.settle();
  const { term, commit } = group.node(2n).basicStatus();
  const entry = { type: EntryType.Normal, term: term + 1, index: commit, data: bytes("another") };
  const append = { type: MessageType.App, from: 3n, to: 2n, term: term + 1 };
  const appendAfterConflict = makeMessage({ ...append, index: commit, logTerm: term + 1 });
  const appendWithConflict = makeMessage({ ...append, index: commit - 1, logTerm: term, entries: [entry] });
  for (const message of [appendAfterConflict, appendWithConflict]) {
    expect(() => group.node(2n).step(message)).toThrow(/the other members have lost acknowledged writes/);
  }
});

describe("proposals", () => {
  test("proposals from one call are sent in one message to each follower and applied in order on all members", () => {
    const group = new RawNodeGroup(threeVoters);
    const leader = group.elect(1n);
    group.sent.length = 0;
    expect(leader.propose(["a", "b", "c"].map(bytes))).toBe("accepted");
    group.settle();
    const appends = group.sent.filter(({ type, entries }) => type === MessageType.App && entries.length > 0);
    expect(appends.map(({ to, entries }) => [to, entries.length])).toEqual([
      [2n, 3],
      [3n, 3],
    ]);
    expect(appends[0]!.entries).toBe(appends[1]!.entries); // the messages share one array, so that it can be encoded once
    for (const id of threeVoters.voters) expect(group.applied.get(id)).toEqual(["a", "b", "c"]);
  });

  test("a follower forwards proposals, unless forwarding is disabled", () => {
    const group = new RawNodeGroup(threeVoters);
    group.elect(1n);
    expect(group.node(2n).propose([bytes("x"), bytes("y")])).toBe("accepted");
    group.settle();
    expect(group.applied.get(3n)).toEqual(["x", "y"]);

    const withoutForwarding = new RawNodeGroup(threeVoters, { disableProposalForwarding: true });
    withoutForwarding.elect(1n);
    expect(withoutForwarding.node(2n).propose([bytes("x")])).toBe("dropped");
  });

  test("proposals are dropped if there is no leader or the limit on uncommitted bytes is exceeded", () => {
    const group = new RawNodeGroup(threeVoters, { maxUncommittedEntriesSize: 10 });
    expect(group.node(1n).propose([bytes("x")])).toBe("dropped");
    const leader = group.elect(1n);
    group.cutOff.add(2n).add(3n);
    expect(leader.propose([bytes("more than the limit")])).toBe("accepted"); // the first one is always accepted
    expect(leader.propose([bytes("x")])).toBe("dropped");
    expect(leader.propose([new Uint8Array()])).toBe("accepted");
  });

  test("proposals are split across messages to respect the message size limit", () => {
    const group = new RawNodeGroup({ voters: [1n, 2n] }, { maxSizePerMessage: 30 });
    const leader = group.elect(1n);
    group.sent.length = 0;
    leader.propose(Array.from({ length: 10 }, (_, i) => bytes(`value ${i}`)));
    group.settle();
    const sizes = group.sent.filter(({ type }) => type === MessageType.App).map(({ entries }) => entries.length);
    expect(Math.max(...sizes)).toBe(2);
    expect(group.applied.get(2n)).toHaveLength(10);
  });
});

describe("linearizable reads", () => {
  test("a quorum confirms reads, both at the leader and through a follower", () => {
    const group = new RawNodeGroup(threeVoters);
    const leader = group.elect(1n);
    leader.propose([bytes("x")]);
    group.settle();
    const { commit } = leader.basicStatus();
    leader.readIndex(bytes("at leader"));
    group.node(2n).readIndex(bytes("at follower"));
    group.settle();
    expect(group.readStates.get(1n)).toEqual([{ index: commit, context: bytes("at leader") }]);
    expect(group.readStates.get(2n)).toEqual([{ index: commit, context: bytes("at follower") }]);
  });

  test("reads are not confirmed without a quorum, and a later heartbeat confirms all pending ones", () => {
    const group = new RawNodeGroup(threeVoters);
    const leader = group.elect(1n);
    group.cutOff.add(2n).add(3n);
    leader.readIndex(bytes("one"));
    leader.readIndex(bytes("two"));
    group.settle();
    expect(group.readStates.get(1n)).toEqual([]);
    group.cutOff.clear();
    group.tick(1n, 1);
    group.settle();
    expect(group.readStates.get(1n)!.map(({ context }) => context)).toEqual([bytes("one"), bytes("two")]);
  });

  test.each([
    ["one of three voters", threeVoters, false],
    ["one of five voters", { voters: [1n, 2n, 3n, 4n, 5n] }, true],
    ["a learner", { voters: [1n, 3n, 4n], learners: [2n] }, true],
    ["a voter in only one half of a joint configuration", { voters: [1n, 2n, 3n], votersOutgoing: [1n, 3n, 4n] }, true],
  ])(
    "a read from %s needs heartbeats unless that member and the leader form a quorum",
    (_, members, needsHeartbeats) => {
      const group = new RawNodeGroup(members);
      group.elect(1n);
      group.sent.length = 0;
      group.node(2n).readIndex(bytes("x"));
      group.settle();
      expect(group.readStates.get(2n)).toHaveLength(1);
      expect(group.sent.some(({ type }) => type === MessageType.Heartbeat)).toBe(needsHeartbeats);
    },
  );

  test("a follower ignores a deposed leader's response to a delayed read request", () => {
    const group = new RawNodeGroup(threeVoters, { checkQuorum: false });
    const deposed = group.elect(1n);
    group.cutOff.add(1n);
    group.elect(3n).propose([bytes("x")]);
    group.node(2n).readIndex(bytes("late"));
    group.isDropped = ({ type }) => type === MessageType.ReadIndex;
    group.settle();
    group.cutOff.clear();
    deposed.step({ ...group.sent.find(({ type }) => type === MessageType.ReadIndex)!, to: 1n });
    group.settle();
    expect(group.sent.at(-1)).toMatchObject({ type: MessageType.ReadIndexResp, from: 1n, to: 2n });
    expect(group.readStates.get(2n)).toEqual([]);
  });

  test("both reads get a response when a member sends the same ID twice, as older etcd versions do", () => {
    const group = new RawNodeGroup({ ...threeVoters, learners: [4n] });
    group.elect(1n);
    group.sent.length = 0;
    group.node(4n).readIndex(bytes("same"));
    group.node(4n).readIndex(bytes("same"));
    group.settle();
    expect(group.readStates.get(4n)).toHaveLength(2);
    const heartbeats = group.sent.filter(({ type, to }) => type === MessageType.Heartbeat && to === 2n);
    expect(heartbeats.map(({ context }) => Buffer.from(context!).toString("hex"))).toEqual([
      "0100000000000000",
      "0200000000000000",
    ]);
  });

  test("a delayed heartbeat response does not confirm a read when a request ID is reused", () => {
    const group = new RawNodeGroup({ ...threeVoters, learners: [4n] }, { checkQuorum: false });
    const deposed = group.elect(1n);
    group.node(4n).readIndex(bytes("again"));
    group.settle();
    const request = group.sent.find(({ type }) => type === MessageType.ReadIndex)!;
    const response = group.sent.findLast(({ type, from }) => type === MessageType.HeartbeatResp && from === 3n)!;
    group.cutOff.add(1n);
    group.elect(3n).propose([bytes("x")]);
    group.settle();
    deposed.readIndex(bytes("stale"));
    deposed.step(request);
    deposed.step(response);
    group.settle();
    expect(group.readStates.get(1n)).toEqual([]);
  });

  test.each([["0200000000000000"], ["0100000000000001"], ["01"], ["010000000000000000"]])(
    "a heartbeat response with the context %s, which no heartbeat carried, does not confirm a read",
    (hex) => {
      const group = new RawNodeGroup(threeVoters);
      const leader = group.elect(1n);
      group.cutOff.add(2n).add(3n);
      leader.readIndex(bytes("x"));
      const { term } = leader.basicStatus();
      leader.step(
        makeMessage({ type: MessageType.HeartbeatResp, from: 2n, to: 1n, term, context: Buffer.from(hex, "hex") }),
      );
      group.settle();
      expect(group.readStates.get(1n)).toEqual([]);
    },
  );

  test("a read waits until a new leader has committed in its term, even if the leader is the only voter", () => {
    const group = new RawNodeGroup({ voters: [1n] });
    const node = group.node(1n);
    node.campaign();
    for (let i = 0; node.basicStatus().role !== "leader" && i < 9; i++) {
      const { hardState } = node.ready();
      if (hardState !== undefined) group.storages.get(1n)!.setHardState(hardState);
      node.advance();
    }
    node.readIndex(bytes("early"));
    group.settle();
    expect(group.readStates.get(1n)).toEqual([{ index: 2, context: bytes("early") }]);
  });

  test("a read needs no messages in lease-based mode", () => {
    const group = new RawNodeGroup(threeVoters, { readOnly: "lease-based" });
    const leader = group.elect(1n);
    group.sent.length = 0;
    leader.readIndex(bytes("x"));
    group.settle();
    expect(group.readStates.get(1n)).toHaveLength(1);
    expect(group.sent).toEqual([]);
  });
});

describe("leadership", () => {
  test("only the leader sends a heartbeat to a restarted member, and it does not wait for a tick", () => {
    const group = new RawNodeGroup(threeVoters);
    group.elect(1n);
    group.restart(2n);
    group.sent.length = 0;
    group.node(3n).sendHeartbeat(2n);
    for (const id of [1n, 2n, 9n]) group.node(1n).sendHeartbeat(id);
    group.settle();
    expect(group.sent.filter(({ type }) => type === MessageType.Heartbeat)).toMatchObject([{ from: 1n, to: 2n }]);
    expect(group.node(2n).basicStatus().leader).toBe(1n);
  });

  test("leadership is transferred to a follower that is up to date", () => {
    const group = new RawNodeGroup(threeVoters);
    group.elect(1n).transferLeader(3n);
    expect(group.node(1n).basicStatus().leadTransferee).toBe(3n);
    expect(group.node(1n).propose([bytes("x")])).toBe("dropped");
    group.settle();
    expect([...group.nodes.values()].map((node) => node.basicStatus().leader)).toEqual([3n, 3n, 3n]);
  });

  test("leadership is transferred at the next heartbeat if the target missed the first request", () => {
    const group = new RawNodeGroup(threeVoters);
    const leader = group.elect(1n);
    group.cutOff.add(3n);
    leader.transferLeader(3n);
    group.settle();
    expect(leader.basicStatus()).toMatchObject({ role: "leader", leadTransferee: 3n });
    group.cutOff.clear();
    group.tick(1n, 1);
    group.settle();
    expect([...group.nodes.values()].map((node) => node.basicStatus().leader)).toEqual([3n, 3n, 3n]);
  });

  test("the leader aborts a transfer that takes longer than an election timeout", () => {
    const group = new RawNodeGroup(threeVoters, { checkQuorum: false });
    const leader = group.elect(1n);
    group.cutOff.add(3n);
    leader.transferLeader(3n);
    group.tick(1n, 10);
    group.settle();
    expect(leader.basicStatus()).toMatchObject({ role: "leader", leadTransferee: 0n });
    expect(leader.propose([bytes("x")])).toBe("accepted");
  });

  test("the leader steps down when it cannot reach a quorum", () => {
    const group = new RawNodeGroup(threeVoters);
    const leader = group.elect(1n);
    group.cutOff.add(2n).add(3n);
    group.tick(1n, 20);
    expect(leader.basicStatus()).toMatchObject({ role: "follower", leader: 0n });
  });

  test("with pre-vote enabled, a member that rejoins does not disrupt the leader", () => {
    const group = new RawNodeGroup(threeVoters);
    const { term } = group.elect(1n).basicStatus();
    group.cutOff.add(3n);
    group.tick(3n, 100);
    group.settle();
    group.cutOff.clear();
    group.tick(1n, 1);
    group.settle();
    expect(group.node(1n).basicStatus()).toMatchObject({ role: "leader", term });
    expect(group.node(3n).basicStatus()).toMatchObject({ role: "follower", leader: 1n, term });
  });
});

describe("membership", () => {
  test("a change through joint consensus leaves the joint configuration automatically", () => {
    const group = new RawNodeGroup({ voters: [1n, 2n, 3n], learners: [4n] });
    const leader = group.elect(1n);
    const changes = [
      { type: ConfChangeType.AddNode, nodeId: 4n },
      { type: ConfChangeType.RemoveNode, nodeId: 3n },
    ];
    leader.proposeConfChange({ transition: ConfChangeTransition.JointImplicit, changes, context: undefined });
    group.settle();
    const { configuration, progress } = leader.status();
    expect(configuration).toMatchObject({ incoming: new Set([1n, 2n, 4n]), outgoing: new Set(), autoLeave: false });
    expect(sortedIds(progress.keys())).toEqual([1n, 2n, 4n]);
    expect(progress.get(4n)).toMatchObject({
      state: "replicate",
      isLearner: false,
      match: leader.basicStatus().commit,
    });
  });

  test("the leader allows one pending change at a time and ignores a second one", () => {
    const group = new RawNodeGroup(threeVoters);
    const leader = group.elect(1n);
    for (const nodeId of [4n, 5n]) {
      leader.proposeConfChange({ id: 0n, type: ConfChangeType.AddLearnerNode, nodeId, context: undefined });
    }
    group.settle();
    expect(leader.status().configuration.learners).toEqual(new Set([4n]));
  });

  test("a node adopts a received snapshot's configuration even while earlier changes are still being applied", () => {
    const group = new RawNodeGroup(threeVoters);
    const node = group.node(3n);
    const state = { voters: [1n, 3n, 5n], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };
    const snapshot = { data: undefined, metadata: { index: 9, term: 1, confState: state } };
    node.step(makeMessage({ type: MessageType.Snap, to: 3n, from: 1n, term: 1, snapshot }));
    const change = { id: 0n, type: ConfChangeType.AddNode, nodeId: 4n, context: undefined };
    expect(node.applyConfChange(change).voters).toEqual([1n, 2n, 3n, 4n]); // based on the application's configuration
    expect(node.status().configuration.incoming).toEqual(new Set(state.voters));
    group.settle(); // installs the snapshot
    expect(node.applyConfChange(change).voters).toEqual([1n, 3n, 4n, 5n]);
  });

  test("a new cluster bootstraps its membership from the first log entries", () => {
    const storage = new MemoryStorage();
    const node = new RawNode({
      id: 1n,
      electionTicks: 10,
      heartbeatTicks: 1,
      storage,
      applied: 0,
      asyncStorageWrites: true,
      maxSizePerMessage: 1024,
      maxCommittedSizePerReady: 0,
      maxUncommittedEntriesSize: 0,
      maxInflightMessages: 8,
      maxInflightBytes: 0,
      checkQuorum: true,
      preVote: true,
      readOnly: "safe",
      disableProposalForwarding: false,
      disableConfChangeValidation: false,
      stepDownOnRemoval: false,
      random: seededRandom(1),
    });
    node.bootstrap([1n, 2n].map((id) => ({ id, context: bytes(`member ${id}`) })));
    const ready = node.ready();
    expect(ready.hardState).toEqual({ term: 1, vote: 0n, commit: 2 });
    expect(ready.entries.map(({ type, term, index }) => [type, term, index])).toEqual([
      [1, 1, 1],
      [1, 1, 2],
    ]);
    expect(node.status().configuration.incoming).toEqual(new Set([1n, 2n]));
  });
});

describe("messages", () => {
  test("a node rejects a local message type from a peer, and a response from an unknown peer", () => {
    const group = new RawNodeGroup(threeVoters);
    const node = group.elect(1n);
    expect(node.step(makeMessage({ type: MessageType.Hup, to: 1n, from: 2n }))).toBe("local-message");
    expect(node.step(makeMessage({ type: MessageType.StorageAppendResp, to: 1n, from: 2n }))).toBe("local-message");
    expect(node.step(makeMessage({ type: MessageType.AppResp, to: 1n, from: 9n, term: 1 }))).toBe("unknown-peer");
    const appendResponse = makeMessage({ type: MessageType.StorageAppendResp, to: 1n, from: LOCAL_APPEND_TARGET });
    expect(node.step(appendResponse)).toBe("accepted");
  });

  test("the leader probes an unreachable follower until it responds", () => {
    const group = new RawNodeGroup(threeVoters);
    const leader = group.elect(1n);
    leader.reportUnreachable(2n);
    expect(leader.status().progress.get(2n)?.state).toBe("probe");
    group.tick(1n, 1);
    group.settle();
    expect(leader.status().progress.get(2n)?.state).toBe("replicate");
  });

  test("the leader sends a snapshot to a follower that needs compacted entries", () => {
    const group = new RawNodeGroup(threeVoters);
    const leader = group.elect(1n);
    group.cutOff.add(3n);
    leader.propose([bytes("x")]);
    group.settle();
    const storage = group.storages.get(1n)!;
    const { applied } = leader.basicStatus();
    storage.createSnapshot(applied, storage.initialState().confState, bytes("state"));
    storage.compact(applied);
    group.cutOff.clear();
    group.tick(1n, 1);
    group.settle();
    expect(group.sent.filter(({ type }) => type === MessageType.Snap)).toHaveLength(1);
    expect(group.storages.get(3n)!.snapshot().data).toEqual(bytes("state"));
    expect(leader.status().progress.get(3n)).toMatchObject({ state: "replicate", pendingSnapshot: 0 });
  });
});

test.each([
  ["is accepted if the current leader has reported its index as committed", 2n, 5, [1n, 5]],
  ["is ignored if the current leader may not have its entries", 2n, 6, undefined],
  ["is accepted if the current leader sent it before being reelected", 1n, 6, [1n, 6]],
])("a snapshot from an earlier term %s", (_label, from, index, expectedResponse) => {
  const group = new RawNodeGroup({ voters: [1n, 2n, 3n] });
  const follower = group.node(3n);
  const append = { type: MessageType.App, to: 3n, from: 1n, term: 4, index: 1, logTerm: 1, commit: 5 };
  follower.step(makeMessage(append));
  group.settle();
  const { confState } = group.storages.get(3n)!.initialState();
  const snapshot = { data: undefined, metadata: { index, term: 2, confState } };
  const message = makeMessage({ type: MessageType.Snap, to: 3n, from, term: 3, snapshot });
  expect(follower.canAcceptSnapshot(message)).toBe(expectedResponse !== undefined);
  follower.step(message);
  const { messages } = follower.ready();
  expect(messages.map((response) => [response.to, response.index])).toEqual(
    expectedResponse === undefined ? [] : [expectedResponse],
  );
});
