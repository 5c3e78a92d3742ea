import type { Random } from "#/server/lib/base/prng.ts";
import { FEATURE_GATES } from "#/server/process/config/flags/feature-gates.ts";

/** The feature gates that affect a simulated member. */
const GATES = [
  "ApplyBeforeSync",
  "ClientRedirect",
  "FastElection",
  "FastLeaseKeepAlive",
  "LeaseCheckpoint",
  "PriorityRequest",
] as const;
type Gate = (typeof GATES)[number];

/**
 * The settings that vary from run to run. Some bugs only appear after a long period without faults, and others only
 * when faults are frequent.
 */
export interface Circumstances {
  readonly members: number;
  /** If set, the run builds a standby of this size and switches over, instead of changing single members. */
  readonly standbyMembers?: number;
  /** The one feature gate that differs from its default, if any. */
  readonly flippedGate: Gate | undefined;
  /** Whether the run has only faults that etcd rides out, and no membership changes. No client may then notice. */
  readonly isMild: boolean;
  readonly maxFaultIntervalMs: number;
  /** The percentage of faults that cut a living leader off. Its majority is otherwise rarely healthy enough to go on. */
  readonly handoverPercent: number;
  /** The percentage of the other faults that are process pauses. */
  readonly pausePercent: number;
  /** The percentage of the other faults that are slow or stalled disks. */
  readonly diskFaultPercent: number;
  readonly strictReconfigCheck: boolean;
  readonly preVote: boolean;
  /** The percentage of process starts with the feature gate EarlyCommit. */
  readonly earlyCommitPercent: number;
  readonly snapshotCount: number;
  readonly snapshotCatchUpEntries: number;
  readonly walSegmentBytes: number;
  /** The size that a snapshot counts as. With a large one, an absent member catches up from retained WAL segments. */
  readonly snapshotBytes: number;
  /** The minimum number of records at which a member saves its key index to the store. */
  readonly savedIndexRecords: number;
  readonly logTrimBytes: number;
}

/**
 * The settings of a mild run. With a tiny log, a short fault would end in a snapshot transfer or in many new segments,
 * which takes much longer than the fault.
 */
export const MILD_SETTINGS: Partial<Circumstances> = { snapshotCatchUpEntries: 5000, walSegmentBytes: 1 << 21 };

/** Returns a feature gate's value in a run. */
export function isGateOn({ flippedGate }: Circumstances, gate: Gate): boolean {
  return FEATURE_GATES[gate].default !== (gate === flippedGate);
}

/** Picks a random value for each setting. */
export function randomCircumstances(random: Random): Circumstances {
  const pick = <T>(choices: readonly [T, ...T[]]): T => choices[random.below(choices.length)] ?? choices[0];
  return {
    members: pick([1, 2, 3, 3, 3, 3, 4, 5]),
    flippedGate: random.below(4) === 0 ? pick(GATES) : undefined,
    isMild: random.below(6) === 0,
    maxFaultIntervalMs: pick([1000, 2000, 6000, 20_000]),
    handoverPercent: pick([0, 0, 0, 90]),
    pausePercent: pick([5, 5, 70]),
    diskFaultPercent: pick([10, 10, 60]),
    strictReconfigCheck: pick([true, false, false]),
    preVote: pick([true, true, true, false]),
    snapshotCount: pick([10, 25, 100]),
    snapshotCatchUpEntries: pick([0, 5, 20]),
    walSegmentBytes: pick([4096, 16_384, 65_536]),
    savedIndexRecords: pick([5, 50, 500]),
    earlyCommitPercent: pick([100, 100, 60]),
    snapshotBytes: pick([0, 1e9]),
    logTrimBytes: pick([Infinity, 1, 300]),
  };
}
