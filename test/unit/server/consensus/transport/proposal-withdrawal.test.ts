import { expect, test, vi } from "vitest";
import { MAX_RESPONSE_MS, ProposalWithdrawal } from "#/server/consensus/transport/proposal-withdrawal.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";

function setUp() {
  const clock = new ManualClock();
  const closeStream = vi.fn();
  let receivedMs = -Infinity;
  const withdrawal = new ProposalWithdrawal({ clock, closeStream, hasReceivedSince: (ms) => receivedMs > ms });
  const respondAfter = (ms) => {
    clock.advance(ms);
    receivedMs = clock.monotonicMs();
  };
  return { clock, closeStream, withdrawal, respondAfter };
}

test("the stream to a peer that responds stays open, even if a proposal is always in flight", () => {
  const { closeStream, withdrawal, respondAfter } = setUp();
  for (let round = 0; round < 100; round++) {
    withdrawal.onProposalSent();
    withdrawal.withdraw();
    respondAfter(MAX_RESPONSE_MS - 1);
  }
  expect(closeStream).not.toHaveBeenCalled();
});

test("newer proposals do not delay the withdrawal from a silent peer", () => {
  const { clock, closeStream, withdrawal } = setUp();
  withdrawal.onProposalSent();
  clock.advance(MAX_RESPONSE_MS);
  withdrawal.onProposalSent();
  withdrawal.withdraw();
  expect(closeStream).toHaveBeenCalledTimes(1);
  withdrawal.withdraw();
  clock.advance(MAX_RESPONSE_MS);
  expect(closeStream).toHaveBeenCalledTimes(1);
});

test("a proposal that is abandoned early is withdrawn once the peer's time to respond has passed", () => {
  const { clock, closeStream, withdrawal, respondAfter } = setUp();
  withdrawal.onProposalSent();
  respondAfter(1);
  withdrawal.onProposalSent();
  withdrawal.withdraw();
  clock.advance(MAX_RESPONSE_MS - 1);
  expect(closeStream).not.toHaveBeenCalled();
  clock.advance(1);
  expect(closeStream).toHaveBeenCalledTimes(1);
});

test("a silent peer keeps its stream while no proposal is abandoned", () => {
  const { clock, closeStream, withdrawal } = setUp();
  withdrawal.onProposalSent();
  clock.advance(10 * MAX_RESPONSE_MS);
  expect(closeStream).not.toHaveBeenCalled();
});
