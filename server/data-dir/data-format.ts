import type { Store } from "../backend/store.ts";
import type { Logger } from "../ports/logger.ts";
import { DataFormat, readFormat, writeFormat } from "./data-folder.ts";
import type { RecoveredMember, RecoverOptions } from "./recovered.ts";

/** Opens a store of the data directory. Only `member/format` decides whether the store writes value files. */
export async function openInFormat(
  { disk, folder, openStore }: Pick<RecoverOptions, "disk" | "folder" | "openStore">,
  path: string,
): Promise<Store> {
  return openStore(path, { writesValueFiles: (await readFormat(disk, folder)) >= DataFormat.valueFiles });
}

/** Sets the format of a data directory that has no store yet. This is the only time at which the format can fall. */
export async function chooseFormat({
  disk,
  folder,
  valueFiles,
}: Pick<RecoverOptions, "disk" | "folder" | "valueFiles">): Promise<void> {
  const format = valueFiles === "off" ? DataFormat.inline : DataFormat.valueFiles;
  if (format !== (await readFormat(disk, folder))) await writeFormat(disk, folder, format);
}

/**
 * Applies `--value-files` to a restarted member. Call it after all checks of the data, so that a refused start leaves
 * the format unchanged. The new format is durable before the store can write its first value file.
 */
export async function updateFormat(options: RecoverOptions, member: RecoveredMember): Promise<RecoveredMember> {
  const { disk, folder, valueFiles, logger } = options;
  const format = await readFormat(disk, folder);
  if (format >= DataFormat.valueFiles) {
    if (valueFiles === "off") warnOfValueFiles(logger, folder.root, format);
    return { ...member, format };
  }
  if (valueFiles !== "on") return member;
  await member.replica.store.close();
  await writeFormat(disk, folder, DataFormat.valueFiles);
  logger.info("enabled value files; releases that support only format 1 cannot open this data directory", {
    "data-dir": folder.root,
    format: DataFormat.valueFiles,
  });
  const store = await openInFormat(options, member.replica.storeFolder);
  return { ...member, replica: { ...member.replica, store } };
}

/** Keeps out the releases without standbys, which would reject membership changes that the other members apply. */
export async function raiseFormatForStandby({
  disk,
  folder,
  logger,
}: Pick<RecoverOptions, "disk" | "folder" | "logger">): Promise<void> {
  if ((await readFormat(disk, folder)) === DataFormat.standby) return;
  await writeFormat(disk, folder, DataFormat.standby);
  logger.info("the cluster has a standby; releases without standbys cannot open this data directory", {
    "data-dir": folder.root,
    format: DataFormat.standby,
  });
}

function warnOfValueFiles(logger: Logger, dataDir: string, format: DataFormat): void {
  logger.warn(`value files are off, but the data directory has format ${String(format)} and keeps using them`, {
    "data-dir": dataDir,
    advice:
      "to return to format 1, replace the members one at a time with empty data directories, or restore a snapshot " +
      "with --value-files=off",
  });
}
