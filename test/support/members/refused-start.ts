import { spawnSync } from "node:child_process";
import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { serverBinary } from "./server-binary.ts";

/** The result of a server run that exited. */
export interface ServerExit {
  readonly status: number | null;
  readonly stderr: string;
  /** The last line of its log. */
  readonly last: string;
}

/** Runs the server until it exits. The server is expected to exit on its own. */
export function runUntilExit(dataDir: string, ...flags: readonly string[]): ServerExit {
  const [program, ...args] = [...serverBinary("source").command, "--data-dir", dataDir, ...flags];
  const { status, stderr } = spawnSync(program, args, { encoding: "utf8", timeout: 120_000 });
  return { status, stderr, last: stderr.trim().split("\n").at(-1) ?? "" };
}

/** Flags for a single-member cluster that listens on any free ports. */
export const ANY_PORTS: readonly string[] = [
  "--listen-client-urls=http://127.0.0.1:0",
  "--advertise-client-urls=http://127.0.0.1:1",
  "--listen-peer-urls=http://127.0.0.1:0",
  "--initial-advertise-peer-urls=http://127.0.0.1:1",
  "--initial-cluster=default=http://127.0.0.1:1",
];

/**
 * Lists every file under a folder with its size and modification time. It omits lock files and the files for which
 * `mayChange` returns true.
 */
export function folderContents(folder: string, mayChange: (name: string) => boolean = () => false): string {
  return readdirSync(folder, { recursive: true, encoding: "utf8" })
    .toSorted()
    .filter((name) => !name.includes("lock/") && !mayChange(name))
    .flatMap((name) => {
      const stat = statSync(join(folder, name), { bigint: true });
      return stat.isFile() ? [`${name} ${String(stat.size)} ${String(stat.mtimeNs)}`] : [];
    })
    .join("\n");
}
