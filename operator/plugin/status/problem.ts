/**
 * How bad a problem is, the worst first.
 * - Critical: the cluster does not serve, or its data is in danger.
 * - Unknown: the cluster's state cannot be confirmed.
 * - Degraded: the cluster serves, but has lost redundancy or cannot reach its spec.
 * - Warning: a backup, a user, a standby or a setting is not in order.
 */
export const SEVERITIES = ["Critical", "Unknown", "Degraded", "Warning"] as const;

export type Severity = (typeof SEVERITIES)[number];

/** Something that needs a person. */
export interface Problem {
  readonly severity: Severity;
  readonly reason: string;
  /** The kind and the name of the object that has the problem, such as `pod/x-0`. Undefined for the cluster itself. */
  readonly subject?: string;
  readonly message: string;
  /** Undefined if the message already includes the remedy. */
  readonly remedy?: string | undefined;
  /** The command to run next. It only reads, opens an editor, asks first, or does what the remedy says. */
  readonly command: string;
}
