/**
 * The marker file that a restore leaves beside its data, to distinguish that data from leftovers. It names the cluster
 * and the backup.
 */
export interface RestoredMarker {
  readonly clusterUid: string;
  readonly backup: string;
  /** The first revision of the new cluster, if a promotion has made the data from the volume's own member. */
  readonly promotedRevision?: number;
  /** How many of the revisions that the operator had seen the promoted member lacked, if any. */
  readonly lackedRevisions?: number;
}

/**
 * Parses the marker file. Throws a SyntaxError that describes the problem if it is invalid. Unknown fields are ignored.
 */
export function parseRestoredMarker(text: string): RestoredMarker {
  const value: unknown = JSON.parse(text);
  const { clusterUid, backup, promotedRevision, lackedRevisions } = (value ?? {}) as Readonly<Record<string, unknown>>;
  if (typeof clusterUid !== "string" || clusterUid === "") throw new SyntaxError("clusterUid is missing or invalid");
  return {
    clusterUid,
    backup: typeof backup === "string" ? backup : "an unnamed backup",
    ...(typeof promotedRevision === "number" && { promotedRevision }),
    ...(typeof lackedRevisions === "number" && { lackedRevisions }),
  };
}
