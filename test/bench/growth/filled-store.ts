import type { ClusterMember } from "../../support/members/cluster.ts";
import type { Workload } from "../shared/driver.ts";
import {
  checkKeyCount,
  measureDisk,
  measureLoad,
  measureMaintenance,
  measureMemory,
  sequence,
  type Run,
} from "../shared/measurements.ts";
import { loadCurves, memoryCurve, type Curve } from "./axis.ts";
import { withPeakMemory } from "./peak-memory.ts";
import { CLIENTS, type Trial } from "./trial.ts";

export type Store = Omit<Workload, "seconds">;

export const GB = 1e9;
const LARGE_VALUE_BYTES = 10 * 1024;
const FILL_CLIENTS = 8;

/** The values that `growStore` measures. Each is plotted or tabulated as one curve over the store sizes. */
export const STORE_CURVES: readonly Curve[] = [
  { step: "fill", figure: "warmPerSecond", title: "transactions of 100 puts per second", isDetail: true },
  { step: "fill", figure: "diskMib", title: "disk, MiB", isDetail: true },
  ...loadCurves("get"),
  ...loadCurves("put"),
  memoryCurve("fill"),
];

/** The curves that `snapshot` measures. */
export const SNAPSHOT_CURVES: readonly Curve[] = [
  { step: "snapshot", figure: "seconds", title: "time, s" },
  { step: "snapshot", figure: "peakMib", title: "peak memory, MiB" },
  { step: "snapshot", figure: "longestWaitMs", title: "writer's longest wait, ms", isDetail: true },
];

/** Returns the parameters of a store that holds this many GB of 10 KiB values. */
export function largeValues(gigabytes: number): Store {
  return { keys: Math.ceil((gigabytes * GB) / LARGE_VALUE_BYTES), valueBytes: LARGE_VALUE_BYTES };
}

/** Grows the store from `existingKeys` to its target number of keys, and then measures gets and puts of random keys. */
export function growStore(trial: Trial, member: ClusterMember, store: Store, existingKeys: number): Promise<void> {
  return trial.measureAll(member, trial.driver(store, { flags: { from: existingKeys } }), {
    fill: sequence(measureLoad("fill", FILL_CLIENTS), measureMemory, measureDisk, checkKeyCount),
    get: measureLoad("get", CLIENTS),
    put: measureLoad("put", CLIENTS),
  });
}

/** Streams a snapshot while a single client writes. */
export const snapshot: Run = (member, driver) =>
  withPeakMemory({ peakMib: member.pid }, measureMaintenance("snapshot")(member, driver));
