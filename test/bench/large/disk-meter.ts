import { usedBytes } from "../shared/disk.ts";
import type { Figures } from "../shared/driver.ts";
import { formatNumber } from "../shared/table.ts";
import type { Options } from "./options.ts";

const SAMPLES_PER_COMPACTION = 5;

/** Returns the times at which the disk's use is sampled, in seconds from the start of the measured load. */
export function sampleSeconds({ seconds, compactEverySeconds }: Options): readonly number[] {
  const interval = Math.ceil(compactEverySeconds / SAMPLES_PER_COMPACTION);
  return [...Array.from({ length: Math.ceil(seconds / interval) }, (_, index) => index * interval), seconds];
}

/** Returns the name of the figure for one sample. */
export function diskFigure(seconds: number): string {
  return `diskMibAfter${String(seconds)}s`;
}

/** Samples and prints the size of a member's data directory during the load. */
export class DiskMeter implements Disposable {
  readonly #dataDir: string;
  readonly #options: Options;
  readonly #figures: Record<string, number> = {};
  #timers: readonly NodeJS.Timeout[] = [];

  constructor(dataDir: string, options: Options) {
    this.#dataDir = dataDir;
    this.#options = options;
  }

  get figures(): Figures {
    return this.#figures;
  }

  start(): void {
    const times = sampleSeconds(this.#options).slice(0, -1);
    this.#timers = times.map((seconds) => setTimeout(() => this.#sample(seconds), seconds * 1000));
  }

  /** Takes the last sample. */
  stop(): void {
    this.#sample(this.#options.seconds);
  }

  [Symbol.dispose](): void {
    for (const timer of this.#timers) clearTimeout(timer);
  }

  #sample(seconds: number): void {
    const mib = usedBytes(this.#dataDir) / 1024 ** 2;
    this.#figures[diskFigure(seconds)] = mib;
    console.log(`  disk after ${String(seconds)} s: ${formatNumber(mib)} MiB`);
  }
}
