import { execFile } from "node:child_process";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { NEWER_ETCD } from "../../../tools/etcd-binaries.ts";
import { goBinary } from "../../../tools/go-binaries.ts";

const NAME = "production-driver";
const SOURCES = join(import.meta.dirname, "driver");

/** The size of the store, and the length of a timed step. */
export interface Workload {
  readonly keys: number;
  readonly valueBytes: number;
  readonly seconds: number;
}

/** The results of one step by name. */
export type Figures = Readonly<Record<string, number>>;

/** Runs one step of `driver/main.go` against a client URL. Rejects if a request fails or returns a wrong result. */
export type Driver = (endpoint: string, step: string, clients: number) => Promise<Figures>;

/** Builds the Go program if its sources have changed. */
export function buildDriver({ keys, valueBytes, seconds }: Workload): Driver {
  const module = {
    name: NAME,
    require: [`go.etcd.io/etcd/client/v3@${NEWER_ETCD}`],
    sources: readdirSync(SOURCES).map((file) => join(SOURCES, file)),
    builds: [{ name: NAME, path: ".", seconds: 30 }],
  };
  const program = goBinary([module], NAME);
  const exiting = new AbortController();
  process.on("exit", () => exiting.abort());
  return async (endpoint, step, clients) => {
    const flags = { endpoint, keys, "value-bytes": valueBytes, duration: `${String(seconds)}s`, clients };
    const args = Object.entries(flags).map(([name, value]) => `-${name}=${String(value)}`);
    const { stdout } = await promisify(execFile)(program, [...args, step], { signal: exiting.signal });
    return JSON.parse(stdout) as Figures;
  };
}
