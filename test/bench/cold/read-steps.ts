import { deviceBytes } from "../shared/device.ts";
import type { Driver } from "../shared/driver.ts";
import { measureLoad, measureMaintenance, measureMemory, sequence, type Run } from "../shared/measurements.ts";
import { LIST, RANDOM_GET } from "./layout.ts";

export interface ReadStep {
  /** The value of --case. */
  readonly name: string;
  readonly step: string;
  readonly run: Run;
}

/** The steps after the restart, in the order in which they run. */
export const READ_STEPS: readonly ReadStep[] = [
  { name: "get", step: RANDOM_GET, run: sequence(measureReads("get", 100), measureMemory) },
  { name: "list", step: LIST, run: sequence(measureReads("list", 1), measureMemory) },
  { name: "hash", step: "HashKV", run: measureMaintenance("hash") },
];

/** Runs a load step, and adds the KiB that the device has read per operation. */
function measureReads(step: string, clients: number): Run {
  return (member, driver) => {
    const countingDriver: Driver = async (...args) => {
      const before = deviceBytes().read;
      const figures = await driver(...args);
      return { ...figures, readKib: (deviceBytes().read - before) / 1024 / (figures["operations"] ?? Number.NaN) };
    };
    return measureLoad(step, clients)(member, countingDriver);
  };
}
