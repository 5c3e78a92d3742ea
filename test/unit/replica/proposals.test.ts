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

const OUTCOME: Outcome = { index: 1, response: undefined, fault: undefined, changes: [], revision: 1, facts: [] };

const idsOf = (batch: readonly Uint8Array[]) =>
  batch.map((data) => must(fromBinary(InternalRaftRequestSchema, data).header).ID);

describe("proposals", () => {
  let clock: ManualClock;
  let proposals: Proposals<Outcome>;
  let lag: number;
  let woken: number;
  let givenUp: number;

  beforeEach(() => {
    clock = new ManualClock();
    lag = 0;
    woken = 0;
    givenUp = 0;
    let id = 0n;
    proposals = new Proposals({
      clock,
      nextId: () => ++id,
      maxRequestBytes: 2_000_000,
      timeoutMs: 1000,
      prefersRevocations: true,
      applyLag: () => lag,
      onQueued: () => void woken++,
      onAbandoned: () => void givenUp++,
      timeoutFault: () => "timeout",
    });
  });

  const put = (value = "v", asker?: RequestContext) =>
    proposals.propose((id) => encodeCommand({ put: { key: bytes("k"), value: bytes(value) } }, id, undefined), asker);

  /** What raft is offered now, by id. */
  const offered = (answer: "accepted" | "dropped" = "accepted"): readonly bigint[] => {
    const batch = proposals.nextBatch();
    batch?.settle(answer);
    return idsOf(batch?.data ?? []);
  };

  test("of one turn leave together and in order, and wake the loop once", () => {
    void put();
    void put();
    expect(woken).toBe(1);
    expect(offered()).toEqual([1n, 2n]);
    expect(proposals.hasQueued).toBe(false);
  });

  test("that raft does not take go first the next time", () => {
    void put();
    expect(offered("dropped")).toEqual([1n]);
    void put();
    expect(offered()).toEqual([1n, 2n]);
  });

  test("are answered by the outcome with their id, once", async () => {
    const first = put();
    expect(proposals.isWaiting(1n)).toBe(true);
    proposals.settle(1n, OUTCOME);
    proposals.settle(1n, OUTCOME);
    expect(await first).toBe(OUTCOME);
    expect(proposals.isWaiting(1n)).toBe(false);
  });

  test("that are too large are turned away", async () => {
    await expect(put("v".repeat(2_000_000))).rejects.toThrow("request-too-large");
    expect(proposals.hasQueued).toBe(false);
  });

  test("are turned away while applying is far behind", async () => {
    lag = 5001;
    await expect(put()).rejects.toThrow("too-many-requests");
    expect(proposals.pending).toBe(0);
  });

  test("that revoke leases are preferred until it is twice as far behind", async () => {
    const revoke = () => proposals.propose(() => bytes(""), undefined, "LeaseRevoke");
    lag = 10_000;
    void revoke();
    expect(proposals.pending).toBe(1);
    lag++;
    await expect(revoke()).rejects.toThrow("too-many-requests");
  });

  test("that wait too long fail, the later ones later", async () => {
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

  test("that timed out before raft took them are never begun", async () => {
    const failed = expect(put("old")).rejects.toThrow("timeout");
    clock.advance(600);
    void put("new");
    clock.advance(700);
    await failed;
    expect(offered()).toEqual([2n]);
  });

  test("whose time passed while the process stood still are not begun before they are told so", async () => {
    const failed = expect(put()).rejects.toThrow("timeout");
    // No timer has run.
    clock.nowMs += 1000;
    expect(offered()).toEqual([]);
    await failed;
  });

  test("of a caller that is gone are not begun, and give back their room", async () => {
    const asker = { isCancelled: false };
    const failed = expect(put("old", asker)).rejects.toThrow("canceled");
    void put("new");
    asker.isCancelled = true;
    expect(offered("dropped")).toEqual([2n]);
    await failed;
    expect(proposals.pending).toBe(1);
  });

  test("that left and are wanted no more are made known, those that never left are not", async () => {
    const asker = { isCancelled: false };
    const queued = expect(put("v", asker)).rejects.toThrow("canceled");
    asker.isCancelled = true;
    clock.advance(250);
    await queued;
    expect(givenUp).toBe(0);
    const left = expect(put()).rejects.toThrow("timeout");
    offered();
    clock.advance(1250);
    await left;
    expect(givenUp).toBe(1);
  });

  test("that time out while they are on offer, and are dropped then, are not offered again", async () => {
    const failed = expect(put()).rejects.toThrow("timeout");
    const batch = proposals.nextBatch();
    clock.advance(1250);
    await failed;
    void put("new");
    batch?.settle("dropped");
    expect(offered()).toEqual([2n]);
  });

  test("that wait for a leader are bounded in bytes", async () => {
    const value = "v".repeat(1_000_000);
    const taken = Math.ceil(MAX_QUEUED_BYTES / 1_000_000);
    const waiting = Array.from({ length: taken + 10 }, () => put(value));
    const outcomes = Promise.allSettled(waiting);
    expect(proposals.pending).toBe(taken);
    expect(offered()).toHaveLength(17);
    const later = expect(put(value)).rejects.toThrow("stopped");
    expect(proposals.pending).toBe(taken + 1);
    proposals.fail("stopped");
    await later;
    const faults = (await outcomes).map((each) => each.status === "rejected" && (each.reason as DomainError).fault);
    expect(faults.slice(taken - 1)).toEqual(["stopped", ...Array.from({ length: 10 }, () => "too-many-requests")]);
  });

  test("that wait for a leader are bounded in number", async () => {
    const outcomes = Promise.allSettled(Array.from({ length: MAX_QUEUED_PROPOSALS }, () => put()));
    await expect(put()).rejects.toThrow("too-many-requests");
    proposals.fail("stopped");
    await outcomes;
  });

  test("all fail when the member stops, and later ones at once", async () => {
    const failed = expect(put()).rejects.toThrow("stopped");
    proposals.fail("stopped");
    await failed;
    await expect(put()).rejects.toThrow("stopped");
    expect(proposals.hasQueued).toBe(false);
  });
});
