/** Half of the calls are puts, and half are linearizable gets. */
export const CALLS_PER_SECOND = 100;
/** The clients that each hold a lease and a watch. */
export const HOLDERS = 12;
export const SLOW_CALL_MS = 250;

// The Go clients have the same settings in `shared/driver/history.go`.
export const CALL_TIMEOUT_MS = 10_000;
export const LEASE_TTL_SECONDS = 5;
export const FLUSH_EVERY_MS = 50;

/** Reads the monotonic clock that all processes of this machine share. */
export function monotonicMs(): number {
  return Number(process.hrtime.bigint()) / 1e6;
}
