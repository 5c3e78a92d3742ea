import { beforeEach, describe, expect, test } from "vitest";
import { fromBinary } from "@bufbuild/protobuf";
import { must } from "../../../server/base/assert.ts";
import type { Outcome } from "../../../server/apply/outcome.ts";
import type { DomainError } from "../../../server/base/domain-error.ts";
import {
  MAX_QUEUED_BYTES,
  MAX_QUEUED_PROPOSALS,
  Proposals,
  type RequestContext,
} from "../../../server/replica/proposals.ts";
import { InternalRaftRequestSchema } from "../../../server/proto/gen/raft_internal_pb.js";
import { encodeCommand } from "../../../server/replica/command.ts";
import { ManualClock } from "../../support/manual-clock.ts";
import { bytes } from "../../support/test-machine.ts";

const OUTCOME: Outcome = { index: 1, response: undefined, fault: undefined, changes: [], revision: 1, applyEvents: [] };

const proposalIds = (batch: readonly Uint8Array[]) =>
  batch.map((data) => must(fromBinary(InternalRaftRequestSchema, data).header).ID);

describe("proposals", () => {
  let clock: ManualClock;
  let proposals: Proposals<Outcome>;
  let lag: number;
  let wakeUpCount: number;
  let abandonedCount: number;

  beforeEach(() => {
    clock = new ManualClock();
    lag = 0;
    wakeUpCount = 0;
    abandonedCount = 0;
    let id = 0n;
    proposals = new Proposals({
      clock,
      nextId: () => ++id,
      maxRequestBytes: 2_000_000,
      timeoutMs: 1000,
      prefersRevocations: true,
      applyLag: () => lag,
      onQueued: () => void wakeUpCount++,
      onAbandoned: () => void abandonedCount++,
      timeoutFault: () => "timeout",
    });
  });

  const put = (value = "v", context?: RequestContext) =>
    proposals.propose((id) => encodeCommand({ put: { key: bytes("k"), value: bytes(value) } }, id, undefined), context);

  /** Offers the next batch to Raft, settles it with `result`, and returns its proposal IDs. */
  const offerBatch = (result: "accepted" | "dropped" = "accepted"): readonly bigint[] => {
    const batch = proposals.nextBatch();
    batch?.settle(result);
    return proposalIds(batch?.data ?? []);
  };

  test("from one iteration are batched in order, and wake the loop once", () => {
    void put();
    void put();
    expect(wakeUpCount).toBe(1);
    expect(offerBatch()).toEqual([1n, 2n]);
    expect(proposals.hasQueued).toBe(false);
  });

  test("that Raft drops come first in the next batch", () => {
    void put();
    expect(offerBatch("dropped")).toEqual([1n]);
    void put();
    expect(offerBatch()).toEqual([1n, 2n]);
  });

  test("are resolved once, by the outcome with their ID", async () => {
    const first = put();
    expect(proposals.hasWaiter(1n)).toBe(true);
    proposals.settle(1n, OUTCOME);
    proposals.settle(1n, OUTCOME);
    expect(await first).toBe(OUTCOME);
    expect(proposals.hasWaiter(1n)).toBe(false);
  });

  test("that are too large are rejected", async () => {
    await expect(put("v".repeat(2_000_000))).rejects.toThrow("request-too-large");
    expect(proposals.hasQueued).toBe(false);
  });

  test("are rejected while the apply lag is too large", async () => {
    lag = 5001;
    await expect(put()).rejects.toThrow("too-many-requests");
    expect(proposals.pending).toBe(0);
  });

  test("that revoke leases are accepted up to twice the apply lag limit", async () => {
    const revoke = () => proposals.propose(() => bytes(""), undefined, "LeaseRevoke");
    lag = 10_000;
    void revoke();
    expect(proposals.pending).toBe(1);
    lag++;
    await expect(revoke()).rejects.toThrow("too-many-requests");
  });

  test("time out individually, each at its own deadline", async () => {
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

  test("that time out before Raft accepts them are never submitted", async () => {
    const failed = expect(put("old")).rejects.toThrow("timeout");
    clock.advance(600);
    void put("new");
    clock.advance(700);
    await failed;
    expect(offerBatch()).toEqual([2n]);
  });

  test("that expire during a process pause are not submitted, even before their timer fires", async () => {
    const failed = expect(put()).rejects.toThrow("timeout");
    // No timer has run.
    clock.nowMs += 1000;
    expect(offerBatch()).toEqual([]);
    await failed;
  });

  test("from a canceled caller are not submitted, and free their place in the queue", async () => {
    const context = { isCancelled: false };
    const failed = expect(put("old", context)).rejects.toThrow("canceled");
    void put("new");
    context.isCancelled = true;
    expect(offerBatch("dropped")).toEqual([2n]);
    await failed;
    expect(proposals.pending).toBe(1);
  });

  test("are reported as abandoned only if they were already submitted", async () => {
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

  test("that time out while offered to Raft, and are then dropped, are not offered again", async () => {
    const failed = expect(put()).rejects.toThrow("timeout");
    const batch = proposals.nextBatch();
    clock.advance(1250);
    await failed;
    void put("new");
    batch?.settle("dropped");
    expect(offerBatch()).toEqual([2n]);
  });

  test("that wait for a leader are bounded in bytes", async () => {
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

  test("that wait for a leader are bounded in number", async () => {
    const outcomes = Promise.allSettled(Array.from({ length: MAX_QUEUED_PROPOSALS }, () => put()));
    await expect(put()).rejects.toThrow("too-many-requests");
    proposals.fail("stopped");
    await outcomes;
  });

  test("all fail when the member stops, and later ones fail immediately", async () => {
    const failed = expect(put()).rejects.toThrow("stopped");
    proposals.fail("stopped");
    await failed;
    await expect(put()).rejects.toThrow("stopped");
    expect(proposals.hasQueued).toBe(false);
  });
});
