import { connect } from "node:net";
import { join } from "node:path";
import { json } from "node:stream/consumers";
import type { Verdicts } from "#/test/support/harness/verdicts.ts";
import { trendOf } from "#/test/support/metrics/trend.ts";
import { openFiles } from "#/test/support/processes/open-files.ts";
import { mebibytes, processMemory } from "#/test/support/processes/process-stats.ts";

const MIB = 1024 * 1024;
/** This timeout only guards against a process that hangs. */
const SAMPLE_TIMEOUT_MS = 120_000;

/** The resources that a process holds after a full garbage collection. */
export interface ProcessSample {
  /** The live objects of all threads, without compiled code. */
  readonly heapBytes: number;
  /** The live buffers of all threads. */
  readonly bufferBytes: number;
  /** The anonymous memory outside V8's heaps. It includes buffers, and memory that `malloc` has not returned. */
  readonly nativeBytes: number;
  readonly descriptors: number;
}

/** How much each resource may grow after the warm-up. The amounts cover noise, so a longer run finds a smaller leak. */
const ALLOWED_GROWTH: ProcessSample = { heapBytes: MIB, bufferBytes: 2 * MIB, nativeBytes: 16 * MIB, descriptors: 4 };

const RESOURCES = [
  ["heapBytes", "the heap levels off", mebibytes],
  ["bufferBytes", "the buffers level off", mebibytes],
  ["nativeBytes", "native memory levels off", mebibytes],
  ["descriptors", "the descriptors level off", (count: number): string => count.toFixed(0)],
] as const;

/** Returns the Node option, also valid in NODE_OPTIONS, that lets `sampleProcess` reach a process through a folder. */
export function probeOption(folder: string): string {
  return preloadOption("memory-probe.mjs", { folder });
}

/** Returns the Node option that preloads a module of this folder, which reads the parameters from its own URL. */
export function preloadOption(file: string, parameters: Readonly<Record<string, string>>): string {
  return `--import=${new URL(file, import.meta.url).href}?${new URLSearchParams(parameters).toString()}`;
}

/** Measures a process that was started with `probeOption(folder)`. */
export async function sampleProcess(folder: string, pid: number): Promise<ProcessSample> {
  const path = join(folder, `${String(pid)}.sock`);
  const threads = (await json(
    connect({ path, signal: AbortSignal.timeout(SAMPLE_TIMEOUT_MS) }),
  )) as readonly number[][];
  const sum = (field: number): number => threads.reduce((total, sizes) => total + (sizes[field] ?? NaN), 0);
  return {
    heapBytes: sum(0),
    bufferBytes: sum(1),
    nativeBytes: processMemory(pid).anonymous - sum(2),
    descriptors: openFiles(pid).length,
  };
}

/** Formats a sample for a progress line. */
export function sampleText({ heapBytes, bufferBytes, nativeBytes, descriptors }: ProcessSample): string {
  const memory = `heap ${mebibytes(heapBytes)}, buffers ${mebibytes(bufferBytes)}, native ${mebibytes(nativeBytes)}`;
  return `${memory}, ${String(descriptors)} descriptors`;
}

/** Checks that no resource keeps growing. The same amount of work must lie between any two consecutive samples. */
export function checkLevelsOff(
  verdicts: Verdicts,
  name: string,
  samples: readonly ProcessSample[],
  allowedGrowth: Partial<ProcessSample> = {},
): void {
  for (const [resource, claim, format] of RESOURCES) {
    const { growth, level } = trendOf(samples.map((sample, index) => [index, sample[resource]]));
    const allowed = allowedGrowth[resource] ?? ALLOWED_GROWTH[resource];
    verdicts.check(
      growth <= allowed,
      `${name}: ${claim} at ${format(level)}, with a growth of ${format(growth)} after the warm-up (at most ${format(allowed)})`,
    );
  }
}
