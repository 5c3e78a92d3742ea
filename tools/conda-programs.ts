import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { join } from "node:path";
import { cacheFolder } from "./cache-folder.ts";

/** Tools that install packages of conda-forge, all with the same arguments. */
const TOOLS = ["micromamba", "mamba", "conda"] as const;

/**
 * Hands over a folder with the programs of conda-forge packages (each `name=version`), in seconds where building them takes
 * minutes; it is gone afterwards. False if no tool for that is installed or the packages cannot be had.
 */
export function withCondaPrograms(packages: readonly string[], use: (folder: string) => void): boolean {
  const tool = TOOLS.find(isInstalled);
  if (tool === undefined) return false;
  console.log(`installing ${packages.join(", ")} from conda-forge …`);
  const tempFolder = mkdtempSync(join(cacheFolder(), "conda-"));
  const prefix = join(tempFolder, "prefix");
  const channel = ["--override-channels", "--channel", "conda-forge"];
  try {
    execFileSync(tool, ["create", "--yes", "--quiet", "--no-deps", "--prefix", prefix, ...channel, ...packages], {
      stdio: ["ignore", "ignore", "pipe"],
      env: { ...process.env, MAMBA_ROOT_PREFIX: tempFolder, CONDA_PKGS_DIRS: join(tempFolder, "packages") },
    });
    use(join(prefix, "bin"));
    return true;
  } catch (error) {
    console.log(`  ${tool} cannot install ${packages.join(", ")}: ${(error as Error).message.trim()}`);
    return false;
  } finally {
    rmSync(tempFolder, { recursive: true, force: true });
  }
}

function isInstalled(tool: string): boolean {
  try {
    execFileSync(tool, ["--version"], { stdio: "ignore" });
    return true;
  } catch {
    return false;
  }
}
