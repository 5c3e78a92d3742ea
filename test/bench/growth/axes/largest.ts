import { FIXED_BYTES, freeBytes } from "../../shared/disk.ts";
import { checkKeyCount, measureMemory, measureRestart, sequence } from "../../shared/measurements.ts";
import { memoryCurve, type Axis } from "../axis.ts";
import { GB, growStore, largeValues, snapshot, SNAPSHOT_CURVES, STORE_CURVES } from "../filled-store.ts";

const MAX_DEFAULT_GB = 100;

/** The benchmark for the largest possible store, which is too large for the disk to also hold a copy. */
export const LARGEST: Axis = {
  name: "largest",
  unit: "GB",
  method:
    "One member holds values of 10 KiB. A restart is timed after kill -9, until the first successful read. " +
    "The snapshot is streamed while a single client writes, and is then checked and discarded.",
  defaultPoints: () => [Math.max(1, Math.min(MAX_DEFAULT_GB, Math.floor(freeBytes() / 2 / GB)))],
  minPoint: 0.001,
  isKvorumOnly: true,
  curves: [
    ...STORE_CURVES,
    memoryCurve("restart"),
    { step: "restart", figure: "seconds", title: "time, s" },
    ...SNAPSHOT_CURVES,
  ],
  diskBytes: (gigabytes) => FIXED_BYTES + gigabytes * GB,
  async start(trial) {
    const member = (await trial.freshCluster()).member(0);
    return async (gigabytes, previous) => {
      const store = largeValues(gigabytes);
      await growStore(trial, member, store, largeValues(previous).keys);
      await trial.measureAll(member, trial.driver(store), {
        restart: sequence(measureRestart, measureMemory, checkKeyCount),
        snapshot,
      });
    };
  },
};
