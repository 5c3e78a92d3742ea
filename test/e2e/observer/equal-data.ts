/** The HashKV result of one member. */
export interface MemberHash {
  readonly member: string;
  /** The revision up to which the hash was computed. */
  readonly revision: number;
  readonly hash: number;
  readonly compactRevision: number;
}

/** Checks invariant I6: at the end, all members have the same data at the same revision. Returns the violations. */
export function equalData(hashes: readonly MemberHash[]): readonly string[] {
  if (hashes.length === 0) return ["no member gave a hash of its data"];
  const distinctHashes = new Set(
    hashes.map(({ revision, hash, compactRevision }) => `${revision}/${hash}/${compactRevision}`),
  );
  if (distinctHashes.size === 1) return [];
  const rows = hashes.map(
    ({ member, hash, revision, compactRevision }) =>
      `${member} has ${String(hash)} at ${String(revision)} (compacted at ${String(compactRevision)})`,
  );
  return [`the data differ: ${rows.join(", ")}`];
}
