/** A PersistentVolumeClaim that is not bound to a volume. */
export interface UnboundClaim {
  /** Pending or Lost. */
  readonly phase: string;
  readonly className?: string;
  /** Whether the claim names a volume or a snapshot, as after the restore of a namespace. */
  readonly hasSource?: boolean;
  /** Whether the latest warning about the claim says that no volume could be provisioned. */
  readonly hasProvisioningFailed?: boolean;
  /** Whether the claim's volume is provisioned only once its pod has a node. */
  readonly isWaitingForPod?: boolean;
  /** The explanation from the claim's events. */
  readonly report?: string;
}

/** The state of a bound claim whose volume is smaller than the spec requests. */
export interface Expansion {
  readonly desiredSize: string;
  /**
   * - Unrequested: the claim does not request more than it has.
   * - Requested: the storage provider has yet to expand the volume.
   * - FileSystemPending: the volume has grown, and the node has yet to grow its file system.
   * - Failed: the claim's status reports an error.
   */
  readonly stage: "Unrequested" | "Requested" | "FileSystemPending" | "Failed";
  /** When the operator requested the size, or when the claim's resize conditions last changed if that is later. */
  readonly sinceMs?: number;
  /** The explanation from the claim's conditions and events. */
  readonly report?: string;
}
