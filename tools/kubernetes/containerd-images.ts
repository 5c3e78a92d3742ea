import { execFile } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { promisify } from "node:util";
import { inMachine } from "./machine.ts";
import { containerdSocket, stateFolder } from "./layout.ts";

const IMPORT_TIMEOUT_MS = 300_000;
const run = promisify(execFile);

/**
 * Imports the images of an archive into containerd, unless this version of the archive has already been imported. Pods
 * must use them with `imagePullPolicy: Never`.
 */
export async function importImages(archive: string): Promise<void> {
  const { mtimeMs, size } = statSync(archive);
  const version = `${String(mtimeMs)} ${String(size)}`;
  const markerFile = join(stateFolder, "imported", basename(archive));
  if (existsSync(markerFile) && readFileSync(markerFile, "utf8") === version) return;
  await ctr("images", "import", archive);
  mkdirSync(dirname(markerFile), { recursive: true });
  writeFileSync(markerFile, version);
}

/** Checks whether containerd responds. */
export async function isContainerdReady(): Promise<boolean> {
  return ctr("version").then(
    () => true,
    () => false,
  );
}

async function ctr(...args: readonly string[]): Promise<string> {
  const [program, ...rest] = inMachine(["ctr", "--address", containerdSocket, "--namespace", "k8s.io", ...args]);
  return (await run(program, rest, { timeout: IMPORT_TIMEOUT_MS })).stdout;
}
