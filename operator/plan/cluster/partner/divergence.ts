import type { SiteReport } from "../../../types/cluster/running-member.ts";
import type { HexId } from "../../../types/hex-id.ts";
import { volumeMemberId } from "../member-pod.ts";
import type { Member, Process } from "../observation.ts";

/** What is known about the member whose data a standby's volume holds. */
export interface StandbyVolume {
  readonly pod: string;
  readonly memberId: HexId | undefined;
  /** Whether the member has found that it has entries that the primary's history lacks. */
  readonly isDiverged: boolean;
  /** Whether its peers have told the member of its removal. */
  readonly wasToldOfRemoval: boolean;
}

/** Describes the member on a pod's volume, if the pod's process reports one. */
export function standbyVolume(pod: string, process: Process): StandbyVolume | undefined {
  const memberId = volumeMemberId({ process });
  if (memberId === undefined || process.kind === "Unreachable") return undefined;
  return { pod, memberId, isDiverged: process.diverged === true, wasToldOfRemoval: process.kind === "Waiting" };
}

/**
 * Names the standby's pods whose history is not part of the primary's, although the cluster ID is the same. That happens
 * if the primary comes back from older volumes. Revisions prove nothing, because such a primary can write past them.
 *
 * A member finds a divergence itself if the primary knows it. A primary from before the member joined does not, and
 * lists it neither as a member nor as removed. `listed` is the member list, and `reports` are the primary's.
 */
export function divergedPods(
  volumes: readonly StandbyVolume[],
  listed: readonly Member[] | undefined,
  reports: readonly SiteReport[],
): readonly string[] {
  const known = new Set([
    ...(listed ?? []).map(({ id }) => id),
    ...reports.flatMap(({ members, removed }) => [...members, ...removed]),
  ]);
  const listsRemovals = reports.length > 0;
  const isUnknown = ({ memberId, wasToldOfRemoval }: StandbyVolume): boolean =>
    listed !== undefined && memberId !== undefined && !known.has(memberId) && (listsRemovals || !wasToldOfRemoval);
  return volumes.filter((volume) => volume.isDiverged || isUnknown(volume)).map(({ pod }) => pod);
}
