import { join } from "node:path";
import { must } from "../../../lib/base/assert.ts";
import type { Config } from "../../config/config.ts";
import { convertFromEtcd } from "../../../member/data-dir/conversion/convert-from-etcd.ts";
import { cannotConvert } from "../../../member/data-dir/conversion/etcd-data-error.ts";
import { isEtcdDataDir } from "../../../member/data-dir/conversion/inspect-etcd-data.ts";
import { withConversionLock } from "../../../member/data-dir/conversion/with-conversion-lock.ts";
import { lockPath, type DataFolder } from "../../../member/data-dir/data-folder.ts";
import { hasConversionMarker } from "../../../member/data-dir/safeguards/etcd-guard.ts";
import { cryptoRandom } from "../../../lib/system/crypto-random.ts";
import { lockEtcdSegment, type SegmentLock } from "../../../storage/disk/etcd-segment-lock.ts";
import { freeBytes } from "../../../storage/disk/free-space.ts";
import { nodeDisk } from "../../../storage/disk/node-disk.ts";
import { extendStartTimeout } from "../notify-ready.ts";
import { openDiskStore } from "../../../storage/store/open-store.ts";
import { DiskError, LOCK_HELD } from "../../../lib/ports/disk-error.ts";
import type { Logger } from "../../../lib/ports/logger.ts";
import { existingSegments } from "../../../storage/wal/wal-contents.ts";
import { walExists } from "../../../storage/wal/wal.ts";
import { lockFolder } from "../lock-folder.ts";
import { nodeConfig } from "../node-config.ts";
import { resolveDataFolder } from "../start-member.ts";
import { conversionProgress } from "./conversion-progress.ts";

/** Checks whether a start must convert the data directory, or finish a conversion. */
export async function needsConversion(config: Config): Promise<boolean> {
  const folder = resolveDataFolder(config);
  if (await hasConversionMarker(nodeDisk, folder)) return true;
  return config.convertsEtcdData && isEtcdDataDir(nodeDisk, folder);
}

/** Finishes an interrupted conversion, and converts the data directory if it is then etcd's. */
export async function convertAtStart(config: Config, logger: Logger): Promise<void> {
  const folder = resolveDataFolder(config);
  await withConversionLock({ disk: nodeDisk, folder, lock: (path) => lockFolder(path, logger) }, async () => {
    if (await needsConversion(config)) await convert(config, folder, logger);
  });
}

async function convert(config: Config, folder: DataFolder, logger: Logger): Promise<void> {
  const { compatibility, dropsV2Data } = config;
  const lock = await lockEtcdWal(folder);
  try {
    await convertFromEtcd({
      compatibility,
      dropsV2Data,
      disk: lock?.disk ?? nodeDisk,
      folder,
      dataMemoryBytes: nodeConfig(config).dataMemoryBytes,
      openStore: openDiskStore,
      freeBytes,
      random: cryptoRandom,
      logger,
      onProgress: conversionProgress(logger, () => extendStartTimeout(logger)),
    });
  } finally {
    await lock?.release();
  }
}

/** A running etcd holds a lock on its newest segment. The conversion reports a WAL that is missing. */
async function lockEtcdWal(folder: DataFolder): Promise<SegmentLock | undefined> {
  if (!(await walExists(nodeDisk, folder.wal))) return undefined;
  const path = join(folder.wal, must((await existingSegments(nodeDisk, folder.wal)).at(-1)).file);
  return lockEtcdSegment(path, join(lockPath(folder.member), "etcd")).catch((cause: unknown) => {
    if (!(cause instanceof DiskError && cause.code === LOCK_HELD)) throw cause;
    throw cannotConvert(folder, `etcd is running and has locked ${path}: stop etcd first`, { cause });
  });
}
