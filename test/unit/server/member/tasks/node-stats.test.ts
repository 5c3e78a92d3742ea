import { create } from "@bufbuild/protobuf";
import { describe, expect, test, vi } from "vitest";
import { RangeRequestSchema } from "#/server/lib/proto/gen/rpc_pb.js";
import { ApplyStats } from "#/server/member/tasks/apply-stats.ts";
import { HeartbeatMonitor } from "#/server/consensus/driver/heartbeat-monitor.ts";
import { NodeStats } from "#/server/member/tasks/node-stats.ts";
import { InternalRaftRequestSchema } from "#/server/lib/proto/gen/raft_internal_pb.js";
import { MessageType, type Message } from "#/server/lib/proto/raft-message.ts";
import { makeMessage } from "#/server/consensus/raft/make-message.ts";
import { ManualClock } from "#/test/support/time/manual-clock.ts";

describe("ApplyStats", () => {
  test.each([
    ["Put", { put: {} }],
    ["DeleteRange", { deleteRange: {} }],
    ["ClusterMemberAttrSet", { clusterMemberAttrSet: {} }],
    ["AuthUserAdd", { authUserAdd: {} }],
    ["unknown", {}],
  ])("records an operation under etcd's name: %s", (name, fields) => {
    const stats = new ApplyStats();
    stats.onApplied(create(InternalRaftRequestSchema, { header: { ID: 1n }, ...fields }), undefined, 1);
    expect(stats.operations.map(({ operation }) => operation)).toEqual([name]);
  });

  test("counts faults other than a compacted revision as failures, and requests above the threshold as slow", () => {
    const stats = new ApplyStats(100);
    const request = create(InternalRaftRequestSchema, { put: {} });
    stats.onApplied(request, undefined, 100);
    stats.onApplied(request, "compacted", 101);
    stats.onApplied(request, "lease-not-found", 1);
    const [put] = stats.operations;
    expect([put?.succeeded.count, put?.failed.count, stats.slowCount]).toEqual([2, 1, 1]);
  });
});

test("ApplyStats reports slow requests to its listener", () => {
  const slowRequests: unknown[] = [];
  const stats = new ApplyStats(100, (...slow) => slowRequests.push(slow));
  const request = create(RangeRequestSchema);
  const entry = create(InternalRaftRequestSchema, { put: {} });
  stats.reportIfSlow(request, 100, "fast");
  stats.reportIfSlow(request, 101, "slow");
  stats.onApplied(entry, "lease-not-found", 102);
  expect(slowRequests).toEqual([
    [request, 101, "slow"],
    [entry, 102, expect.objectContaining({ fault: "lease-not-found" })],
  ]);
});

describe("NodeStats", () => {
  test("measures the duration of successful operations in seconds", async () => {
    const clock = new ManualClock();
    const stats = new NodeStats({ nowMs: () => clock.monotonicMs() });
    const { commitSeconds } = stats.disk;
    await stats.timed(commitSeconds, async () => {
      clock.advance(1500);
    });
    const failing = stats.timed(commitSeconds, () => Promise.reject(new Error("a disk")));
    await expect(failing).rejects.toThrow("a disk");
    expect([commitSeconds.count, commitSeconds.sum]).toEqual([1, 1.5]);
  });

  test("counts lease changes, counts failed promotions by cause, and keeps the latest result of each health check", () => {
    const stats = new NodeStats();
    stats.onApplyEvents([
      { kind: "lease-granted", id: 1n, ttlSeconds: 5 },
      { kind: "lease-granted", id: 2n, ttlSeconds: 6 },
      { kind: "lease-revoked", id: 1n },
    ]);
    stats.consensus.onPromotionFailed("learner-not-ready");
    stats.consensus.onPromotionFailed("learner-not-ready");
    stats.onHealthCheck("readyz", "non_learner", false);
    stats.onHealthCheck("readyz", "non_learner", true);
    expect([stats.leases.granted, stats.leases.revoked, stats.leases.ttlSeconds.sum]).toEqual([2, 1, 11]);
    expect([...stats.consensus.failedPromotions]).toEqual([["learner-not-ready", 2]]);
    expect([...stats.health.checks.values()]).toEqual([
      { probe: "readyz", name: "non_learner", isHealthy: true, successes: 1, failures: 1 },
    ]);
  });
});

test("a heartbeat is late if the same leader sent the previous one to that peer more than two ticks earlier", () => {
  const clock = new ManualClock();
  const [{ log }, warn] = [new NodeStats(), vi.fn()];
  const monitor = new HeartbeatMonitor(100, log, { warn } as never);
  const send = (to: bigint, type: Message["type"] = MessageType.Heartbeat): void => {
    monitor.onSending(makeMessage({ type, to }), clock);
  };
  send(2n);
  clock.advance(200);
  send(2n);
  clock.advance(201);
  send(3n);
  send(2n, MessageType.App);
  expect(log.lateHeartbeats).toBe(0);
  send(2n);
  expect(log.lateHeartbeats).toBe(1);
  monitor.reset();
  clock.advance(1000);
  send(2n);
  expect(log.lateHeartbeats).toBe(1);
  expect(warn).toHaveBeenCalledExactlyOnceWith(expect.stringContaining("failed to send out heartbeat on time"), {
    to: "2",
    "heartbeat-interval": "100ms",
    "expected-duration": "200ms",
    "exceeded-duration": "1ms",
  });
});

test("a scrape before the log has opened finds no pending proposals and no retained segments", () => {
  const { consensus, log } = new NodeStats();
  expect([consensus.pendingProposals(), log.retainedBytes()]).toEqual([0, 0]);
});

test("healthy and unhealthy results of the health endpoint are counted separately", () => {
  const stats = new NodeStats();
  for (const isHealthy of [true, false, false]) stats.onHealth(isHealthy);
  expect(stats.health).toMatchObject({ successes: 1, failures: 2 });
});
