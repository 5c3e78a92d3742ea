import { compareSnapshots } from "../../../types/backup/snapshot-position.ts";
import type { SnapshotVerdict } from "../../../types/backup/snapshot-verdict.ts";
import type { VolumeRow } from "../../../types/cluster/seeding-schema.ts";
import { MAY_GO, type Verdict } from "../../../types/cluster/volume-verdict.ts";
import type { Claim, Observation } from "../observation.ts";
import { volumeRole } from "../storage/volume-role.ts";
import type { MemberSnapshot, Replacement } from "./replacement.ts";

const SNAPSHOT_VERDICTS: Readonly<Partial<Record<SnapshotVerdict, Verdict>>> = {
  Whole: "SavedWhole",
  Partial: "SavedPartly",
  Empty: "Empty",
};

/** Returns the rows with which a replacement begins. `judge` gets the volumes that hold the cluster's data. */
export function firstRows(
  observation: Observation,
  judge: (claim: Claim) => Pick<VolumeRow, "verdict" | "backup">,
): readonly VolumeRow[] {
  return observation.claims.map((claim) => {
    const [role, row] = [volumeRole(observation, claim), { ordinal: claim.ordinal, uid: claim.uid }];
    if (role === "Kept" || role === "Foreign") return { ...row, verdict: "Unknown" };
    return role === "Empty" ? { ...row, verdict: "Empty" } : { ...row, ...judge(claim) };
  });
}

/**
 * Returns the replacement's rows with the verdicts of their snapshots. A verdict follows its snapshot until the operator
 * has acted on it. An empty volume that a new member has joined loses its row.
 */
export function volumeRows({ replacement, claims, members = [] }: Observation): readonly VolumeRow[] {
  if (!replacement) return [];
  return replacement.volumes.flatMap((row) => {
    const { ordinal, uid } = row;
    const isInPlace =
      ordinal !== replacement.ordinal && claims.some((claim) => claim.uid === uid && !claim.terminating);
    if (isInPlace && row.verdict === "Empty" && members.some((member) => member.ordinal === ordinal)) return [];
    if (MAY_GO[row.verdict] && (row.verdict !== "SavedWhole" || !isInPlace)) return row;
    const snapshot =
      replacement.snapshots.find(({ name, state }) => name === row.backup && state === "Whole") ??
      volumeSnapshot(replacement, ordinal);
    const verdict = SNAPSHOT_VERDICTS[snapshot?.state ?? "Pending"] ?? "Unknown";
    return { ordinal, uid, verdict, ...(snapshot && { backup: snapshot.name }) };
  });
}

/** Returns the verdict on a volume in the replacement. One without a row stays. */
export function rowVerdict(observation: Observation, claim: Claim): Verdict {
  if (volumeRole(observation, claim) === "Empty") return "Empty";
  return volumeRows(observation).find(({ uid }) => uid === claim.uid)?.verdict ?? "Unknown";
}

/** Lists the whole snapshots, the one with the newest data first. The partial ones of `namedOrdinal` count too. */
export function newestFirst(snapshots: readonly MemberSnapshot[], namedOrdinal?: number): readonly MemberSnapshot[] {
  return snapshots
    .filter(({ state, ordinal }) => state === "Whole" || (state === "Partial" && ordinal === namedOrdinal))
    .toSorted((a, b) => compareSnapshots(b, a));
}

/** Finds the snapshot that the replacement has requested of a volume. */
export function volumeSnapshot({ snapshots }: Replacement, ordinal: number): MemberSnapshot | undefined {
  return snapshots.find((snapshot) => snapshot.fromVolume && snapshot.ordinal === ordinal);
}
