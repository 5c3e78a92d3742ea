import { spawnSync } from "node:child_process";
import { extname, join } from "node:path";

const QUIET_GO = join(import.meta.dirname, `quiet-go${extname(import.meta.filename)}`);
const MAX_OUTPUT_BYTES = 16 << 20;

/** Runs Go in a folder, and returns its standard output. Progress and Go's errors go to standard error. */
export function runGo(cwd: string, args: readonly string[], env: Readonly<Record<string, string>> = {}): string {
  const { status, stdout, error } = spawnSync(process.execPath, [QUIET_GO, ...args], {
    cwd,
    encoding: "utf8",
    maxBuffer: MAX_OUTPUT_BYTES,
    stdio: ["ignore", "pipe", "inherit"],
    env: { ...process.env, ...env },
  });
  if (error !== undefined) throw error;
  // With -json, Go reports an error on standard output.
  if (status !== 0) throw new Error(`"go ${args.join(" ")}" failed in ${cwd}\n${stdout}`.trimEnd());
  return stdout;
}
