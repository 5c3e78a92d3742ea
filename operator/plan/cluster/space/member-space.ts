import type { RunningMember } from "../../../types/cluster/running-member.ts";
import type { Observation, Pod } from "../observation.ts";

/** The share of the quota at which the operator warns, defragments and expands the volumes. */
export const LOW_SPACE_SHARE = 0.8;

const MEBIBYTE = 2 ** 20;

/** A voter that has reported its database's size and its quota. */
export interface SizedVoter extends RunningMember {
  readonly pod: Pod;
  readonly dbSizeQuota: number;
}

/** Returns the cluster's voters that have reported their sizes, sorted by ordinal. */
export function sizedVoters({ pods, recorded }: Observation): readonly SizedVoter[] {
  return pods
    .toSorted((a, b) => a.ordinal - b.ordinal)
    .flatMap((pod) => {
      const { process } = pod;
      if (process.kind !== "Running" || process.isLearner || process.clusterId !== recorded.clusterId) return [];
      const { dbSizeQuota = 0 } = process;
      return dbSizeQuota > 0 ? [{ ...process, dbSizeQuota, pod }] : [];
    });
}

/** Checks whether a member reports a NOSPACE alarm. An alarm on any member blocks writes to the whole cluster. */
export function hasNoSpaceAlarm({ errors }: RunningMember): boolean {
  return errors.some((error) => error.includes("NOSPACE"));
}

/** Returns the share of its quota that a member would still use after a defragmentation. */
export function shareInUse({ dbSizeInUse, dbSizeQuota }: SizedVoter): number {
  return dbSizeInUse / dbSizeQuota;
}

/** Formats bytes as a Kubernetes quantity, rounded up to whole mebibytes. */
export function sizeText(bytes: number): string {
  const mebibytes = Math.ceil(bytes / MEBIBYTE);
  return mebibytes % 1024 === 0 ? `${String(mebibytes / 1024)}Gi` : `${String(mebibytes)}Mi`;
}

/** Formats a share as a whole percentage, so that a message does not change with every write. */
export function percentText(share: number): string {
  return `${String(Math.floor(100 * share))}%`;
}
