/** The interval at which a long phase is repeated with its figures. */
const REPEAT_MS = 30_000;
/** How long an obstacle must last. A shorter one is a normal part of a change, such as a pod that waits for a node. */
const OBSTACLE_DELAY_MS = 10_000;
/** After this time in one phase without new figures, the operator's own message is worth its length. */
const STALL_MS = 90_000;

/** How far a change has got. */
export interface Stage {
  /** A text that stays the same throughout the phase. Undefined between two phases. */
  readonly phase?: string | undefined;
  /** The figures that show progress within the phase. */
  readonly detail?: string | undefined;
  /** What holds the change up. */
  readonly obstacle?: string | undefined;
}

/** Prints one line for each phase of a change, the figures of a long phase, and any obstacle that lasts. */
export class ProgressPrinter {
  readonly #print: (line: string) => void;
  readonly #printedPhases = new Set<string>();
  #printedMs = 0;
  /** The last phase with its detail, and since when both have been the same. */
  #position = { text: "", sinceMs: 0 };
  /** Since when there has been an obstacle that is not printed yet, and the one that was printed last. */
  #obstacleSinceMs: number | undefined;
  #printedObstacle: string | undefined;

  constructor(print: (line: string) => void) {
    this.#print = print;
  }

  /** Takes the result of one poll. `message` is the full account, with the errors that are normal during a change. */
  update(stage: Stage, message: string, elapsedMs: number): void {
    const line = this.#nextLine(stage, message, elapsedMs);
    if (line === undefined) return;
    this.#print(`[${(elapsedMs / 1000).toFixed(0)}s] ${line}`);
    this.#printedMs = elapsedMs;
  }

  #nextLine({ phase, detail, obstacle }: Stage, message: string, nowMs: number): string | undefined {
    const text = [phase, detail].filter((part) => part !== undefined).join("; ");
    if (text !== this.#position.text) this.#position = { text, sinceMs: nowMs };
    const isNewObstacle = obstacle !== undefined && obstacle !== this.#printedObstacle;
    this.#obstacleSinceMs = isNewObstacle ? (this.#obstacleSinceMs ?? nowMs) : undefined;
    if (phase !== undefined && !this.#printedPhases.has(phase)) {
      this.#printedPhases.add(phase);
      return phase;
    }
    if (nowMs - (this.#obstacleSinceMs ?? nowMs) >= OBSTACLE_DELAY_MS) {
      this.#printedObstacle = obstacle;
      this.#obstacleSinceMs = undefined;
      return obstacle;
    }
    if (nowMs - this.#printedMs < REPEAT_MS) return undefined;
    if (obstacle !== undefined && !isNewObstacle) return obstacle;
    if (text === "" || nowMs - this.#position.sinceMs >= STALL_MS) return message;
    return detail === undefined ? `${text}; still in progress` : text;
  }
}
