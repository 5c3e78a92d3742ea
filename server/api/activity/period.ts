import type { ByteString } from "../../lib/base/byte-string.ts";
import type { CallWait } from "../../lib/base/call-usage.ts";
import { HeavyHitters } from "./heavy-hitters.ts";
import type { Caller, KeyOperation } from "./load.ts";
import { TopList } from "./top-list.ts";

/** The rows of each sketch, and of each list. Six periods with full sketches of the longest names take under 2 MiB. */
const SKETCH_ROWS = 64;
export const LIST_ROWS = 20;

export type Wait = CallWait | "client";

/** A member's counters since its start. The difference between two readings describes the time in between. */
export interface Totals {
  readonly atMs: number;
  readonly calls: number;
  readonly waitsUs: Readonly<Record<Wait, number>>;
  readonly idleMs: number;
  readonly cpuWaitMs: number;
  readonly throttledMs: number;
  readonly walAppends: number;
  readonly walMs: number;
  readonly walStalledMs: number;
}

export interface SlowCall {
  readonly caller: Caller;
  readonly endUnixMs: number;
  readonly method: string;
  readonly key: ByteString;
  readonly bytes: number;
  readonly code: number;
  readonly waitsUs: Readonly<Record<CallWait, number>>;
}

export interface LargeValue {
  readonly operation: KeyOperation;
  readonly key: ByteString;
}

/** The rankings of a few seconds. */
export class Period {
  readonly start: Totals;
  readonly clients = new HeavyHitters(SKETCH_ROWS);
  /** Each client's operations on each prefix. */
  readonly work = new HeavyHitters(SKETCH_ROWS);
  readonly prefixes = new HeavyHitters(SKETCH_ROWS);
  readonly keys = new HeavyHitters(SKETCH_ROWS);
  readonly largest = new TopList<LargeValue>(LIST_ROWS);
  readonly slowest = new TopList<SlowCall>(LIST_ROWS);

  constructor(start: Totals) {
    this.start = start;
  }
}
