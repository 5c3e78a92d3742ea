import { readdirSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { must } from "#/server/lib/base/assert.ts";
import { NEWER_ETCD } from "#/tools/programs/etcd-binaries.ts";
import { goBinary } from "#/tools/programs/go-binaries.ts";
import { runProgram } from "./run-program.ts";

const NAME = "bench-driver";
const SOURCES = join(import.meta.dirname, "driver");

/** The size of the store, and the length of a timed step. */
export interface Workload {
  readonly keys: number;
  readonly valueBytes: number;
  readonly seconds: number;
}

/** The measured values of one benchmark step, by name. */
export type Figures = Readonly<Record<string, number>>;

/**
 * Runs one step of the Go load generator `driver/main.go` against a client URL. Rejects if a request fails or returns a
 * wrong result.
 */
export type Driver = (endpoint: string, step: string, clients: number) => Promise<Figures>;

/** The flags of `driver/main.go`, by name. */
export type DriverFlags = Readonly<Record<string, string | number>>;

/** Options that only some steps need. */
export interface DriverOptions {
  /** Additional flags for `driver/main.go`. */
  readonly flags?: DriverFlags;
  /** Called at the end of each phase of a step. */
  readonly onPhase?: (figures: Figures) => void;
  /** Divides a load into time slices. After each, no request is in flight until `pause` resolves. */
  readonly slices?: { readonly lengthMs: number; readonly pause: () => Promise<void> };
  readonly signal?: AbortSignal;
}

/** Builds the Go program if its sources have changed, and returns its path. */
export function buildDriver(): string {
  const module = {
    name: NAME,
    require: [`go.etcd.io/etcd/client/v3@${NEWER_ETCD}`],
    sources: readdirSync(SOURCES).map((file) => join(SOURCES, file)),
    builds: [{ name: NAME, path: "." }],
  };
  return goBinary([module], NAME);
}

/** Returns the command line of one step. */
export function driverCommand(program: string, step: string, flags: DriverFlags): readonly string[] {
  return [program, ...Object.entries(flags).map(([name, value]) => `-${name}=${String(value)}`), step];
}

/** Binds the built program to a workload. */
export function driverFor(
  program: string,
  { keys, valueBytes, seconds }: Workload,
  options: DriverOptions = {},
): Driver {
  return async (endpoint, step, clients) => {
    const flags = {
      endpoint,
      keys,
      "value-bytes": valueBytes,
      duration: `${String(seconds)}s`,
      clients,
      slice: `${String(options.slices?.lengthMs ?? 0)}ms`,
      ...options.flags,
    };
    const running = runProgram(driverCommand(program, step, flags), options.signal);
    createInterface(must(running.child.stdout ?? undefined)).on("line", (line) => {
      const figures = JSON.parse(line) as Figures;
      if ("sliceEnded" in figures) void options.slices?.pause().then(() => running.child.stdin?.write("\n"));
      else options.onPhase?.(figures);
    });
    const { stdout } = await running;
    return JSON.parse(stdout.trim().split("\n").at(-1) ?? "") as Figures;
  };
}
