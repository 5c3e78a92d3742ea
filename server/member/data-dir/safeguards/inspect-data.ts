import { basename, join } from "node:path";
import type { Disk } from "../../../lib/ports/disk.ts";
import { WireError } from "../../../lib/proto/wire-error.ts";
import { walExists } from "../../../storage/wal/wal.ts";
import { WalError } from "../../../storage/wal/wal-error.ts";
import { DataFolderError } from "../data-folder-error.ts";
import type { DataFolder } from "../data-folder.ts";
import { isPrepared } from "../format-file.ts";
import { checkDataFolder } from "../prepare-data-folder.ts";
import { newestStoreFolder, parseStoreIndex } from "../store/store-folders.ts";
import {
  checkDataIdentity,
  type DataSurvey,
  type DataVerdict,
  type FoundLog,
  type FoundStore,
} from "./data-verdict.ts";
import { readLogIdentity, readStoreIdentity, separateWalFolder } from "./identity-marker.ts";
import { walHasTerm, surveyWal } from "../wal-survey.ts";

/**
 * Decides whether a member bootstraps or resumes from a data directory. Throws a DataFolderError if the WAL and the
 * store do not belong together. It changes nothing.
 */
export async function inspectData(disk: Disk, folder: DataFolder): Promise<Exclude<DataVerdict, { kind: "refuse" }>> {
  const verdict = checkDataIdentity(await surveyData(disk, folder));
  if (verdict.kind === "refuse") throw new DataFolderError(`data directory ${folder.root}: ${verdict.reason}`);
  return verdict;
}

/**
 * Throws if the data directory or the WAL belongs to another program or to a newer release. Call it before anything is
 * created there, even a lock.
 */
export async function rejectForeignData(disk: Disk, folder: DataFolder): Promise<void> {
  await checkDataFolder(disk, folder);
  if (await isPrepared(disk, folder)) return;
  await inspectData(disk, folder).catch((error: unknown) => {
    // `recover` reports a damaged log together with the remedy.
    if (!(error instanceof WalError || error instanceof WireError)) throw error;
  });
}

/**
 * Checks whether the WAL provides the membership, so that it need not be looked up elsewhere. The WAL of an interrupted
 * first start does not. If the WAL is missing although a store exists, this throws the same error as `inspectData`.
 */
export async function hasStoredMembership(disk: Disk, folder: DataFolder): Promise<boolean> {
  if (!(await walExists(disk, folder.wal))) {
    await checkDataFolder(disk, folder);
    await inspectData(disk, folder);
    return false;
  }
  try {
    return await walHasTerm(disk, folder.wal);
  } catch (error) {
    // A damaged WAL was in use before. The startup reports the damage and the remedy.
    if (error instanceof WalError) return true;
    throw error;
  }
}

async function surveyData(disk: Disk, folder: DataFolder): Promise<DataSurvey> {
  const log = await findLog(disk, folder.wal);
  const store = await findStore(disk, folder);
  const alternateWalFolder =
    store && (!log || store.identity?.logId !== log.identity?.logId)
      ? await findAlternateWalFolder(disk, folder, store)
      : undefined;
  return {
    root: folder.root,
    isPrepared: await isPrepared(disk, folder),
    walFolder: folder.wal,
    log,
    store,
    alternateWalFolder,
  };
}

async function findLog(disk: Disk, folder: string): Promise<FoundLog | undefined> {
  if (!(await walExists(disk, folder))) return undefined;
  return { identity: await readLogIdentity(disk, folder), contents: await surveyWal(disk, folder) };
}

async function findStore(disk: Disk, folder: DataFolder): Promise<FoundStore | undefined> {
  const path = await newestStoreFolder(disk, folder);
  if (path === undefined) return undefined;
  return { folder: path, identity: await readStoreIdentity(disk, path), indexInName: parseStoreIndex(basename(path)) };
}

/**
 * Searches for a store's WAL at its last known location and at the default location. A WAL matches if its marker file
 * has the store's log ID, or if neither has a marker file, as with an earlier release. A last known location inside
 * another data directory is skipped, because this data directory is then a copy and must not write to the original's
 * WAL.
 */
async function findAlternateWalFolder(
  disk: Disk,
  folder: DataFolder,
  { identity }: FoundStore,
): Promise<string | undefined> {
  for (const path of [separateWalFolder(identity) ?? "", join(folder.member, "wal")]) {
    if (path === "" || path === folder.wal || !(await walExists(disk, path))) continue;
    const foundIdentity = await readLogIdentity(disk, path).catch(() => undefined);
    if (foundIdentity?.logId === identity?.logId) return path;
  }
  return undefined;
}
