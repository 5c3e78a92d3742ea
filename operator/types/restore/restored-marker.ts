/**
 * The content of the marker file that a restore writes next to the restored data. It informs the operator and the
 * member that starts on the data.
 */
export interface RestoredMarker {
  readonly clusterUid: string;
  /** A description of the backup for messages: its key and its store. */
  readonly backup: string;
  readonly key: string;
  readonly memberName: string;
  readonly sha256: string;
  readonly sizeBytes: number;
  readonly revision: number;
  readonly compactRevision: number;
  readonly hashKV: number;
  readonly restoredAt: string;
}

/**
 * The amount by which a restore raises the revision, as etcd's documentation recommends. It is meant to
 * exceed the number of writes between a backup and its restore.
 */
export const REVISION_BUMP = 1_000_000_000;

/**
 * The further amount for a site that starts again in spite of its successor. It may never have seen that cluster, whose
 * revision has jumped at the failover and at each restore or recovery since. This leaves room for a thousand of those.
 */
export const SUCCESSOR_BUMP = 1000 * REVISION_BUMP;
