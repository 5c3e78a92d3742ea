import { join } from "node:path";
import type { Disk } from "../../../lib/ports/disk.ts";
import { DataFolderError } from "../data-folder-error.ts";
import type { DataFolder } from "../data-folder.ts";
import { readSmallFile, writeDurableFile } from "../../../storage/disk/durable-file.ts";
import { parseObject } from "./conversion-marker.ts";
import { isCompatibilityName } from "./data-release.ts";

const FORMAT_VERSION = 1;

/**
 * Reads `member/compatibility.json`, which a member has if it was converted, or restored from data of etcd 3.6.
 * It names the mode that keeps the cluster's version, for a start without --compatibility.
 */
export async function readKeptCompatibility(disk: Disk, folder: DataFolder): Promise<string | undefined> {
  const text = await readSmallFile(disk, filePath(folder));
  if (text === undefined) return undefined;
  const { format, release } = parseObject(text);
  if (format === FORMAT_VERSION && typeof release === "string" && isCompatibilityName(release)) return release;
  throw new DataFolderError(
    `${filePath(folder)} is damaged, or a newer release wrote it: start that release, or delete the file and set ` +
      "--compatibility to the cluster's version",
  );
}

/** Replaces the file atomically and durably. */
export function writeKeptCompatibility(disk: Disk, folder: DataFolder, release: string): Promise<void> {
  return writeDurableFile(disk, filePath(folder), `${JSON.stringify({ format: FORMAT_VERSION, release })}\n`);
}

function filePath(folder: DataFolder): string {
  return join(folder.member, "compatibility.json");
}
