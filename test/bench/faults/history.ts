/** A finished call. A put writes the key that is named after its number, so no key is written twice. */
export interface Call {
  readonly kind: "put" | "get";
  /** The position in the schedule, from 0. */
  readonly number: number;
  readonly startMs: number;
  readonly atMs: number;
  /** The revision in the response. A failed call has an error instead. */
  readonly revision?: number;
  readonly error?: string;
  /** Whether a get did not find a key whose put had been acknowledged. */
  readonly isKeyMissing?: boolean;
}

export interface WatchEvent {
  readonly revision: number;
  readonly atMs: number;
}

/** One line of a client program's output. `atMs` is the time of the observation. */
export type HistoryRecord =
  | Call
  | ({ readonly holder: number; readonly atMs: number } & (
      | { readonly kind: "event"; readonly revision: number }
      | { readonly kind: "watch-ended"; readonly error: string }
      | { readonly kind: "lease"; readonly id: string }
      | { readonly kind: "lease-lost" }
    ));

/** The observations of a client that holds a lease and a watch. */
export interface Holder {
  readonly events: WatchEvent[];
  watchError?: string;
  leaseId?: bigint;
  isLeaseLost?: boolean;
}

/** Everything that the clients of one program have observed. */
export interface History {
  /** The calls in the order in which they ended. */
  readonly calls: Call[];
  readonly holders: readonly Holder[];
}

export function emptyHistory(holders: number): History {
  return { calls: [], holders: Array.from({ length: holders }, () => ({ events: [] })) };
}

export function addRecord({ calls, holders }: History, record: HistoryRecord): void {
  if (!("holder" in record)) return void calls.push(record);
  const holder = holders[record.holder]!;
  if (record.kind === "event") holder.events.push(record);
  else if (record.kind === "watch-ended") holder.watchError = record.error;
  else if (record.kind === "lease") holder.leaseId = BigInt(record.id);
  else holder.isLeaseLost = true;
}

/** Returns the puts that succeeded. */
export function acknowledgedPuts({ calls }: History): readonly Call[] {
  return calls.filter(({ kind, error }) => kind === "put" && error === undefined);
}

/**
 * Checks whether the clients have passed a point in time: every earlier call has ended, a later put has succeeded, and
 * each open watch has delivered that put.
 */
export function hasPassed(history: History, timeMs: number): boolean {
  const put = acknowledgedPuts(history).find(({ startMs }) => startMs > timeMs);
  if (put === undefined) return false;
  const hasDelivered = ({ events, watchError }: Holder): boolean =>
    watchError !== undefined || (events.at(-1)?.revision ?? 0) >= put.revision!;
  const earlierCalls = history.calls.filter(({ number }) => number < put.number);
  return earlierCalls.length === put.number && history.holders.every(hasDelivered);
}
