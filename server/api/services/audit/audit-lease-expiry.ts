import { LEASE_EXPIRY_METHOD } from "../../../state/policy/audit-line.ts";
import type { LeaseExpiry } from "../../../member/tasks/lease-expiry.ts";
import type { AuditLog } from "./audit-log.ts";
import { CallAuditor, isProposalRefusal } from "./call-auditor.ts";

/**
 * Records the leases that this member revokes as the leader because they have expired. The leader repeats a revocation
 * that was refused, so a refusal gets no line.
 */
export function auditLeaseExpiry(leases: Pick<LeaseExpiry, "onExpiry">, log: AuditLog): void {
  leases.onExpiry((ID, revocation) => {
    if (!log.hasRules) return;
    const auditor = new CallAuditor(log, LEASE_EXPIRY_METHOD, undefined, { ID });
    void revocation.then(
      (outcome) => {
        auditor.onApplied(outcome);
        return outcome.fault === undefined ? auditor.finish(undefined, undefined) : undefined;
      },
      (error: unknown) => {
        if (isProposalRefusal(error)) return undefined;
        auditor.onProposed();
        return auditor.finish(undefined, error);
      },
    );
  });
}
