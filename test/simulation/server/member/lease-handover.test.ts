import { describe, expect, test } from "vitest";
import { DomainError } from "#/server/lib/base/domain-error.ts";
import type { Node } from "#/server/member/assembly/node.ts";
import { FailingCluster } from "./failing-cluster.ts";

const LEASE = 7n;
const GRANT = { leaseGrant: { ID: LEASE, TTL: 3n } };
/** The TTL on the fastest of the members' clocks. */
const MIN_TTL_MS = 3000 / 1.03;

/**
 * Renews the lease on one member for `lengthMs`, and waits until another member has deleted it. Returns the time from the
 * sending of the last acknowledged renewal to the deletion.
 */
async function lifeAfterRenewals(cluster: FailingCluster, renewer: Node, observer: Node, lengthMs: number) {
  const { time } = cluster;
  let acknowledgedSentMs = Number.NaN;
  const context = { isCancelled: false };
  for (const endMs = time.nowMs + lengthMs; time.nowMs < endMs; await cluster.advance(20)) {
    const sentMs = time.nowMs;
    renewer.leases.renew(LEASE, context).then(
      () => (acknowledgedSentMs = sentMs),
      (error: unknown) => expect(error).toBeInstanceOf(DomainError),
    );
  }
  await cluster.advanceUntil(() => observer.machine.lessor.lookup(LEASE) === undefined);
  return time.nowMs - acknowledgedSentMs;
}

describe.each([1, 2, 3])("with seed %i", (seed) => {
  test("a lease that a new leader applies late outlives the last renewal by its predecessor", async () => {
    const cluster = await FailingCluster.started(seed, { hasEarlyCommit: false });
    // An earlier lease keeps the leader's renewal window open.
    await cluster.write({ leaseGrant: { ID: 1n, TTL: 100n } });
    await cluster.advance(600);
    const { leader, followers } = cluster;
    const { commitIndex } = leader.node!.raftStatus;
    cluster.network.isDropped = ({ from, commit }) => from === leader.id && commit > commitIndex;
    await cluster.write(GRANT, cluster.members.indexOf(leader));
    cluster.setLinks(leader, false);
    for (const { peerUrl } of followers) cluster.network.refuse(peerUrl, leader.peerUrl);
    expect(await lifeAfterRenewals(cluster, leader.node!, followers[0]!.node!, 2500)).toBeGreaterThan(MIN_TTL_MS);
  });

  // A transfer delays the leader's quorum check, so that it steps down up to three election timeouts after the cut.
  test.each([undefined, 900, 1750])(
    "a lease outlives the last renewal by a leader behind a refusing firewall (transfer at %s ms)",
    async (transferMs) => {
      const cluster = await FailingCluster.started(seed);
      const { leader, followers } = cluster;
      await cluster.write(GRANT);
      await cluster.advance(1000);
      cluster.setLinks(leader, false);
      for (const { peerUrl } of followers) cluster.network.refuse(peerUrl, leader.peerUrl);
      const transfer = () => void leader.node!.transferLeader(followers[0]!.id!).catch(() => undefined);
      if (transferMs !== undefined) cluster.time.after(transferMs, transfer);
      expect(await lifeAfterRenewals(cluster, leader.node!, followers[0]!.node!, 4000)).toBeGreaterThan(MIN_TTL_MS);
    },
  );
});

// The leader checks for expired leases every 500 ms, so the phase decides whether it proposes the revocation in time.
test.each([0, 100, 200, 300, 400])(
  "a renewal of an expiring lease, while the followers pause, is refused or lasts for the TTL (phase %i ms)",
  async (phaseMs) => {
    const cluster = await FailingCluster.started(1);
    const node = cluster.leader.node!;
    await cluster.advance(2500 + phaseMs);
    await cluster.write(GRANT);
    await cluster.advance(2750);
    for (const { process } of cluster.followers) {
      process!.pause(700);
      process!.impairDisk({ lengthMs: 1000 });
    }
    await cluster.advance(400);
    const sentMs = cluster.time.nowMs;
    const renewal = node.leases.renew(LEASE, { isCancelled: false }).catch(({ fault }: DomainError) => fault);
    const outcome = await cluster.runToCompletion(renewal);
    await cluster.advanceUntil(() => node.machine.lessor.lookup(LEASE) === undefined);
    expect(outcome).toBe(cluster.time.nowMs - sentMs > MIN_TTL_MS ? 3 : "lease-not-found");
  },
);
