import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { join } from "node:path";
import { cacheFolder } from "../cache-folder.ts";

/** Tools that can install conda-forge packages. They all accept the same arguments. */
const TOOLS = ["micromamba", "mamba", "conda"] as const;

/**
 * Installs conda-forge packages (each `name=version`) into a temporary folder, calls `use` with the folder of their
 * programs, and then removes it. This takes seconds, whereas building the programs takes minutes. Returns false if none
 * of the tools is installed or the installation fails.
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
