import { expect, test, vi } from "vitest";
import { MemberPublisher } from "#/server/member/tasks/members/member-publisher.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";
import { silentLogger } from "#/test/support/network/peer-member.ts";

const OWN_ATTRIBUTES = { name: "m1", clientUrls: ["http://m1:2379"] };

/**
 * Sets up a publisher, which records the member's name and client URLs in the cluster's membership. `attributes` are
 * the ones that the membership initially has for this member.
 */
function setUp(attributes: typeof OWN_ATTRIBUTES | undefined) {
  const clock = new ManualClock();
  const state = { attributes, leader: 0n };
  const proposal = Promise.withResolvers<void>();
  const propose = vi.fn(() => proposal.promise);
  const publisher = new MemberPublisher({
    clock,
    selfId: 1n,
    clusterId: 2n,
    ...OWN_ATTRIBUTES,
    logger: silentLogger,
    propose,
    leadership: state,
    attributes: () => state.attributes,
  });
  const isPublished = vi.fn();
  void publisher.published.then(isPublished);
  return { clock, state, proposal, propose, isPublished };
}

const settle = (): Promise<unknown> => new Promise(setImmediate);

test("a new member is published as soon as a received snapshot contains its attributes", async () => {
  const { clock, state, isPublished } = setUp(undefined);
  state.leader = 3n;
  // These are attributes as recorded at bootstrap. A member that was discovered through DNS has a different name, and
  // its client URLs are unknown.
  for (const initialAttributes of [undefined, { name: "0", clientUrls: [] }, { name: "m1", clientUrls: [] }]) {
    state.attributes = initialAttributes;
    clock.advance(500);
    await settle();
    expect(isPublished).not.toHaveBeenCalled();
  }
  state.attributes = OWN_ATTRIBUTES;
  clock.advance(100);
  await settle();
  expect(isPublished).toHaveBeenCalled();
});

test("a member that replays its own attributes from the WAL is not published before it has a leader", async () => {
  const { clock, state, isPublished } = setUp(undefined);
  state.attributes = OWN_ATTRIBUTES;
  clock.advance(1000);
  await settle();
  expect(isPublished).not.toHaveBeenCalled();
});

test("a restarted member is published only once its new proposal has succeeded", async () => {
  const { clock, proposal, isPublished } = setUp(OWN_ATTRIBUTES);
  clock.advance(1000);
  await settle();
  expect(isPublished).not.toHaveBeenCalled();
  proposal.resolve();
  await settle();
  expect(isPublished).toHaveBeenCalled();
});

test("a proposal that gets no response from the leader is retried with backoff", async () => {
  const { clock, state, proposal, propose } = setUp(OWN_ATTRIBUTES);
  const proposalsAfter = (ms: number): number => {
    clock.advance(ms);
    return propose.mock.calls.length;
  };
  expect(proposalsAfter(5000)).toBe(1);
  state.leader = 3n;
  expect([500, 100, 1000, 100].map(proposalsAfter)).toEqual([1, 2, 2, 3]);
  proposal.resolve();
  await settle();
  expect(proposalsAfter(10_000)).toBe(3);
});
