import { spawnSync } from "node:child_process";
import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";

/** How a start ended. */
export interface ServerExit {
  readonly status: number | null;
  readonly stderr: string;
  /** The last line of its log. */
  readonly last: string;
}

/** Runs the server until it ends, which it has to by itself. */
export function runUntilExit(dataDir: string, ...flags: readonly string[]): ServerExit {
  const args = ["--no-warnings", "server/cli/etcd-main.ts", "--compatibility=3.6", "--data-dir", dataDir, ...flags];
  const { status, stderr } = spawnSync(process.execPath, args, { encoding: "utf8", timeout: 120_000 });
  return { status, stderr, last: stderr.trim().split("\n").at(-1) ?? "" };
}

/** Flags of a member alone on ports that are free. */
export const ANY_PORTS: readonly string[] = [
  "--listen-client-urls=http://127.0.0.1:0",
  "--advertise-client-urls=http://127.0.0.1:1",
  "--listen-peer-urls=http://127.0.0.1:0",
  "--initial-advertise-peer-urls=http://127.0.0.1:1",
  "--initial-cluster=default=http://127.0.0.1:1",
];

/** Every file below a folder with its size and when it was last written to, but for those that a start may touch. */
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
