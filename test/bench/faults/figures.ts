import { acknowledgedPuts, type Call, type History } from "./history.ts";
import { SLOW_CALL_MS } from "./workload.ts";

/** The label of each figure, in the order of the columns. */
export const LABELS = {
  calls: "calls",
  failedCalls: "failed calls",
  failedPercent: "failed calls, %",
  failedReads: "failed reads",
  lostLeases: "lost leases",
  watchSilenceSeconds: "longest watch silence, s",
  writeGapSeconds: "longest write gap, s",
  slowCalls: `calls over ${String(SLOW_CALL_MS)} ms`,
  slowestCallSeconds: "slowest call, s",
  failedAfterExit: "failed calls that began after the exit",
  exitSeconds: "time to exit, s",
} as const;

export type Figure = keyof typeof LABELS;
export type FaultFigures = Readonly<Partial<Record<Figure, number>>>;

/** The time from the start of a fault until all members serve again. */
export interface Period {
  readonly startMs: number;
  readonly endMs: number;
  /** The time at which a killed member had exited. */
  readonly killedMs?: number;
}

/** Returns the figures of the calls and the silences that began in the period. */
export function historyFigures(history: History, period: Period): FaultFigures {
  const calls = callsIn(history, period);
  const failed = calls.filter(({ error }) => error !== undefined);
  const durationsMs = calls.map(({ startMs, atMs }) => atMs - startMs);
  const { killedMs } = period;
  return {
    calls: calls.length,
    failedCalls: failed.length,
    failedPercent: (100 * failed.length) / calls.length,
    failedReads: failed.filter(({ kind }) => kind === "get").length,
    lostLeases: history.holders.filter(({ isLeaseLost }) => isLeaseLost).length,
    watchSilenceSeconds: Math.max(...history.holders.map(({ events }) => longestGapMs(events, period))) / 1000,
    writeGapSeconds: longestGapMs(acknowledgedPuts(history), period) / 1000,
    slowCalls: durationsMs.filter((durationMs) => durationMs > SLOW_CALL_MS).length,
    slowestCallSeconds: Math.max(...durationsMs) / 1000,
    ...(killedMs !== undefined && { failedAfterExit: failed.filter(({ startMs }) => startMs > killedMs).length }),
  };
}

/** Counts the failed calls of the period by their kind and error. */
export function failureCounts(history: History, period: Period): Readonly<Record<string, number>> {
  const counts: Record<string, number> = {};
  for (const { kind, error } of callsIn(history, period)) {
    if (error === undefined) continue;
    // Addresses and durations would make each message unique.
    const failure = `${kind}: ${error.replaceAll(/\d[\d.:]+/g, "N")}`;
    counts[failure] = (counts[failure] ?? 0) + 1;
  }
  return counts;
}

/** Returns the calls that began in the period. */
export function callsIn({ calls }: Pick<History, "calls">, period: Period): readonly Call[] {
  return calls.filter(({ startMs }) => startMs >= period.startMs && startMs <= period.endMs);
}

/** A gap that is still open at the end of the period counts until the next observation. */
function longestGapMs(observations: readonly { readonly atMs: number }[], { startMs, endMs }: Period): number {
  const timesMs = observations.map(({ atMs }) => atMs).toSorted((a, b) => a - b);
  const during = timesMs.filter((atMs) => atMs > startMs && atMs <= endMs);
  const endsMs = [...during, timesMs.find((atMs) => atMs > endMs) ?? endMs];
  return Math.max(...endsMs.map((atMs, index) => atMs - (endsMs[index - 1] ?? startMs)));
}
