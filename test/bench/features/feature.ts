import type { Figures } from "../shared/driver.ts";
import type { Testbed } from "./testbed.ts";

export const SIZES = ["small", "large"] as const;
export type Size = (typeof SIZES)[number];

/** One number for the small input, and one for the large. */
export type BySize = readonly [small: number, large: number];

/** One thing that users can do, through one interface. */
export interface Feature {
  readonly name: string;
  /** Prepares the feature on a member. */
  readonly open: (testbed: Testbed, row: Row) => Promise<Load>;
  /** The number of measured operations. Half as many run before them as a warm-up, rounded down. */
  readonly operations: BySize;
  readonly clients: number;
  /** What differs between the two inputs, besides the size of the store. */
  readonly input?: readonly [...BySize, unit: string];
  /** Whether every key must have been written twice. */
  readonly needsHistory?: boolean;
  readonly hasTls?: boolean;
  /** Whether Kvorum runs without a value cache, so that it reads every record from its store. */
  readonly isUncached?: boolean;
  /** Whether the large input counts toward the mean of the core features. */
  readonly isCore?: boolean;
  /** Whether only Kvorum has the feature. */
  readonly hasNoPeer?: boolean;
  /** Whether the member's memory is reported too. */
  readonly reportsMemory?: boolean;
  /** The highest ratios to etcd that the large input should have. */
  readonly targets?: { readonly millis?: number; readonly cpuMillis?: number; readonly anonymousMib?: number };
}

/** A feature with one of its inputs. */
export interface Row {
  readonly name: string;
  readonly feature: Feature;
  readonly size: Size;
  readonly operations: number;
  /** The size of the input in the feature's unit, or 0 if only the store differs. */
  readonly inputSize: number;
}

/** A feature that is ready to run. Each method rejects if it meets a wrong result. */
export interface Load {
  /** The process whose CPU time counts. Without one, `run` returns the figure `cpuSeconds`. */
  readonly pid?: number;
  /** Makes a number of operations, and returns the figure `seconds`. */
  readonly run: (operations: number) => Promise<Figures>;
  /** Checks what the operations have left. The figure `answer`, if there is one, must be equal on all servers. */
  readonly close: () => Promise<Figures>;
}

/** Returns the rows of the features, with the small inputs first. */
export function rowsOf(features: readonly Feature[]): readonly Row[] {
  return SIZES.flatMap((size) => {
    const index = size === "small" ? 0 : 1;
    return features.map((feature) => ({
      name: `${feature.name}, ${size}`,
      feature,
      size,
      operations: feature.operations[index],
      inputSize: feature.input?.[index] ?? 0,
    }));
  });
}
