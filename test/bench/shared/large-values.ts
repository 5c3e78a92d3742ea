import { Option } from "commander";
import type { Workload } from "./driver.ts";
import { positiveNumber } from "./numbers.ts";

export type Store = Omit<Workload, "seconds">;

const VALUE_BYTES = 10 * 1024;

/** Returns the parameters of a store that holds this many GB of 10 KiB values. */
export function largeValues(gigabytes: number): Store {
  return { keys: Math.ceil((gigabytes * 1e9) / VALUE_BYTES), valueBytes: VALUE_BYTES };
}

export function gigabytesOption(defaultValue: number, defaultText?: string): Option {
  return new Option("--gb <n>", "GB of 10 KiB values").argParser(positiveNumber).default(defaultValue, defaultText);
}
