/** The state of the limits and audit rules of a cluster whose spec has some, or whose pods still mount the file. */
export interface ObservedPolicy {
  /** False once the last entry has been removed from the spec. */
  readonly isRequested: boolean;
  /** The SHA-256 of the file that the spec produces, or the mistake in the spec. */
  readonly desired: { readonly checksum: string } | { readonly error: string };
  /** Whether the ConfigMap holds a valid file with entries. It stays in force while the spec has a mistake. */
  readonly hasStoredPolicy: boolean;
  /** Whether the pod template mounts a ConfigMap that does not exist, so that a new pod could not start. */
  readonly isConfigMissing: boolean;
  /** Whether an entry or a rule has the field `user`. */
  readonly namesUsers: boolean;
}
