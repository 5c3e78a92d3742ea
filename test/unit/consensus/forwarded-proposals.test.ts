import { describe, expect, test } from "vitest";
import { ForwardedProposals } from "../../../server/consensus/forwarded-proposals.ts";
import { EntryType, MessageType, type Message } from "../../../server/proto/raft-message.ts";
import { makeMessage } from "../../../server/raft/make-message.ts";
import { ManualClock } from "../../support/manual-clock.ts";

function proposal(text: string): Message {
  const entry = { type: EntryType.Normal, term: 0, index: 0, data: Buffer.from(text) };
  return makeMessage({ type: MessageType.Prop, to: 1n, from: 2n, entries: [entry] });
}

function setUp() {
  const clock = new ManualClock();
  const world = { canPropose: true, isDropping: false, mayBeReplaced: false, term: 3 as number | undefined };
  const taken: string[] = [];
  const proposals = new ForwardedProposals({
    clock,
    canPropose: () => world.canPropose,
    step: ({ entries }) => {
      if (world.isDropping) return "dropped";
      taken.push(Buffer.from(entries[0]?.data ?? []).toString());
      return "accepted";
    },
    leaderTerm: () => world.term,
    mayBeReplaced: () => world.mayBeReplaced,
    maxWaitMs: 1000,
  });
  return { clock, world, taken, proposals };
}

test("raft has a proposal at once if it takes it", () => {
  const { proposals, taken } = setUp();
  proposals.submit(proposal("a"));
  expect(taken).toEqual(["a"]);
});

test.each(["canPropose", "isDropping"] as const)("what cannot be proposed waits until it can: %s", (reason) => {
  const { proposals, taken, world, clock } = setUp();
  world[reason] = !world[reason];
  for (const text of ["a", "b"]) proposals.submit(proposal(text));
  clock.advance(990);
  expect(taken).toEqual([]);
  world[reason] = !world[reason];
  clock.advance(10);
  expect(taken).toEqual([]);
  for (const text of ["c", "d"]) proposals.submit(proposal(text));
  expect(taken).toEqual(["c", "d"]);
});

test("what waited is proposed once, in its order", () => {
  const { proposals, taken, world, clock } = setUp();
  world.isDropping = true;
  for (const text of ["a", "b"]) proposals.submit(proposal(text));
  clock.advance(50);
  world.isDropping = false;
  clock.advance(10);
  clock.advance(2000);
  expect(taken).toEqual(["a", "b"]);
});

test("what waited while this member stood still goes to no new leader", () => {
  const { proposals, taken, world, clock } = setUp();
  world.canPropose = false;
  proposals.submit(proposal("a"));
  world.mayBeReplaced = true;
  clock.advance(10);
  world.mayBeReplaced = false;
  world.canPropose = true;
  clock.advance(10);
  expect(taken).toEqual([]);
});

describe("what came while a leader stood still", () => {
  test("is proposed when the cluster has confirmed that it still leads", () => {
    const { proposals, taken, world, clock } = setUp();
    world.canPropose = false;
    proposals.submitAfterPause(proposal("a"));
    clock.advance(10);
    world.canPropose = true;
    clock.advance(10);
    expect(taken).toEqual(["a"]);
  });

  test.each([undefined, 4])("goes to no other leader: it leads in term %s now", (term) => {
    const { proposals, taken, world, clock } = setUp();
    proposals.submitAfterPause(proposal("a"));
    world.term = term;
    clock.advance(10);
    world.term = 3;
    clock.advance(10);
    expect(taken).toEqual([]);
  });

  test("is taken back by a follower that hangs up, and by no other", () => {
    const { proposals, taken, clock } = setUp();
    proposals.submitAfterPause(proposal("a"));
    proposals.onPeerDisconnected(3n);
    clock.advance(10);
    expect(taken).toEqual(["a"]);
    proposals.submitAfterPause(proposal("b"));
    proposals.onPeerDisconnected(2n);
    clock.advance(10);
    expect(taken).toEqual(["a"]);
  });
});
