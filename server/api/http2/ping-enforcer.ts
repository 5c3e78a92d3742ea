/**
 * The number of strikes that are tolerated before the connection is closed (grpc-go's maxPingStrikes). A strike is a
 * ping that arrives too soon after the previous one.
 */
const MAX_STRIKES = 2;
/** The minimum interval between pings while no call is open (grpc-go's defaultPingTimeout). */
const IDLE_INTERVAL_MS = 2 * 60 * 60 * 1000;

/** Enforces the ping policy on one connection, as grpc-go does (internal/transport/http2_server.go, `handlePing`). */
export class PingEnforcer {
  readonly #minIntervalMs: number;
  #lastPingMs = -Infinity;
  #lastActivityCount = 0;
  #strikes = 0;

  /** A `minIntervalMs` of 0 disables the limit. */
  constructor(minIntervalMs: number) {
    this.#minIntervalMs = minIntervalMs;
  }

  /**
   * Records a ping, and returns true if the connection must be closed for too many pings. `activityCount` is the total
   * number of requests and response frames on the connection. If it has changed since the previous ping, the strikes
   * are reset.
   */
  recordPing(atMs: number, hasOpenCalls: boolean, activityCount: number): boolean {
    if (this.#minIntervalMs === 0) return false;
    const isEarly = atMs - this.#lastPingMs < (hasOpenCalls ? this.#minIntervalMs : IDLE_INTERVAL_MS);
    this.#lastPingMs = atMs;
    if (activityCount !== this.#lastActivityCount) this.#strikes = 0;
    else if (isEarly) this.#strikes++;
    this.#lastActivityCount = activityCount;
    return this.#strikes > MAX_STRIKES;
  }
}
