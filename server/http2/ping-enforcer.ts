/** Pings that may come too early before the connection is ended (grpc-go's maxPingStrikes). */
const MAX_STRIKES = 2;
/** How far apart pings have to be while there is no call (grpc-go's defaultPingTimeout). */
const IDLE_INTERVAL_MS = 2 * 60 * 60 * 1000;

/** One connection's pings, judged as grpc-go judges them (internal/transport/http2_server.go, `handlePing`). */
export class PingEnforcer {
  readonly #minIntervalMs: number;
  #lastMs = -Infinity;
  #lastProgress = 0;
  #strikes = 0;

  /** `minIntervalMs` 0: any distance is fine. */
  constructor(minIntervalMs: number) {
    this.#minIntervalMs = minIntervalMs;
  }

  /** Whether this ping ends the connection. Pings between which there has been progress are never too many. */
  recordPing(atMs: number, hasCalls: boolean, progress: number): boolean {
    if (this.#minIntervalMs === 0) return false;
    const isEarly = atMs - this.#lastMs < (hasCalls ? this.#minIntervalMs : IDLE_INTERVAL_MS);
    this.#lastMs = atMs;
    if (progress !== this.#lastProgress) this.#strikes = 0;
    else if (isEarly) this.#strikes++;
    this.#lastProgress = progress;
    return this.#strikes > MAX_STRIKES;
  }
}
