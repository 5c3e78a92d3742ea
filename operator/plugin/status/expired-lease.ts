import { setTimeout as sleep } from "node:timers/promises";
import { leaseKind } from "../../kube/kinds.ts";
import { isFault } from "../../kube/kube-error.ts";
import { LEASE_NAME } from "../../types/names.ts";
import type { Session } from "../session.ts";

/** The longest wait for a renewal of a Lease that looks expired. A running operator renews it more often. */
const RENEWAL_WAIT_MAX_MS = 5000;

/** An operator's Lease. */
export interface OperatorLease {
  /** `namespace/name`. */
  readonly key: string;
  readonly renewedMs: number;
  readonly durationMs: number;
}

/**
 * Returns the most recent of the operators' Leases if all of them have expired. Returns undefined if an operator is
 * running, and also if that is unknown: the user may not list Leases, or leader election is off.
 */
export async function expiredLease(session: Session): Promise<OperatorLease | undefined> {
  const lease = await newestLease(session);
  if (!lease || Date.now() - lease.renewedMs <= lease.durationMs) return undefined;
  // This machine's clock may be ahead of the operator's, so only a missing renewal is proof.
  await sleep(Math.min(lease.durationMs, RENEWAL_WAIT_MAX_MS));
  return (await newestLease(session))?.renewedMs === lease.renewedMs ? lease : undefined;
}

async function newestLease({ client }: Session): Promise<OperatorLease | undefined> {
  const list = await client
    .list(leaseKind, { fieldSelector: `metadata.name=${LEASE_NAME}` })
    .catch((error: unknown) => {
      if (!isFault(error, "Forbidden", "NotFound")) throw error;
    });
  const leases = list?.items.map(({ metadata, spec }) => ({
    key: `${metadata.namespace ?? ""}/${metadata.name}`,
    renewedMs: new Date(spec?.renewTime ?? 0).getTime(),
    durationMs: (spec?.leaseDurationSeconds ?? 0) * 1000,
  }));
  return leases?.toSorted((a, b) => b.renewedMs - a.renewedMs)[0];
}
