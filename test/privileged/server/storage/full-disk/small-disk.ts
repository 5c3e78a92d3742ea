import { execFileSync } from "node:child_process";
import { closeSync, mkdirSync, openSync, rmSync, statfsSync, writeSync } from "node:fs";
import { join } from "node:path";
import type { ClusterMember } from "#/test/support/members/cluster.ts";

export const MIB = 1024 * 1024;
const FILLER_FILE = "somebody-elses-file";

/** The data directories that are currently mounted. */
const mounted = new Set<string>();
process.on("exit", unmountAll);

/** Mounts a separate tmpfs on a member's data directory. */
export function mount({ dataDir }: ClusterMember, sizeMib: number): void {
  mkdirSync(dataDir, { recursive: true });
  execFileSync("mount", ["-t", "tmpfs", "-o", `size=${String(sizeMib)}m,mode=0700`, "tmpfs", dataDir]);
  mounted.add(dataDir);
}

/** Resizes the member's file system. */
export function resize({ dataDir }: ClusterMember, sizeMib: number): void {
  execFileSync("mount", ["-o", `remount,size=${String(sizeMib)}m`, dataDir]);
}

/** Limits the member's file system to `count` more files. */
export function leaveInodes({ dataDir }: ClusterMember, count: number): void {
  const { files, ffree } = statfsSync(dataDir);
  execFileSync("mount", ["-o", `remount,nr_inodes=${String(files - ffree + count)}`, dataDir]);
}

export function unmountAll(): void {
  for (const folder of mounted) execFileSync("umount", ["--lazy", folder]);
  mounted.clear();
}

export function freeMib({ dataDir }: ClusterMember): number {
  const { bavail, frsize } = statfsSync(dataDir);
  return (bavail * frsize) / MIB;
}

/**
 * Fills the disk until `leaveMib` remain, as another program might. The member may be writing too, so this writes small
 * chunks and stops when one does not fit.
 */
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

/** Frees the space that `fillDisk` used. */
export function removeFiller({ dataDir }: ClusterMember): void {
  rmSync(join(dataDir, FILLER_FILE), { force: true });
}
