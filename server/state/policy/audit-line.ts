/** Every audit line starts with this text. It tells audit lines from the ordinary log when both share a stream. */
export const AUDIT_LINE_START = '{"kind":"audit",';

/** The `method` of the line that the leader writes when it revokes an expired lease. */
export const LEASE_EXPIRY_METHOD = "LeaseExpiry";

/** What a call does with a key. `grant` and `revoke` change a role's permission for it. */
export type KeyAction = "put" | "delete" | "read" | "grant" | "revoke";

/**
 * The outcome of a call. `Unchanged` is a successful put, deletion or transaction that changed no key. `Unknown` is a
 * change that failed for its client, but that the cluster may still apply.
 */
export type AuditResult = "OK" | "Unchanged" | "Denied" | "Failed" | "Unknown";

/** A key or a range in an audit line. The keys are in the form of `keyText`. */
export interface AuditKey {
  readonly action: KeyAction;
  readonly key: string;
  /** As in etcd's requests, a single zero byte means that the range has no end. */
  readonly rangeEnd?: string;
  /** Set if the line has only the start of a long key. */
  readonly truncated?: true;
}

/** Summarizes the keys that did not fit into a line. */
export interface OmittedKeys {
  readonly count: number;
  /** How many of them have the action `delete`. */
  readonly deletions: number;
  /** The lowest and the highest key. A range without an end has no highest key. */
  readonly first: string;
  readonly last?: string;
}

interface LineHeader {
  readonly kind: "audit";
  readonly time: string;
  readonly member: string;
}

/** The line for one call. */
export interface CallLine extends LineHeader {
  readonly user?: string;
  readonly certificate?: string;
  readonly address?: string;
  readonly method: string;
  readonly result: AuditResult;
  readonly error?: string;
  readonly revision?: number;
  /** The number of keys that the call changed, including those that no rule selects. */
  readonly changed?: number;
  readonly branch?: "success" | "failure";
  /** The user, role, member or lease that the call is about. */
  readonly target?: Readonly<Record<string, string>>;
  readonly keys?: readonly AuditKey[];
  readonly omitted?: OmittedKeys;
}

/** The line that reports how many lines a member has dropped since its previous report. */
export interface DroppedLine extends LineHeader {
  readonly dropped: number;
}

/** One line of the audit log. */
export type AuditLine = CallLine | DroppedLine;
