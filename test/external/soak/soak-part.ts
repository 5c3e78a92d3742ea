import { setTimeout as sleep } from "node:timers/promises";
import type { Verdicts } from "#/test/support/harness/verdicts.ts";

const PROGRESS_INTERVAL_MS = 20_000;

/** The options of a call whose timeout only guards against a hang, because the machine may be busy. */
export const PATIENT = { timeoutMs: 60_000 } as const;

/** One part of the soak test. */
export interface SoakPart {
  /** The name that `--only` selects. */
  readonly name: string;
  /** The part's default duration, which is also its share of `--minutes`. */
  readonly minutes: number;
  run(context: SoakContext): Promise<void>;
}

/** What a part gets for its run. */
export interface SoakContext {
  readonly verdicts: Verdicts;
  /** An empty folder, which is removed after the part. */
  readonly folder: string;
  readonly durationMs: number;
  /** Whether the part should keep the files that it has outside `folder`. */
  readonly keep: boolean;
  /** Node options for the processes under test, which plant the fault that `--plant` names. Empty without that option. */
  readonly plantOptions: readonly string[];
}

interface Schedule {
  readonly durationMs: number;
  readonly minRounds: number;
  /** The rest after a round, as a share of its duration. It is shortened if `minRounds` would not fit otherwise. */
  readonly restShare?: number;
}

/**
 * Repeats a round until the time is over, and at least `minRounds` times, so that a slow machine takes longer but
 * proves as much. Each round returns a progress line, of which a few are printed. Resolves to the number of rounds.
 */
export async function repeatRounds(
  { durationMs, minRounds, restShare = 0 }: Schedule,
  runRound: (round: number) => Promise<string>,
): Promise<number> {
  const startMs = performance.now();
  let [round, printedMs] = [0, -Infinity];
  while (round < minRounds || performance.now() - startMs < durationMs) {
    const roundStartMs = performance.now();
    const progress = await runRound(round++);
    const roundMs = performance.now() - roundStartMs;
    await sleep(Math.max(0, Math.min(roundMs * restShare, durationMs / minRounds - roundMs)));
    if (performance.now() - printedMs < PROGRESS_INTERVAL_MS) continue;
    printedMs = performance.now();
    const seconds = `${((printedMs - startMs) / 1000).toFixed(0)} of ${(durationMs / 1000).toFixed(0)} s`;
    console.log(`  ${seconds}, round ${String(round)}: ${progress}`);
  }
  return round;
}
