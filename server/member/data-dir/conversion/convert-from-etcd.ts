import type { Store } from "../../../storage/backend/store.ts";
import type { Compatibility } from "../../../lib/base/compatibility.ts";
import { hexId } from "../../../lib/base/ids.ts";
import { formatMinorVersion } from "../../../lib/base/minor-version.ts";
import type { Random } from "../../../lib/base/prng.ts";
import { ExplainedError } from "../../../lib/base/explained-error.ts";
import type { Logger } from "../../../lib/ports/logger.ts";
import { readSmallFile, writeDurableFile } from "../../../storage/disk/durable-file.ts";
import type { OpenStore } from "../recovered.ts";
import { etcdDatabasePath } from "../safeguards/etcd-guard.ts";
import { newLogIdentity, writeStoreIdentity } from "../safeguards/identity-marker.ts";
import { stageLog } from "./continued-log.ts";
import { writeConversionMarker, type Conversion } from "./conversion-marker.ts";
import { discardUncommitted, removeStagedStore, stagedPaths } from "./staged-files.ts";
import { checkSpace } from "./conversion-space.ts";
import { compatibilityFor } from "./data-release.ts";
import { cannotConvert, explainEtcdDamage } from "./etcd-data-error.ts";
import { readFingerprint } from "./etcd-database.ts";
import { finishConversion } from "./finish-conversion.ts";
import { importEtcdDatabase, verifyEtcdDatabase, type EtcdImport } from "./import-etcd-database.ts";
import { checkMode, inspectEtcdData, type EtcdData, type EtcdSource } from "./inspect-etcd-data.ts";

/** The version of the staged store's `source.json`. A store with another version is not resumed. */
const SOURCE_FORMAT_VERSION = 2;
/** `storeBytes` of any database is at most this many times its size. */
const MAX_GROWTH = 3;

export interface FromEtcdOptions extends EtcdSource {
  readonly compatibility: Compatibility;
  readonly dataMemoryBytes: number | undefined;
  readonly walSegmentBytes?: number;
  readonly openStore: OpenStore;
  readonly freeBytes: (folder: string) => Promise<number>;
  readonly random: Random;
  readonly logger: Logger;
  /** Called with the bytes of the database that have been read so far, and its size with free pages. */
  readonly onProgress: (bytes: number, maxBytes: number) => void;
}

/**
 * Turns a directory of etcd into Kvorum's, for the same member. The caller holds the locks of both servers.
 *
 * It stages a store and a WAL segment, and leaves etcd's files alone until it writes the marker file, which is the commit
 * point. After a kill, the next call continues the staged store. After an error, nothing that was staged remains.
 */
export async function convertFromEtcd(options: FromEtcdOptions): Promise<void> {
  const { disk, folder, logger } = options;
  const fingerprint = (): Promise<string> => readFingerprint(disk, etcdDatabasePath(folder));
  let conversion: Conversion;
  try {
    const fingerprintAtStart = await fingerprint();
    const data = await inspectEtcdData(options);
    checkMode(folder, data, options.compatibility);
    conversion = await stage(options, data);
    // etcd writes to its database before it finds the WAL locked, and may then reuse pages that were being read.
    if ((await fingerprint()) !== fingerprintAtStart)
      throw cannotConvert(folder, "etcd was started during the conversion: stop etcd for good, and start again");
    await writeConversionMarker(disk, folder, conversion);
  } catch (error) {
    await discardUncommitted(disk, folder);
    throw explainEtcdDamage(folder, error);
  }
  await finishConversion(disk, folder, conversion);
  logger.info("converted etcd's data directory", {
    "data-dir": folder.root,
    advice: 'to return to etcd, stop this member and run "etcdutl convert-to-etcd"',
  });
}

async function stage(options: FromEtcdOptions, data: EtcdData): Promise<Conversion> {
  const { disk, folder, dataMemoryBytes, logger } = options;
  const { identity, database, log, release } = data;
  const { store, isResumed } = await openStagedStore(options, data);
  try {
    // A start that was killed must not spend its time on the same measurement again.
    if (!isResumed) await checkFreeSpace(options, data);
    logger.info(isResumed ? "resuming the conversion of etcd's data directory" : "converting etcd's data directory", {
      "data-dir": folder.root,
      "local-member-id": hexId(identity.selfId),
      "etcd-version": formatMinorVersion(release),
      database: database.path,
      "database-size-bytes": database.sizeBytes,
      "applied-index": log.snapshot.index,
      entries: log.entries.length,
    });
    let bytes = 0;
    const onRows: EtcdImport["onRows"] = (rows) => {
      for (const { key, value } of rows) bytes += key.length + value.length;
      options.onProgress(bytes, database.sizeBytes);
    };
    await importEtcdDatabase({ disk, data, dataMemoryBytes, onRows }, store);
  } finally {
    await store.close();
  }
  const path = stagedPaths(folder).store;
  const position = await stageLog(options, log);
  const logIdentity = newLogIdentity(identity, options.random);
  await writeStoreIdentity(disk, path, { ...logIdentity, bornAt: position.index, walFolder: folder.wal });
  await disk.syncFolder(folder.member);
  return { to: "kvorum", release: compatibilityFor(release), ...position };
}

/** Opens the store of an interrupted conversion if its source is unchanged and it is intact, or else a new one. */
async function openStagedStore(
  { disk, folder, openStore, logger }: FromEtcdOptions,
  { database }: EtcdData,
): Promise<{ readonly store: Store; readonly isResumed: boolean }> {
  const path = stagedPaths(folder).store;
  const { fingerprint, applied } = database;
  const source = JSON.stringify({ format: SOURCE_FORMAT_VERSION, fingerprint, index: applied.index });
  if ((await readSmallFile(disk, stagedPaths(folder).source)) === source) {
    try {
      return { store: await openStore(path), isResumed: true };
    } catch (error) {
      if (!(error instanceof ExplainedError)) throw error;
      logger.warn("the interrupted conversion cannot be resumed, and starts over", { error: error.message });
    }
  }
  await removeStagedStore(disk, folder);
  await disk.makeFolder(path);
  await disk.syncFolder(folder.member);
  await writeDurableFile(disk, stagedPaths(folder).source, source);
  return { store: await openStore(path), isResumed: false };
}

async function checkFreeSpace(options: FromEtcdOptions, data: EtcdData): Promise<void> {
  const { disk, dataMemoryBytes, onProgress } = options;
  const { sizeBytes } = data.database;
  await checkSpace(options, data.log, {
    maxBytes: MAX_GROWTH * sizeBytes,
    measure: () => verifyEtcdDatabase({ disk, data, dataMemoryBytes, onRows: () => onProgress(0, sizeBytes) }),
  });
}
