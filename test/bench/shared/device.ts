import { spawnSync } from "node:child_process";
import { existsSync, readFileSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import type { Figures } from "./driver.ts";

/** The unit of the kernel's block statistics, whatever the device's own sector size is. */
const SECTOR_BYTES = 512;

/** The bytes that a device has transferred since the machine started. */
export interface DeviceBytes {
  readonly read: number;
  readonly written: number;
}

/**
 * Reads the counters of the block device that holds the stores. They include the traffic of other programs, but a
 * process's own count of written bytes is too high with large folios.
 */
export function deviceBytes(): DeviceBytes {
  const fields = readFileSync(join(deviceFolder(), "stat"), "utf8").trim().split(/\s+/);
  return { read: Number(fields[2]) * SECTOR_BYTES, written: Number(fields[6]) * SECTOR_BYTES };
}

/** Adds the device's traffic during a task to its figures. */
export async function withDeviceTraffic(task: () => Promise<Figures>): Promise<Figures> {
  const before = deviceBytes();
  const figures = await task();
  const { read, written } = deviceBytes();
  return { ...figures, readMib: (read - before.read) / 1024 ** 2, writtenMib: (written - before.written) / 1024 ** 2 };
}

/** Describes the device for the report. Throws if the stores would not be on a block device. */
export function describeDevice(): string {
  const folder = deviceFolder();
  // A partition uses the queue of its disk. The path is not normalized, because the folder is a symbolic link.
  const queue = existsSync(join(folder, "partition")) ? `${folder}/../queue` : `${folder}/queue`;
  return `${describeMount("FSTYPE,FS-OPTIONS")}; readahead of ${readFileSync(`${queue}/read_ahead_kb`, "utf8").trim()} KiB`;
}

function describeMount(columns: string): string {
  const args = ["--noheadings", "--nofsroot", "--raw", "--output", columns, "--target", tmpdir()];
  const { status, stdout } = spawnSync("findmnt", args, { encoding: "utf8" });
  return status === 0 ? stdout.trim() : "unknown";
}

function deviceFolder(): string {
  const { dev } = statSync(tmpdir(), { bigint: true });
  const major = (dev >> 8n) & 0xfffn;
  const minor = (dev & 0xffn) | ((dev >> 12n) & 0xfff00n);
  const folder = `/sys/dev/block/${String(major)}:${String(minor)}`;
  if (existsSync(folder)) return folder;
  // btrfs gives its files a device number of its own.
  const source = join("/sys/class/block", basename(describeMount("SOURCE")));
  if (existsSync(join(source, "stat"))) return source;
  throw new Error(
    `${tmpdir()} has no block device whose traffic can be counted. Set TMPDIR to a folder on ext4, XFS or btrfs`,
  );
}
