import { compareSnapshots } from "../../../types/backup/snapshot-position.ts";
import type { MemberSnapshot, Replacement } from "./replacement.ts";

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

/** Explains why a volume of the replaced cluster may hold the last copy of a write. Returns undefined if it holds none. */
export function lastCopyDoubt(replacement: Replacement, ordinal: number): string | undefined {
  const { promotion, volumes } = replacement;
  if (promotion) return promotion.compared.includes(ordinal) ? undefined : "the failover could not compare it";
  const snapshot = volumeSnapshot(replacement, ordinal);
  if (!volumes.includes(ordinal) || snapshot?.state === "Whole" || snapshot?.state === "Empty") return undefined;
  return snapshot
    ? `it has no whole snapshot (EtcdBackup ${snapshot.name}: ${snapshot.message})`
    : "it has no snapshot";
}
