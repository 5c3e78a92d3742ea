import type { DestinationStream } from "pino";
import { Fifo } from "../../lib/base/fifo.ts";
import type { LogOutput } from "../../lib/ports/log-output.ts";
import type { Logger } from "../../lib/ports/logger.ts";
import { after } from "../../lib/timers/after.ts";

/** The most characters that wait for one output. Beyond them, the older half is dropped. */
export const MAX_QUEUED_LOG_LENGTH = 1024 * 1024;
/** The wait for an output that takes nothing doubles up to this. */
const MAX_RETRY_DELAY_MS = 256;
/** How long the end of a process waits for its outputs. */
const FLUSH_TIMEOUT_MS = 2000;
const FLUSH_POLL_MS = 2;

/** Creates a logger that writes to a destination, in the format of the program's other lines. */
export type LoggerFactory = (destination: DestinationStream) => Pick<Logger, "error">;

/** The queues that have unwritten lines. */
const waiting = new Set<LogQueue>();
let droppedLines = 0;

/**
 * Writes log lines in order, and never waits for the output. A line is written before `write` returns if the output
 * takes it, so even a killed process loses nothing. Otherwise it waits in a bounded queue. A full queue drops its oldest
 * lines, because the newest explain an exit, and a line with their number takes their place.
 *
 * pino's own destination either sleeps on a full pipe or blocks a thread of the pool, which prevents the exit.
 */
export class LogQueue {
  readonly #output: LogOutput;
  readonly #createLogger: LoggerFactory;
  readonly #lines = new Fifo<{ readonly line: string }>();
  #queuedLength = 0;
  /** The rest of the line that is being written. */
  #rest: Uint8Array | undefined;
  #unreportedLines = 0;
  #isRetryScheduled = false;
  #retryDelayMs = 1;

  constructor(output: LogOutput, createLogger: LoggerFactory) {
    this.#output = output;
    this.#createLogger = createLogger;
    if (!process.listeners("exit").includes(flushLogs)) process.on("exit", flushLogs);
  }

  /** Writes or queues a line, which must end with a newline. */
  write(line: string): void {
    if (this.#queuedLength > MAX_QUEUED_LOG_LENGTH) this.#dropOlderHalf();
    this.#lines.push({ line });
    this.#queuedLength += line.length;
    this.drain();
  }

  /** Writes what the output takes now, and schedules another attempt for the rest. */
  drain(): "drained" | "full" | "failed" {
    let state: "drained" | "full" | "failed";
    try {
      state = this.#writeUntilFull();
    } catch {
      // A full disk or a closed pipe must not end the process, and the output may work again.
      state = "failed";
    }
    if (state === "drained") waiting.delete(this);
    else this.#retryLater();
    return state;
  }

  #writeUntilFull(): "drained" | "full" {
    for (;;) {
      const bytes = (this.#rest ??= this.#takeLine());
      if (!bytes) return "drained";
      const count = this.#output.write(bytes);
      if (count === 0 && bytes.length > 0) return "full";
      this.#rest = count < bytes.length ? bytes.subarray(count) : undefined;
      this.#retryDelayMs = 1;
    }
  }

  #takeLine(): Uint8Array | undefined {
    const line = this.#unreportedLines > 0 ? this.#takeReport() : this.#takeOldest();
    return line === undefined ? undefined : Buffer.from(line);
  }

  #takeReport(): string {
    let report = "";
    const logger = this.#createLogger({ write: (line) => void (report += line) });
    logger.error("dropped log lines, because the output was too slow or failed", { count: this.#unreportedLines });
    this.#unreportedLines = 0;
    return report;
  }

  #takeOldest(): string | undefined {
    const line = this.#lines.take()?.line;
    this.#queuedLength -= line?.length ?? 0;
    return line;
  }

  #dropOlderHalf(): void {
    while (this.#queuedLength > MAX_QUEUED_LOG_LENGTH / 2) {
      this.#takeOldest();
      this.#unreportedLines++;
      droppedLines++;
    }
  }

  #retryLater(): void {
    waiting.add(this);
    if (this.#isRetryScheduled) return;
    this.#isRetryScheduled = true;
    const retry = (): void => {
      this.#isRetryScheduled = false;
      this.#retryDelayMs = Math.min(2 * this.#retryDelayMs, MAX_RETRY_DELAY_MS);
      this.drain();
    };
    after(this.#retryDelayMs, retry, { keepsAlive: false });
  }
}

/** Returns the number of lines that the outputs of this process have dropped. */
export function droppedLogLines(): number {
  return droppedLines;
}

/**
 * Blocks until the outputs have taken the queued lines, or have failed, or for a short time at most. It runs at every
 * exit. Call it before the process ends itself with a signal.
 */
export function flushLogs(): void {
  const deadlineMs = performance.now() + FLUSH_TIMEOUT_MS;
  while ([...waiting].map((queue) => queue.drain()).includes("full") && performance.now() < deadlineMs)
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, FLUSH_POLL_MS);
}
