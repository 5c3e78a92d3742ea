import { messageOf } from "../../lib/base/message-of.ts";
import type { Clock } from "../../lib/ports/clock.ts";
import type { LineOutput } from "../../lib/ports/line-output.ts";
import type { Logger } from "../../lib/ports/logger.ts";
import { pause } from "../../lib/ports/pause.ts";

/** The maximum size of the queue. The batch that is being written takes as much again. Further lines are dropped. */
export const MAX_QUEUED_AUDIT_BYTES = 4 * 1024 * 1024;
/** Lines wait this long for more lines, unless the queue already holds `FULL_BATCH_BYTES`. */
const BATCH_DELAY_MS = 100;
const FULL_BATCH_BYTES = 256 * 1024;
/** The wait for a full pipe doubles up to this. */
const MAX_RETRY_DELAY_MS = 64;
/** How long a shutdown waits for an output that does not accept the last lines. */
const FLUSH_TIMEOUT_MS = 2000;
const NEWLINE = 0x0a;

export interface AuditWriterOptions {
  readonly output: LineOutput;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Formats the line that reports dropped lines. */
  readonly droppedLine: (count: number) => string;
}

/**
 * Writes audit lines in batches, without ever blocking the event loop. It drops the lines that do not fit into its
 * queue, and those that the output refuses. Once the output works again, a line reports their number.
 */
export class AuditWriter {
  readonly #options: AuditWriterOptions;
  /** The two buffers swap roles for each batch. Their pages take memory only once they have been used. */
  #queue = Buffer.allocUnsafeSlow(MAX_QUEUED_AUDIT_BYTES);
  #batch = Buffer.allocUnsafeSlow(MAX_QUEUED_AUDIT_BYTES);
  #queuedBytes = 0;
  #lines = 0;
  #droppedLines = 0;
  #reportedLines = 0;
  #draining: Promise<void> | undefined;
  #isFailing = false;
  /** Whether a failed write has left the output in the middle of a line. */
  #isInLine = false;

  constructor(options: AuditWriterOptions) {
    this.#options = options;
  }

  /** The number of lines that were passed to `write`, including the dropped ones. */
  get lines(): number {
    return this.#lines;
  }

  get droppedLines(): number {
    return this.#droppedLines;
  }

  /** Queues a line, which must end with a newline. */
  write(line: string): void {
    this.#lines++;
    // A UTF-16 code unit takes at most three bytes.
    if (this.#queuedBytes + 3 * line.length > MAX_QUEUED_AUDIT_BYTES) this.#dropLine();
    else this.#queuedBytes += this.#queue.write(line, this.#queuedBytes);
    this.#draining ??= this.#drain();
  }

  /** Resolves when the queued lines have been written, or when the output has not accepted them in time. */
  async flush(): Promise<void> {
    if (!this.#draining) return;
    const { clock, logger } = this.#options;
    const timeout = Promise.withResolvers<"timeout">();
    const timer = clock.after(FLUSH_TIMEOUT_MS, () => timeout.resolve("timeout"));
    if ((await Promise.race([this.#draining, timeout.promise])) === "timeout")
      logger.warn("the last audit lines are lost, because the audit log's output does not accept them");
    timer.cancel();
  }

  #dropLine(): void {
    if (this.#droppedLines++ === this.#reportedLines)
      this.#options.logger.error("the audit log's output does not keep up; lines are dropped until it does");
  }

  async #drain(): Promise<void> {
    do {
      if (this.#queuedBytes < FULL_BATCH_BYTES) await pause(this.#options.clock, BATCH_DELAY_MS);
      const batch = this.#queue.subarray(0, this.#queuedBytes);
      [this.#queue, this.#batch, this.#queuedBytes] = [this.#batch, this.#queue, 0];
      const unwritten = await this.#send(batch);
      for (let at = unwritten.indexOf(NEWLINE); at >= 0; at = unwritten.indexOf(NEWLINE, at + 1)) this.#droppedLines++;
      if (unwritten.length === 0) await this.#reportDroppedLines();
    } while (this.#queuedBytes > 0 || this.#reportedLines < this.#droppedLines);
    this.#draining = undefined;
  }

  async #reportDroppedLines(): Promise<void> {
    const { droppedLine, logger } = this.#options;
    const count = this.#droppedLines - this.#reportedLines;
    if (count === 0 || (await this.#send(Buffer.from(droppedLine(count)))).length > 0) return;
    this.#reportedLines += count;
    logger.warn("dropped audit lines; use a faster output, or narrow the audit rules", { count });
  }

  /** Writes whole lines, and waits for as long as the output is full. Returns the bytes that an error left unwritten. */
  async #send(lines: Buffer): Promise<Buffer> {
    if (lines.length === 0) return lines;
    const { output, logger } = this.#options;
    let rest = lines;
    try {
      await output.followRotation();
      if (this.#isInLine) await this.#writeSome(Buffer.of(NEWLINE));
      this.#isInLine = false;
      while (rest.length > 0) {
        const count = await this.#writeSome(rest);
        this.#isInLine = rest[count - 1] !== NEWLINE;
        rest = rest.subarray(count);
      }
      this.#isFailing = false;
    } catch (error) {
      if (!this.#isFailing)
        logger.error("cannot write the audit log; lines are dropped until its output works", {
          error: messageOf(error),
        });
      this.#isFailing = true;
    }
    return rest;
  }

  async #writeSome(bytes: Buffer): Promise<number> {
    const { output, clock } = this.#options;
    for (let delayMs = 1; ; delayMs = Math.min(2 * delayMs, MAX_RETRY_DELAY_MS)) {
      const count = await output.write(bytes);
      if (count > 0) return count;
      await pause(clock, delayMs);
    }
  }
}
