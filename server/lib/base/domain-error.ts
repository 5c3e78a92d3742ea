/**
 * The names of all failures that a caller must expect. Each has exactly one encoding on the wire
 * (`rpc/fault-status.ts`). The names follow the ErrGRPC names in etcd's rpctypes.
 */
export type Fault =
  | "empty-key"
  | "key-not-found"
  | "value-provided"
  | "lease-provided"
  | "too-many-ops"
  | "duplicate-key"
  | "invalid-client-api-version"
  | "invalid-sort-option"
  | "compacted"
  | "future-revision"
  | "no-space"
  /** A write would exceed a quota of the policy file. */
  | "quota-exceeded"
  /** A request exceeds a rate limit of the policy file, or a watch exceeds its limit on watches. */
  | "rate-limited"
  | "too-many-watches"
  | "lease-not-found"
  | "lease-exist"
  | "lease-ttl-too-large"
  | "watch-canceled"
  | "member-exist"
  | "peer-url-exist"
  | "member-not-enough-started"
  | "member-bad-urls"
  | "member-not-found"
  | "member-not-learner"
  | "learner-not-ready"
  | "too-many-learners"
  | "standby-refused"
  /** The membership changed between the validation of a membership change and its application. */
  | "members-changed"
  | "cluster-id-mismatch"
  | "request-too-large"
  | "response-too-large"
  | "too-many-requests"
  | "root-user-not-exist"
  | "root-role-not-exist"
  | "user-already-exist"
  | "user-empty"
  | "user-not-found"
  | "role-already-exist"
  | "role-not-found"
  | "role-empty"
  | "auth-failed"
  | "no-password-user"
  | "permission-not-given"
  | "permission-denied"
  | "role-not-granted"
  | "permission-not-granted"
  | "auth-not-enabled"
  | "invalid-auth-token"
  | "invalid-auth-management"
  | "auth-old-revision"
  /** Auth was enabled under a stream that has no credentials for its keys. */
  | "login-needed"
  /** The password with which a watch stream began has changed. */
  | "password-changed"
  /** A watch has lost its permission, and its client learns that only if it creates the stream's watches again. */
  | "watch-revoked"
  /** The operator has yet to correct the users of restored data. */
  | "clients-held"
  | "no-leader"
  /** The member is impaired, and the request has had no effect. */
  | "impaired"
  /** The same, in the only form for which etcd's Go client repeats a write. */
  | "not-submitted"
  /** The member cannot read a record that the request needs. */
  | "damaged"
  | "not-leader"
  | "leader-changed"
  | "not-capable"
  | "stopped"
  | "timeout"
  | "timeout-leader-fail"
  | "timeout-connection-lost"
  | "timeout-wait-applied"
  | "timeout-leader-transfer"
  | "not-enough-started"
  | "unhealthy"
  | "corrupt"
  | "not-supported-for-learner"
  | "bad-leader-transferee"
  | "not-primary-lessor"
  | "canceled"
  | "deadline-exceeded"
  | "wrong-downgrade-version-format"
  | "invalid-downgrade-target-version"
  | "downgrade-in-process"
  | "no-inflight-downgrade"
  | "cluster-version-unavailable"
  /** A bug prevented every member from applying the request. */
  | "not-applied";

/** A failure that the caller must expect. Never use it for bugs, which are reported by assertions. */
export class DomainError extends Error {
  override readonly name = "DomainError";
  readonly fault: Fault;
  /**
   * Extra text that is appended to the fault's standard message. Use it only for faults whose exact message etcd's
   * clients do not compare.
   */
  readonly detail: string | undefined;
  constructor(fault: Fault, options?: ErrorOptions & { readonly detail?: string }) {
    super(fault, options);
    this.fault = fault;
    this.detail = options?.detail;
  }
}
