import { mkdtempSync, rmSync } from "node:fs";
import { join } from "node:path";
import { ownArchitecture } from "../architecture.ts";
import { cacheFolder } from "../cache-folder.ts";
import { Downloader, DownloadError } from "./downloader.ts";
import type { Released } from "./released-file.ts";

/** `off`, or the URL of a mirror. */
const setting = process.env["KVORUM_DOWNLOADS"] ?? "";
const downloader = new Downloader(setting === "" ? {} : { mirror: setting });

/** Hands over programs of a release one by one, each verified; stops at the first that cannot be had, and says why. */
export function releasedPrograms(
  released: Released,
  names: readonly string[],
  use: (name: string, path: string) => void,
): void {
  if (setting === "off" || process.platform !== "linux" || ownArchitecture === undefined) return;
  console.log(`downloading ${names.join(", ")} …`);
  const folder = mkdtempSync(join(cacheFolder(), "download-"));
  try {
    for (const name of names) {
      use(name, downloader.program(released(name, ownArchitecture), folder));
      console.log(`  ${name}: downloaded, checksum verified`);
    }
  } catch (error) {
    if (!(error instanceof DownloadError)) throw error;
    console.log(`  going on without the download: ${error.message}`);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}
