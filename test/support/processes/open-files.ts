import { readdirSync, readlinkSync } from "node:fs";

/**
 * Returns the target of each file descriptor of a process: a path, to which Linux may append " (deleted)", or
 * `socket:[INODE]`.
 */
export function openFiles(pid: number): readonly string[] {
  const folder = `/proc/${String(pid)}/fd`;
  return readdirSync(folder).flatMap((descriptor) => {
    try {
      return readlinkSync(`${folder}/${descriptor}`);
    } catch {
      return [];
    }
  });
}

/** Returns the sorted names of the files in a folder that this process has open, with one entry per descriptor. */
export function openFilesIn(folder: string): readonly string[] {
  const paths = openFiles(process.pid).filter((path) => path.startsWith(`${folder}/`));
  return paths.map((path) => path.slice(folder.length + 1)).toSorted();
}
