import { describe, expect, test } from "vitest";
import { SnapshotRepair } from "#/server/consensus/driver/snapshot-repair.ts";
import { MessageType } from "#/server/lib/proto/raft-message.ts";
import { makeMessage } from "#/server/consensus/raft/make-message.ts";

const snapshotAt = (index, term = 3) => ({ metadata: { index, term } });

/** Member 1, which cannot apply entry 10. All entries of its log have term 3. */
function setUp(overrides = {}) {
  const state = { role: "follower", leader: 2n, term: 3, commit: 20, applied: 9, blockedAt: 10, ...overrides };
  const [requests, requestTicks, resignationTicks, snapshots] = [[], [], [], []];
  const installation = Promise.withResolvers();
  let now = 0;
  const repair = new SnapshotRepair({
    selfId: 1n,
    electionTicks: 10,
    raft: { basicStatus: () => state, termAt: () => 3, isInstallingSnapshot: state.isRestoring },
    client: { blockedAt: () => state.blockedAt },
    send: (message) => [requests.push(message), requestTicks.push(now)],
    sendSnapshot: (message) => snapshots.push(message),
    install: () => installation.promise,
    resign: () => resignationTicks.push(now),
  });
  const tick = (count) => {
    for (const end = now + count; now < end; repair.tick()) now++;
  };
  return { repair, state, tick, requests, requestTicks, resignationTicks, snapshots, installation };
}

describe("a member that cannot apply an entry", () => {
  test("requests a snapshot with delays that double from 2 to 64 election timeouts", () => {
    const { tick, requestTicks } = setUp();
    tick(2000);
    expect(requestTicks).toEqual([20, 60, 140, 300, 620, 1260, 1900]);
  });

  test("begins with the shortest delay at the next entry that it cannot apply", () => {
    const { state, tick, requestTicks } = setUp();
    tick(30);
    state.blockedAt = undefined;
    tick(70);
    state.blockedAt = 15;
    tick(30);
    expect(requestTicks).toEqual([20, 120]);
  });

  test.each([
    ["resigns if it is the leader", { leader: 1n }, [20]],
    ["waits if it has no leader", { leader: 0n }, []],
    ["waits if Raft is restoring a snapshot", { isRestoring: true }, []],
  ])("requests nothing, and %s", (_, state, resignations) => {
    const { tick, requestTicks, resignationTicks } = setUp(state);
    tick(30);
    expect([requestTicks, resignationTicks]).toEqual([[], resignations]);
  });

  test.each([
    ["a transfer", (repair, promise) => repair.watchTransfer(promise)],
    ["an installation", (repair) => repair.install(snapshotAt(15))],
  ])("does not count the time of %s", async (_, begin) => {
    const { repair, tick, requestTicks, installation } = setUp();
    begin(repair, installation.promise);
    tick(100);
    installation.resolve();
    await new Promise(setImmediate);
    tick(30);
    expect(requestTicks).toEqual([120]);
  });

  test.each([
    ["at the blocked entry", {}, snapshotAt(10), true],
    ["at its commit index", {}, snapshotAt(20), true],
    ["before the blocked entry", {}, snapshotAt(9), false],
    ["beyond its commit index", {}, snapshotAt(21), false],
    ["whose last entry is not in its log", {}, snapshotAt(15, 2), false],
    ["once it is the leader", { role: "leader" }, snapshotAt(15), false],
    ["once it has got the record", { blockedAt: undefined }, snapshotAt(15), false],
    ["while Raft is restoring one", { isRestoring: true }, snapshotAt(15), false],
  ])("decides whether to replace its state with a snapshot %s", (_, state, snapshot, isAccepted) => {
    expect(setUp(state).repair.accepts(snapshot)).toBe(isAccepted);
  });

  test("installs one snapshot at a time", () => {
    const { repair } = setUp();
    repair.install(snapshotAt(15));
    expect(repair.accepts(snapshotAt(16))).toBe(false);
  });
});

function request() {
  const { tick, requests } = setUp();
  tick(20);
  return requests[0];
}

test("to etcd, a request is the rejection of an append at index 0", () => {
  expect(request()).toMatchObject({ type: MessageType.AppResp, reject: true, index: 0, from: 1n, to: 2n, term: 3 });
});

test.each([
  ["the leader that has applied the entry", {}, 1],
  ["a leader that has not applied it", { applied: 9 }, 0],
  ["the leader of another term", { term: 4 }, 0],
  ["a follower", { role: "follower" }, 0],
])("a request never reaches Raft, and only a member that can help sends a snapshot: %s", (_, state, count) => {
  const { repair, snapshots } = setUp({ role: "leader", applied: 10, ...state });
  expect(repair.tryHandleRequest({ ...request(), from: 3n })).toBe(true);
  expect(snapshots).toEqual(Array(count).fill(makeMessage({ type: MessageType.Snap, from: 1n, to: 3n, term: 3 })));
});

test.each([{ type: MessageType.HeartbeatResp }, { context: undefined }, { context: Uint8Array.of(1) }])(
  "a message that differs from a request is left to Raft: %o",
  (fields) => {
    const { repair, snapshots } = setUp({ role: "leader", applied: 10 });
    expect([repair.tryHandleRequest({ ...request(), ...fields }), snapshots]).toEqual([false, []]);
  },
);
