import { readdirSync, readlinkSync } from "node:fs";

/** What each descriptor of a process leads to: a path, to which Linux may append " (deleted)", or `socket:[INODE]`. */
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

/** The files of a folder that this process has open, a name for each descriptor, sorted. */
export function openFilesIn(folder: string): readonly string[] {
  const paths = openFiles(process.pid).filter((path) => path.startsWith(`${folder}/`));
  return paths.map((path) => path.slice(folder.length + 1)).toSorted();
}
