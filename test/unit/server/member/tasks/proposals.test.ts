import { beforeEach, describe, expect, test } from "vitest";
import { fromBinary } from "@bufbuild/protobuf";
import { must } from "#/server/lib/base/assert.ts";
import type { Outcome } from "#/server/state/apply/outcome.ts";
import type { DomainError } from "#/server/lib/base/domain-error.ts";
import {
  MAX_QUEUED_BYTES,
  MAX_QUEUED_PROPOSALS,
  Proposals,
  type RequestContext,
} from "#/server/member/tasks/proposals.ts";
import { InternalRaftRequestSchema } from "#/server/lib/proto/gen/raft_internal_pb.js";
import { encodeCommand } from "#/server/member/tasks/command.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";
import { bytes } from "#/test/support/storage/test-machine.ts";

const OUTCOME: Outcome = { index: 1, response: undefined, fault: undefined, changes: [], revision: 1, applyEvents: [] };

const proposalIds = (batch: readonly Uint8Array[]) =>
  batch.map((data) => must(fromBinary(InternalRaftRequestSchema, data).header).ID);

describe("proposals", () => {
  let clock: ManualClock;
  let proposals: Proposals<Outcome>;
  let lag: number;
  let wakeUpCount: number;
  let abandonedCount: number;
  let durations;

  beforeEach(() => {
    clock = new ManualClock();
    lag = 0;
    wakeUpCount = 0;
    abandonedCount = 0;
    durations = [];
    let id = 0n;
    proposals = new Proposals({
      clock,
      nextId: () => ++id,
      maxRequestBytes: 2_000_000,
      timeoutMs: 1000,
      prefersRevocations: true,
      durations: { observe: (...observation) => durations.push(observation) },
      applyLag: () => lag,
      onQueued: () => void wakeUpCount++,
      onAbandoned: () => void abandonedCount++,
      timeoutFault: () => "timeout",
    });
  });

  const put = (value = "v", context?: RequestContext) =>
    proposals.propose((id) => encodeCommand({ put: { key: bytes("k"), value: bytes(value) } }, id, undefined), context);

  /** Offers the next batch to Raft, settles it with `result`, and returns its proposal IDs. */
  const offerBatch = (result: "accepted" | "dropped" = "accepted", term = 2): readonly bigint[] => {
    const batch = proposals.nextBatch();
    batch?.settle(result, term);
    return proposalIds(batch?.data ?? []);
  };

  test("proposals from one event-loop iteration are batched in order, and wake the Raft loop once", () => {
    void put();
    void put();
    expect(wakeUpCount).toBe(1);
    expect(offerBatch()).toEqual([1n, 2n]);
    expect(proposals.hasQueued).toBe(false);
  });

  test("proposals that Raft drops come first in the next batch", () => {
    void put();
    expect(offerBatch("dropped")).toEqual([1n]);
    void put();
    expect(offerBatch()).toEqual([1n, 2n]);
  });

  test("a proposal is queued again, with its ID, once an entry of a later term is applied", () => {
    void put();
    offerBatch("accepted", 2);
    void put();
    offerBatch("accepted", 3);
    proposals.onTermApplied(2);
    expect(proposals.hasQueued).toBe(false);
    proposals.onTermApplied(3);
    proposals.onTermApplied(3);
    expect(offerBatch("accepted", 3)).toEqual([1n]);
  });

  test.each<[string, RequestContext, () => void]>([
    ["its entry was applied", { isCancelled: false }, () => proposals.settle(1n, OUTCOME)],
    ["a snapshot may hold its effect", { isCancelled: false }, () => proposals.onSnapshotInstalled()],
    ["it is a leader's own work", { isCancelled: false, isLeaderWork: true }, () => undefined],
  ])("a proposal of an earlier term is not repeated if %s", (_, context, event) => {
    void put("v", context);
    offerBatch("accepted", 2);
    event();
    proposals.onTermApplied(3);
    expect(offerBatch()).toEqual([]);
  });

  test("a lost proposal is not repeated once its caller has canceled it", async () => {
    const context = { isCancelled: false };
    const rejected = expect(put("v", context)).rejects.toThrow("canceled");
    offerBatch("accepted", 2);
    context.isCancelled = true;
    proposals.onTermApplied(3);
    expect(offerBatch()).toEqual([]);
    await rejected;
  });

  test("a proposal is resolved once, by the outcome with its ID", async () => {
    const first = put();
    expect(proposals.hasWaiter(1n)).toBe(true);
    proposals.settle(1n, OUTCOME);
    proposals.settle(1n, OUTCOME);
    expect(await first).toBe(OUTCOME);
    expect(proposals.hasWaiter(1n)).toBe(false);
  });

  test("an oversized proposal is rejected", async () => {
    await expect(put("v".repeat(2_000_000))).rejects.toThrow("request-too-large");
    expect(proposals.hasQueued).toBe(false);
  });

  test("proposals are rejected while the apply lag is too large", async () => {
    lag = 5001;
    await expect(put()).rejects.toThrow("too-many-requests");
    expect(proposals.pending).toBe(0);
  });

  test("lease revocations are accepted up to twice the apply lag limit", async () => {
    const revoke = () => proposals.propose(() => bytes(""), undefined, "LeaseRevoke");
    lag = 10_000;
    void revoke();
    expect(proposals.pending).toBe(1);
    lag++;
    await expect(revoke()).rejects.toThrow("too-many-requests");
  });

  test("each proposal times out at its own deadline", async () => {
    const first = expect(put()).rejects.toThrow("timeout");
    clock.advance(500);
    const second = put();
    clock.advance(600);
    await first;
    expect(proposals.pending).toBe(1);
    const later = expect(second).rejects.toThrow("timeout");
    clock.advance(1000);
    await later;
    expect(proposals.pending).toBe(0);
  });

  test("a proposal that times out before Raft accepts it is never submitted", async () => {
    const failed = expect(put("old")).rejects.toThrow("timeout");
    clock.advance(600);
    void put("new");
    clock.advance(700);
    await failed;
    expect(offerBatch()).toEqual([2n]);
  });

  test("a proposal that expires during a process pause is not submitted, even before its timer fires", async () => {
    const failed = expect(put()).rejects.toThrow("timeout");
    // No timer has run.
    clock.nowMs += 1000;
    expect(offerBatch()).toEqual([]);
    await failed;
  });

  test("a canceled proposal is not submitted, and frees its place in the queue", async () => {
    const context = { isCancelled: false };
    const failed = expect(put("old", context)).rejects.toThrow("canceled");
    void put("new");
    context.isCancelled = true;
    expect(offerBatch("dropped")).toEqual([2n]);
    await failed;
    expect(proposals.pending).toBe(1);
  });

  test("a proposal is reported as abandoned only if it was already submitted", async () => {
    const context = { isCancelled: false };
    const queued = expect(put("v", context)).rejects.toThrow("canceled");
    context.isCancelled = true;
    clock.advance(250);
    await queued;
    expect(abandonedCount).toBe(0);
    const submitted = expect(put()).rejects.toThrow("timeout");
    offerBatch();
    clock.advance(1250);
    await submitted;
    expect(abandonedCount).toBe(1);
  });

  test("an abandoned proposal is not withdrawn while another submitted one is awaited", async () => {
    const context = { isCancelled: false };
    const outcomes = Promise.allSettled([put("impatient", context), put("patient")]);
    offerBatch();
    context.isCancelled = true;
    clock.advance(750);
    expect(abandonedCount).toBe(0);
    clock.advance(500);
    await outcomes;
    expect(abandonedCount).toBe(1);
  });

  test("a proposal that times out while it is offered to Raft is not offered again if Raft drops it", async () => {
    const failed = expect(put()).rejects.toThrow("timeout");
    const batch = proposals.nextBatch();
    clock.advance(1250);
    await failed;
    void put("new");
    batch?.settle("dropped");
    expect(offerBatch()).toEqual([2n]);
  });

  test("the total size of the proposals that wait for a leader is limited", async () => {
    const value = "v".repeat(1_000_000);
    const capacity = Math.ceil(MAX_QUEUED_BYTES / 1_000_000);
    const waiting = Array.from({ length: capacity + 10 }, () => put(value));
    const outcomes = Promise.allSettled(waiting);
    expect(proposals.pending).toBe(capacity);
    expect(offerBatch()).toHaveLength(17);
    const later = expect(put(value)).rejects.toThrow("stopped");
    expect(proposals.pending).toBe(capacity + 1);
    proposals.fail("stopped");
    await later;
    const faults = (await outcomes).map(
      (outcome) => outcome.status === "rejected" && (outcome.reason as DomainError).fault,
    );
    expect(faults.slice(capacity - 1)).toEqual(["stopped", ...Array.from({ length: 10 }, () => "too-many-requests")]);
  });

  test("the number of proposals that wait for a leader is limited", async () => {
    const outcomes = Promise.allSettled(Array.from({ length: MAX_QUEUED_PROPOSALS }, () => put()));
    await expect(put()).rejects.toThrow("too-many-requests");
    proposals.fail("stopped");
    await outcomes;
  });

  test("all pending proposals fail when the member stops, and later ones fail immediately", async () => {
    const failed = expect(put()).rejects.toThrow("stopped");
    proposals.fail("stopped");
    await failed;
    await expect(put()).rejects.toThrow("stopped");
    expect(proposals.hasQueued).toBe(false);
  });

  test("only queued proposals whose clients can try another member are redirected", async () => {
    const context = { isCancelled: false, redirection: { refuse: () => new Error("redirected") } };
    void put("accepted", context);
    offerBatch();
    const redirected = put("queued", context);
    void put("without a redirection");
    proposals.redirect();
    await expect(redirected).rejects.toThrow("redirected");
    expect([offerBatch(), [1n, 2n, 3n].map((id) => proposals.hasWaiter(id))]).toEqual([[3n], [true, false, true]]);
  });

  test.each([
    ["Raft drops them", () => proposals.nextBatch().settle("dropped", 2), true],
    ["Raft accepts them", () => proposals.nextBatch().settle("accepted", 2), false],
    [
      "they are lost with their term",
      () => [proposals.nextBatch().settle("accepted", 2), proposals.onTermApplied(3)],
      true,
    ],
    ["they are redirected", () => proposals.redirect(), false],
    ["they time out", () => clock.advance(1000), false],
  ])("proposals count against the size limit exactly while they are queued: %s", (_, event, isFull) => {
    const large = { length: 2_000_000 };
    const context = { isCancelled: false, redirection: { refuse: () => new Error("redirected") } };
    const tryPropose = () => {
      const before = proposals.pending;
      proposals.propose(() => large, context).catch(() => undefined);
      return proposals.pending > before;
    };
    while (tryPropose());
    event();
    expect(tryPropose()).toBe(!isFull);
  });

  test("a lost proposal wakes the Raft loop, but a term without losses does not", () => {
    void put();
    proposals.onSnapshotInstalled();
    proposals.onTermApplied(2);
    expect([offerBatch("accepted", 2), wakeUpCount]).toEqual([[1n], 1]);
    proposals.onTermApplied(3);
    expect(wakeUpCount).toBe(2);
  });

  test("each proposal's duration is recorded once, as a success only if it was applied", async () => {
    const outcomes = Promise.allSettled([put(), put()]);
    offerBatch();
    clock.advance(30);
    proposals.settle(1n, OUTCOME);
    clock.advance(2000);
    proposals.settle(2n, OUTCOME);
    await outcomes;
    expect(durations).toEqual([
      ["unknown", true, 30],
      ["unknown", false, 1000],
    ]);
  });
});
