import { spawn } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { imageFolder } from "./layout.ts";

const BUILD_TIMEOUT_MS = 20 * 60_000;
/** Layers that are kept to make the next build quick; each build of changed sources adds about ten, 25 MB each. */
const LAYER_LIMIT = 200;
/** How much of its output is shown when it fails. */
const ERROR_OUTPUT_LINES = 40;
/** Processes and mounts of its own: whatever buildah started ends with it, also when it is stopped midway. */
const UNSHARE_FLAGS = ["--pid", "--mount", "--mount-proc", "--fork", "--kill-child"] as const;
const storage = join(imageFolder, "storage");

/** Runs buildah on storage of our own, apart from that of podman and of buildah's other users; gives what it printed. */
export async function buildah(command: string, ...args: readonly string[]): Promise<string> {
  mkdirSync(imageFolder, { recursive: true });
  // What it remembers of its mounts: they end with it.
  const runFolder = mkdtempSync(join(imageFolder, "run-"));
  try {
    const options = ["--root", storage, "--runroot", runFolder, "--storage-driver", "overlay"];
    return await run("unshare", [...UNSHARE_FLAGS, "--", "buildah", ...options, command, ...args]);
  } finally {
    rmSync(runFolder, { recursive: true, force: true });
  }
}

/** Begins anew when old layers have piled up: buildah cannot tell those that the next build wants from the others. */
export function clearLayersOverLimit(): void {
  const layers = join(storage, "overlay");
  if (existsSync(layers) && readdirSync(layers).length > LAYER_LIMIT) rmSync(storage, { recursive: true, force: true });
}

async function run(program: string, args: readonly string[]): Promise<string> {
  const child = spawn(program, args, {
    stdio: ["ignore", "pipe", "pipe"],
    timeout: BUILD_TIMEOUT_MS,
    killSignal: "SIGKILL",
    // A chroot needs no more rights than root has in a container, and it has the host's network.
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
