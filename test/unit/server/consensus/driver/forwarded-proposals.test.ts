import { describe, expect, test } from "vitest";
import { ForwardedProposals } from "#/server/consensus/driver/forwarded-proposals.ts";
import { EntryType, MessageType, type Message } from "#/server/lib/proto/raft-message.ts";
import { makeMessage } from "#/server/consensus/raft/make-message.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";

function proposal(text: string): Message {
  const entry = { type: EntryType.Normal, term: 0, index: 0, data: Buffer.from(text) };
  return makeMessage({ type: MessageType.Prop, to: 1n, from: 2n, entries: [entry] });
}

function setUp() {
  const clock = new ManualClock();
  const state = { canPropose: true, isDropping: false, mayBeReplaced: false, term: 3 as number | undefined };
  const accepted: string[] = [];
  const proposals = new ForwardedProposals({
    clock,
    canPropose: () => state.canPropose,
    step: ({ entries }) => {
      if (state.isDropping) return "dropped";
      accepted.push(Buffer.from(entries[0]?.data ?? []).toString());
      return "accepted";
    },
    leaderTerm: () => state.term,
    mayHaveStaleLeader: () => state.mayBeReplaced,
    maxWaitMs: 1000,
  });
  return { clock, state, accepted, proposals };
}

test("passes a proposal to Raft immediately if Raft accepts it", () => {
  const { proposals, accepted } = setUp();
  proposals.submit(proposal("a"));
  expect(accepted).toEqual(["a"]);
});

test.each(["canPropose", "isDropping"] as const)(
  "discards proposals that stay blocked for the maximum wait, and accepts later ones: %s",
  (reason) => {
    const { proposals, accepted, state, clock } = setUp();
    state[reason] = !state[reason];
    for (const text of ["a", "b"]) proposals.submit(proposal(text));
    clock.advance(990);
    expect(accepted).toEqual([]);
    state[reason] = !state[reason];
    clock.advance(10);
    expect(accepted).toEqual([]);
    for (const text of ["c", "d"]) proposals.submit(proposal(text));
    expect(accepted).toEqual(["c", "d"]);
  },
);

test("submits waiting proposals once, in order", () => {
  const { proposals, accepted, state, clock } = setUp();
  state.isDropping = true;
  for (const text of ["a", "b"]) proposals.submit(proposal(text));
  clock.advance(50);
  state.isDropping = false;
  clock.advance(10);
  clock.advance(2000);
  expect(accepted).toEqual(["a", "b"]);
});

test("does not send a new leader the proposals that were waiting during a process pause", () => {
  const { proposals, accepted, state, clock } = setUp();
  state.canPropose = false;
  proposals.submit(proposal("a"));
  state.mayBeReplaced = true;
  clock.advance(10);
  state.mayBeReplaced = false;
  state.canPropose = true;
  clock.advance(10);
  expect(accepted).toEqual([]);
});

describe("a proposal that arrived during a process pause of the leader", () => {
  test("the proposal is submitted once the cluster has confirmed the leader", () => {
    const { proposals, accepted, state, clock } = setUp();
    state.canPropose = false;
    proposals.submitAfterPause(proposal("a"));
    clock.advance(10);
    state.canPropose = true;
    clock.advance(10);
    expect(accepted).toEqual(["a"]);
  });

  test.each([undefined, 4])("the proposal is discarded if the leader's term changes to %s", (term) => {
    const { proposals, accepted, state, clock } = setUp();
    proposals.submitAfterPause(proposal("a"));
    state.term = term;
    clock.advance(10);
    state.term = 3;
    clock.advance(10);
    expect(accepted).toEqual([]);
  });

  test("the proposal is discarded if its sender disconnects, but not if another follower disconnects", () => {
    const { proposals, accepted, clock } = setUp();
    proposals.submitAfterPause(proposal("a"));
    proposals.onPeerDisconnected(3n);
    clock.advance(10);
    expect(accepted).toEqual(["a"]);
    proposals.submitAfterPause(proposal("b"));
    proposals.onPeerDisconnected(2n);
    clock.advance(10);
    expect(accepted).toEqual(["a"]);
  });
});

test("drops a proposal while 128 MiB are waiting, and queues proposals again once those are submitted", () => {
  const { proposals, accepted, state, clock } = setUp();
  const large = proposal("x".repeat(1024 * 1024)).entries[0];
  const first = proposal("a");
  const submitBlocked = (...messages) => {
    state.canPropose = false;
    for (const message of messages) proposals.submit(message);
    state.canPropose = true;
    clock.advance(10);
  };
  submitBlocked({ ...first, entries: [...first.entries, ...Array.from({ length: 128 }, () => large)] }, proposal("b"));
  submitBlocked(proposal("c"));
  expect(accepted).toEqual(["a", "c"]);
});
