import { execFileSync } from "node:child_process";
import { copyFileSync, existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { repositoryRoot } from "../repository-root.ts";

/** The folder of the site's own npm package, which the repository's `npm ci` does not install. */
export const siteFolder: string = join(repositoryRoot, "tools/site");

/** Returns the path of a program of the site's packages, and installs them if necessary. */
export function siteProgram(name: string): string {
  installSitePackages();
  return join(siteFolder, "node_modules/.bin", name);
}

/** Imports one of the site's packages, and installs them if necessary. */
export function importSitePackage(name: string): Promise<unknown> {
  installSitePackages();
  return import(import.meta.resolve(name));
}

/** Installs the site's packages, unless they were installed from the current lock file. */
function installSitePackages(): void {
  const lockFile = join(siteFolder, "package-lock.json");
  const installedLockFile = join(siteFolder, "node_modules/.installed-lock.json");
  if (existsSync(installedLockFile) && readFileSync(installedLockFile).equals(readFileSync(lockFile))) return;
  console.error("installing the packages of tools/site (npm ci)");
  execFileSync(
    "npm",
    ["ci", `--prefix=${siteFolder}`, "--include=dev", "--ignore-scripts", "--no-audit", "--no-fund"],
    {
      stdio: ["ignore", 2, 2],
    },
  );
  copyFileSync(lockFile, installedLockFile);
}
