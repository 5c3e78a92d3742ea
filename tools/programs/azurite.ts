import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { cacheFolder } from "../cache-folder.ts";
import { PINS } from "../pins.ts";

const AZURITE_VERSION = PINS.azurite.version;

/**
 * Returns the path of the script that runs Azurite's Blob service. Azurite depends on hundreds of packages, so it is
 * installed into the cache on first use.
 */
export function azuriteScript(): string {
  const folder = join(cacheFolder(), `azurite-${AZURITE_VERSION}`);
  if (!existsSync(folder)) {
    console.log(`installing Azurite ${AZURITE_VERSION} from npm (once, kept in ${folder}) …`);
    mkdirSync(cacheFolder(), { recursive: true });
    const tempFolder = mkdtempSync(`${folder}-`);
    try {
      const flags = ["--prefix", tempFolder, "--ignore-scripts", "--no-audit", "--no-fund", "--loglevel=error"];
      execFileSync("npm", ["install", ...flags, `azurite@${AZURITE_VERSION}`], {
        stdio: ["ignore", "ignore", "inherit"],
      });
      // Two test files may install it at the same time.
      if (!existsSync(folder)) renameSync(tempFolder, folder);
    } finally {
      rmSync(tempFolder, { recursive: true, force: true });
    }
  }
  return join(folder, "node_modules/azurite/dist/src/blob/main.js");
}
