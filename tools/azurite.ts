import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { cacheFolder } from "./cache-folder.ts";

/** It must know the API version that `@azure/storage-blob` sends. */
const AZURITE = "3.37.0";

/** The script of Azurite's Blob service. It has hundreds of packages, so it is installed in the cache on first use. */
export function azuriteScript(): string {
  const folder = join(cacheFolder(), `azurite-${AZURITE}`);
  if (!existsSync(folder)) {
    console.log(`installing Azurite ${AZURITE} from npm (once, kept in ${folder}) …`);
    mkdirSync(cacheFolder(), { recursive: true });
    const work = mkdtempSync(`${folder}-`);
    try {
      const flags = ["--prefix", work, "--ignore-scripts", "--no-audit", "--no-fund", "--loglevel=error"];
      execFileSync("npm", ["install", ...flags, `azurite@${AZURITE}`], { stdio: ["ignore", "ignore", "inherit"] });
      // Two test files may install it at the same time.
      if (!existsSync(folder)) renameSync(work, folder);
    } finally {
      rmSync(work, { recursive: true, force: true });
    }
  }
  return join(folder, "node_modules/azurite/dist/src/blob/main.js");
}
