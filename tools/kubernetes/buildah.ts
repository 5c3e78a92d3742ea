import { spawn } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { imageFolder } from "./layout.ts";

const BUILD_TIMEOUT_MS = 20 * 60_000;
/**
 * The number of cached layers above which the cache is cleared. Each build of changed sources adds about ten layers of
 * 25 MB each.
 */
const LAYER_LIMIT = 200;
/** The number of output lines to show when buildah fails. */
const ERROR_OUTPUT_LINES = 40;
/**
 * Gives buildah its own PID and mount namespaces, so that its child processes and mounts disappear with it, even if it
 * is interrupted.
 */
const UNSHARE_FLAGS = ["--pid", "--mount", "--mount-proc", "--fork", "--kill-child"] as const;
const storage = join(imageFolder, "storage");

/**
 * Runs buildah with private storage, separate from that of podman and of other buildah users. Returns its standard
 * output.
 */
export async function buildah(command: string, ...args: readonly string[]): Promise<string> {
  mkdirSync(imageFolder, { recursive: true });
  // buildah records its mounts in this folder. The mounts disappear when it exits, so each run gets a new folder.
  const runFolder = mkdtempSync(join(imageFolder, "run-"));
  try {
    const options = ["--root", storage, "--runroot", runFolder, "--storage-driver", "overlay"];
    return await run("unshare", [...UNSHARE_FLAGS, "--", "buildah", ...options, command, ...args]);
  } finally {
    rmSync(runFolder, { recursive: true, force: true });
  }
}

/**
 * Deletes the whole storage if it has too many layers, because buildah cannot determine which layers the next build
 * will need.
 */
export function clearLayersOverLimit(): void {
  const layers = join(storage, "overlay");
  if (existsSync(layers) && readdirSync(layers).length > LAYER_LIMIT) rmSync(storage, { recursive: true, force: true });
}

async function run(program: string, args: readonly string[]): Promise<string> {
  const child = spawn(program, args, {
    stdio: ["ignore", "pipe", "pipe"],
    timeout: BUILD_TIMEOUT_MS,
    killSignal: "SIGKILL",
    // chroot isolation needs no more privileges than root has in a container, and it uses the host's network.
    env: { ...process.env, BUILDAH_ISOLATION: "chroot" },
  });
  let combinedOutput = "";
  let stdout = "";
  child.stdout.on("data", (data: Buffer) => {
    stdout += data.toString();
    combinedOutput += data.toString();
  });
  child.stderr.on("data", (data: Buffer) => (combinedOutput += data.toString()));
  const code = await new Promise((resolve, reject) => {
    child.once("error", reject);
    child.once("close", resolve);
  });
  if (code === 0) return stdout;
  const outcome = child.killed ? `did not finish in ${String(BUILD_TIMEOUT_MS / 60_000)} minutes` : "failed";
  throw new Error(`buildah ${outcome}:\n${combinedOutput.trimEnd().split("\n").slice(-ERROR_OUTPUT_LINES).join("\n")}`);
}
