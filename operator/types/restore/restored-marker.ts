/** What a restore leaves beside the data, for the member that takes them over and for the operator. */
export interface RestoredMarker {
  readonly clusterUid: string;
  /** For sentences: key and store. */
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

/** An in-place restore raises the revision by this much, as etcd's manual advises: more than is written between a backup and its restore. */
export const REVISION_BUMP = 1_000_000_000;
