import { execFileSync } from "node:child_process";
import { closeSync, mkdirSync, openSync, rmSync, statfsSync, writeSync } from "node:fs";
import { join } from "node:path";
import type { ClusterMember } from "../../support/cluster.ts";

export const MIB = 1024 * 1024;
const FILLER_FILE = "somebody-elses-file";

/** Data dirs that are mounted. */
const mounted = new Set<string>();
process.on("exit", unmountAll);

/** Puts a member's data dir on a file system of its own. */
export function mount({ dataDir }: ClusterMember, sizeMib: number): void {
  mkdirSync(dataDir, { recursive: true });
  execFileSync("mount", ["-t", "tmpfs", "-o", `size=${String(sizeMib)}m,mode=0700`, "tmpfs", dataDir]);
  mounted.add(dataDir);
}

/** Gives it another size. */
export function resize({ dataDir }: ClusterMember, sizeMib: number): void {
  execFileSync("mount", ["-o", `remount,size=${String(sizeMib)}m`, dataDir]);
}

/** Leaves room for so many more files. */
export function leaveInodes({ dataDir }: ClusterMember, count: number): void {
  const { files, ffree } = statfsSync(dataDir);
  execFileSync("mount", ["-o", `remount,nr_inodes=${String(files - ffree + count)}`, dataDir]);
}

export function unmountAll(): void {
  for (const folder of mounted) execFileSync("umount", ["--lazy", folder]);
  mounted.clear();
}

export function freeMib({ dataDir }: ClusterMember): number {
  const { bavail, bsize } = statfsSync(dataDir);
  return (bavail * bsize) / MIB;
}

/** Somebody else fills the disk up to a rest, while the member writes, too: in steps, as long as one fits. */
export function fillDisk(member: ClusterMember, leaveMib: number): void {
  const file = openSync(join(member.dataDir, FILLER_FILE), "a");
  const chunk = new Uint8Array(MIB / 4);
  try {
    while (freeMib(member) > leaveMib) writeSync(file, chunk);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "ENOSPC") throw error;
  } finally {
    closeSync(file);
  }
}

/** And makes room again. */
export function removeFiller({ dataDir }: ClusterMember): void {
  rmSync(join(dataDir, FILLER_FILE), { force: true });
}
