import { clearLine } from "node:readline";

const TERMINAL_PROGRESS_MS = 1000;
/** A file or a pipe keeps every progress line, so it gets fewer of them. */
const LOG_PROGRESS_MS = 30_000;

/** Prints the demo's story: its headings, its lines, the details that only `--verbose` shows, and progress. */
export class Narrator {
  isVerbose = false;
  readonly #stream: NodeJS.WriteStream;
  readonly #startMs = performance.now();

  constructor(stream: NodeJS.WriteStream) {
    this.#stream = stream;
  }

  /** Prints the heading of a part of the demo, with the time since the start as MM:SS. */
  heading(text: string): void {
    const seconds = secondsSince(this.#startMs);
    const time = [Math.floor(seconds / 60), seconds % 60].map((part) => String(part).padStart(2, "0")).join(":");
    this.line(`\n[${time}] ${text}`);
  }

  line(text: string): void {
    this.write(`${text}\n`);
  }

  /** Prints a line only with `--verbose`. */
  detail(text: string): void {
    if (this.isVerbose) this.line(text);
  }

  write(text: string, stream: NodeJS.WriteStream = this.#stream): void {
    this.#eraseProgress();
    stream.write(text);
  }

  /**
   * Shows the elapsed time until `work` settles. A terminal gets a counter that the next output erases. Any other
   * stream gets a line with `activity` at intervals.
   */
  async whileWaiting<T>(activity: string, work: Promise<T>): Promise<T> {
    const startMs = performance.now();
    const { isTTY } = this.#stream;
    const report = (): void => {
      const elapsed = `… ${String(secondsSince(startMs))} s`;
      this.write(isTTY ? `${elapsed}\r` : `${elapsed}: ${activity}\n`);
    };
    const timer = setInterval(report, isTTY ? TERMINAL_PROGRESS_MS : LOG_PROGRESS_MS);
    try {
      return await work;
    } finally {
      clearInterval(timer);
      this.#eraseProgress();
    }
  }

  #eraseProgress(): void {
    if (this.#stream.isTTY) clearLine(this.#stream, 1);
  }
}

/** The narrator of this process. */
export const narrator = new Narrator(process.stdout);

function secondsSince(startMs: number): number {
  return Math.round((performance.now() - startMs) / 1000);
}
