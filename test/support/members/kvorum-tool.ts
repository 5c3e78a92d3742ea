import { spawnSync } from "node:child_process";
import { join } from "node:path";

/** The exit status and output of a Kvorum command-line tool. */
export interface ToolResult {
  readonly status: number | null;
  readonly stdout: string;
  readonly stderr: string;
  /** Standard output as raw bytes. */
  readonly bytes: Buffer;
}

/** Runs a Kvorum command-line tool from source. */
export function kvorumTool(name: "etcdutl" | "kvorum", ...args: readonly string[]): ToolResult {
  const main = join(import.meta.dirname, `../../../server/cli/${name}-main.ts`);
  const { status, stdout, stderr } = spawnSync(process.execPath, ["--no-warnings", main, ...args], {
    maxBuffer: 1 << 28,
  });
  return { status, stdout: stdout.toString(), stderr: stderr.toString(), bytes: stdout };
}
