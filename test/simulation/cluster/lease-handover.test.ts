import { expect, test } from "vitest";
import type { DomainError } from "../../../server/base/domain-error.ts";
import { FailingCluster } from "./failing-cluster.ts";

const LEASE = 7n;
const GRANT = { leaseGrant: { ID: LEASE, TTL: 3n } };
/** The TTL on the fastest of the members' clocks. */
const MIN_TTL_MS = 3000 / 1.03;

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
