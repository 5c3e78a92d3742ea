import type { ByteString } from "../../lib/base/byte-string.ts";

/** The maximum number of entries under `limits`. */
export const MAX_LIMIT_ENTRIES = 2000;
/** The maximum number of audit rules. Each audited call is compared with all of them. */
export const MAX_AUDIT_RULES = 100;
/** The maximum length in bytes of a prefix, of a user name, and of a tenant's path segment. */
export const MAX_NAME_BYTES = 256;

/** The limits on stored data. They apply only to prefixes, because the store does not record who wrote a key. */
export const QUOTA_NAMES = ["bytes", "keys"] as const;
/** The limits on traffic. Each member counts them separately. */
export const RATE_NAMES = ["requestsPerSecond", "readBytesPerSecond", "writeBytesPerSecond", "watches"] as const;
/** The limits that apply only to users. A lease belongs to no prefix. */
export const USER_LIMIT_NAMES = ["leases"] as const;
/** The names of all limits, as the policy file and the metrics spell them. */
export const LIMIT_NAMES = [...QUOTA_NAMES, ...RATE_NAMES, ...USER_LIMIT_NAMES] as const;
/** One of `LIMIT_NAMES`. */
export type LimitName = (typeof LIMIT_NAMES)[number];

/** The limits of one entry. An entry without limits only measures. */
export type Limits = Readonly<Partial<Record<LimitName, number>>>;

/** One entry under `limits`. `eachUnder` gives every path segment after its prefix separate limits. */
export type LimitEntry =
  | { readonly kind: "prefix" | "eachUnder"; readonly prefix: ByteString; readonly limits: Limits }
  | { readonly kind: "user"; readonly user: string; readonly limits: Limits };

/** The kinds of call that an audit rule can select. */
export const AUDIT_OPERATIONS = ["Read", "Write", "Admin", "Login", "Denied"] as const;
/** One of `AUDIT_OPERATIONS`. */
export type AuditOperation = (typeof AUDIT_OPERATIONS)[number];

/** Selects calls for the audit log. A call must match every field that is set. */
export interface AuditRule {
  readonly prefix: ByteString | undefined;
  readonly user: string | undefined;
  readonly operations: readonly AuditOperation[];
}

/**
 * The contents of a policy file. A member enforces its policy before it proposes a request. The outcome of a log entry
 * never depends on the policy, because members with different files would diverge.
 */
export interface Policy {
  readonly limits: readonly LimitEntry[];
  readonly auditRules: readonly AuditRule[];
}
