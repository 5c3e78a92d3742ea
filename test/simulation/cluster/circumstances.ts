import type { Random } from "../../../server/base/prng.ts";

/**
 * The settings that vary from run to run. Some bugs only appear after a long period without faults, and others only
 * when faults are frequent.
 */
export interface Circumstances {
  readonly members: number;
  readonly maxFaultIntervalMs: number;
  /** The percentage of faults that are process pauses. */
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
  /** The minimum number of records at which a member saves its key index to the store. */
  readonly savedIndexRecords: number;
}

/** Picks a random value for each setting. */
export function randomCircumstances(random: Random): Circumstances {
  const pick = <T>(choices: readonly [T, ...T[]]): T => choices[random.below(choices.length)] ?? choices[0];
  return {
    members: pick([1, 3, 3, 3, 5]),
    maxFaultIntervalMs: pick([1000, 2000, 6000, 20_000]),
    pausePercent: pick([5, 5, 70]),
    diskFaultPercent: pick([10, 10, 60]),
    strictReconfigCheck: pick([true, false, false]),
    preVote: pick([true, true, true, false]),
    snapshotCount: pick([10, 25, 100]),
    snapshotCatchUpEntries: pick([0, 5, 20]),
    walSegmentBytes: pick([4096, 16_384, 65_536]),
    savedIndexRecords: pick([5, 50, 500]),
    earlyCommitPercent: pick([100, 100, 60]),
  };
}
