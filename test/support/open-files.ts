import { readdirSync, readlinkSync } from "node:fs";

/** The files of a folder that this process has open, a name for each descriptor, sorted. Linux appends " (deleted)". */
export function openFilesIn(folder: string): readonly string[] {
  const paths = readdirSync("/proc/self/fd").flatMap((descriptor) => {
    try {
      return readlinkSync(`/proc/self/fd/${descriptor}`);
    } catch {
      return [];
    }
  });
  return paths.flatMap((path) => (path.startsWith(`${folder}/`) ? path.slice(folder.length + 1) : [])).toSorted();
}
