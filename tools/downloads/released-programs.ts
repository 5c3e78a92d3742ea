import { mkdtempSync, rmSync } from "node:fs";
import { join } from "node:path";
import { hostArchitecture } from "../release/architecture.ts";
import { cacheFolder } from "../cache-folder.ts";
import { Downloader, DownloadError } from "./downloader.ts";
import type { ReleaseLayout } from "./released-file.ts";

/** Either `off`, which disables downloads, or the URL of a mirror. */
const setting = process.env["KVORUM_DOWNLOADS"] ?? "";
const downloader = new Downloader(setting === "" ? {} : { mirror: setting });

/**
 * Downloads and verifies programs of a release one by one, and calls `use` for each. Stops at the first failed download
 * and logs the reason.
 */
export function downloadReleasedPrograms(
  layout: ReleaseLayout,
  names: readonly string[],
  use: (name: string, path: string) => void,
): void {
  if (setting === "off" || process.platform !== "linux" || hostArchitecture === undefined) return;
  console.log(`downloading ${names.join(", ")} …`);
  const folder = mkdtempSync(join(cacheFolder(), "download-"));
  try {
    for (const name of names) {
      use(name, downloader.fetchProgram(layout(name, hostArchitecture), folder));
      console.log(`  ${name}: downloaded, checksum verified`);
    }
  } catch (error) {
    if (!(error instanceof DownloadError)) throw error;
    console.log(`  continuing without the download: ${error.message}`);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}
