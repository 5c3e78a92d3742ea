import type { Workload } from "../shared/driver.ts";
import type { Target } from "../shared/table.ts";
import { DEFRAGMENTATION, FILL, LIST, RANDOM_GET, SLOW_PUT, SNAPSHOT, UPDATE, WATCHED_PUT } from "./steps.ts";

/** The target ratios for 100,000 keys of 1 KiB, for 1,000,000 keys of 1 KiB, and for a store of about 10 GB. */
type RatiosBySize = readonly [small: number, medium?: number, large?: number];

const WARM_THROUGHPUT_TARGETS: Readonly<Record<string, RatiosBySize>> = {
  [FILL]: [1, 1.2, 1],
  [RANDOM_GET]: [1.5, 1.5, 1],
  [UPDATE]: [1.2, 1.3, 1],
  [WATCHED_PUT]: [1.2, 1.6, 1],
  [LIST]: [1.3, 2, 1],
  [SLOW_PUT]: [1.2],
};
const SNAPSHOT_TIME_TARGETS: RatiosBySize = [1.2, 1];
const NO_WORSE_THAN_ETCD: RatiosBySize = [1, 1, 1];

/** Returns the target for one measured value of a step, or undefined if the value has no target at this store size. */
export function findTarget(step: string, figure: string, size: Omit<Workload, "seconds">): Target | undefined {
  if (size.valueBytes === 4096 && size.keys === 100_000) return targetAt4Kib(step, figure);
  const column = sizeColumn(size);
  const ratio = column === undefined ? undefined : targetRatios(step, figure)?.[column];
  return ratio === undefined ? undefined : { bound: figure === "warmPerSecond" ? "at least" : "at most", ratio };
}

function targetAt4Kib(step: string, figure: string): Target | undefined {
  if (step === DEFRAGMENTATION && figure === "anonymousMib") return { bound: "at most", ratio: 1.5 };
  if (figure !== "warmPerSecond" || !(step in WARM_THROUGHPUT_TARGETS)) return undefined;
  return { bound: "at least", ratio: step === FILL ? 1 : 1.2 };
}

function targetRatios(step: string, figure: string): RatiosBySize | undefined {
  if (figure === "warmPerSecond") return WARM_THROUGHPUT_TARGETS[step];
  if (figure === "seconds" && step === SNAPSHOT) return SNAPSHOT_TIME_TARGETS;
  return figure === "longestWaitMs" || figure === "diskMib" ? NO_WORSE_THAN_ETCD : undefined;
}

function sizeColumn({ keys, valueBytes }: Omit<Workload, "seconds">): number | undefined {
  if (valueBytes === 1024 && keys === 100_000) return 0;
  if (valueBytes === 1024 && keys === 1_000_000) return 1;
  return Math.round((keys * valueBytes) / 1e9) === 10 ? 2 : undefined;
}
