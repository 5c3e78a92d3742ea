import { access, constants, readdir } from "node:fs/promises";
import { join } from "node:path";
import { compatibilityNamed } from "../../../lib/base/compatibility.ts";
import { ExplainedError } from "../../../lib/base/explained-error.ts";
import { hexId } from "../../../lib/base/ids.ts";
import { messageOf } from "../../../lib/base/message-of.ts";
import { formatMinorVersion, isOlderVersion } from "../../../lib/base/minor-version.ts";
import type { Config } from "../../config/config.ts";
import { readConversionMarker } from "../../../member/data-dir/conversion/conversion-marker.ts";
import { checkSpace, formatSpace } from "../../../member/data-dir/conversion/conversion-space.ts";
import { explainEtcdDamage } from "../../../member/data-dir/conversion/etcd-data-error.ts";
import { checkStagedLog } from "../../../member/data-dir/conversion/finish-conversion.ts";
import { verifyEtcdDatabase } from "../../../member/data-dir/conversion/import-etcd-database.ts";
import { checkMode, inspectEtcdData, type EtcdData } from "../../../member/data-dir/conversion/inspect-etcd-data.ts";
import { readKeptCompatibility } from "../../../member/data-dir/conversion/kept-compatibility.ts";
import type { DataFolder } from "../../../member/data-dir/data-folder.ts";
import { checkDataFolder } from "../../../member/data-dir/prepare-data-folder.ts";
import { inspectData } from "../../../member/data-dir/safeguards/inspect-data.ts";
import { freeBytes } from "../../../storage/disk/free-space.ts";
import { checkForMigration } from "../../../storage/store/check-tables.ts";
import { nodeDisk } from "../../../storage/disk/node-disk.ts";
import type { Logger } from "../../../lib/ports/logger.ts";
import { createServiceAuth } from "../create-service-auth.ts";
import { checkTlsFiles } from "../../listeners/tls.ts";
import { nodeConfig } from "../node-config.ts";
import { readPolicyFile } from "../../policy-file/read-policy-file.ts";
import { resolveDataFolder } from "../start-member.ts";
import { needsConversion } from "./convert-at-start.ts";
import { readBesideEtcd, watchEtcdDatabase } from "./read-beside-etcd.ts";
import { upgradeNote } from "./upgrade-note.ts";
import { DATA_FORMAT, isPrepared, readFormat } from "../../../member/data-dir/format-file.ts";
import { lackOfSpaceError, migrationBytes } from "../../../member/data-dir/migrate-data-folder.ts";

/**
 * Implements --check-data-dir. It yields the lines of its report, and throws what would stop a start. It takes no lock,
 * binds no port and writes nothing.
 */
export async function* checkDataDir(config: Config, logger: Logger): AsyncGenerator<string> {
  const folder = resolveDataFolder(config);
  await checkFlagFiles(config, logger);
  yield "flags: accepted";
  yield `data directory: ${folder.root}`;
  const conversion = await readConversionMarker(nodeDisk, folder);
  if (conversion) {
    await checkStagedLog(nodeDisk, folder, conversion);
    yield "data: an interrupted conversion, which the next start finishes";
  } else if (await needsConversion(config)) yield* checkEtcdData(config, folder);
  else {
    await checkDataFolder(nodeDisk, folder);
    const verdict = await inspectData(nodeDisk, folder);
    yield verdict.kind === "begin"
      ? "data: none, so a start creates a new member"
      : "data: Kvorum's, so nothing is converted";
    if (verdict.kind === "resume" && verdict.store) yield* checkMigration(folder, verdict.store.folder);
    yield* checkKeptMode(config, folder);
  }
  yield `compatibility: ${formatMinorVersion(config.compatibility.release)}`;
  await checkAccess(folder);
  yield "accepted";
}

async function* checkMigration(folder: DataFolder, store: string): AsyncGenerator<string> {
  const format = (await isPrepared(nodeDisk, folder)) ? await readFormat(nodeDisk, folder) : DATA_FORMAT;
  if (format === DATA_FORMAT) return;
  yield `migration: from format ${String(format)} to ${String(DATA_FORMAT)}, which older releases cannot open`;
  const [needed, free] = [await migrationBytes(nodeDisk, store), await freeBytes(folder.snapshots)];
  if (needed > free) throw lackOfSpaceError(folder, needed, format);
  await checkForMigration(store);
  yield `space needed: ${formatSpace(needed)}`;
  yield `space free: ${formatSpace(free)}`;
}

/** The store of a running member cannot be opened, so only a recorded version can be compared with the mode. */
async function* checkKeptMode({ compatibility }: Config, folder: DataFolder): AsyncGenerator<string> {
  const kept = await readKeptCompatibility(nodeDisk, folder);
  if (kept === undefined) return;
  const { release } = compatibilityNamed(kept);
  if (isOlderVersion(compatibility.release, release)) {
    const remedy = `start with --compatibility=${kept}, or first downgrade the cluster ("etcdctl downgrade")`;
    throw new ExplainedError(`data directory ${folder.root} belongs to a cluster of version ${kept}: ${remedy}`);
  }
  const upgrade = upgradeNote(release, compatibility);
  if (upgrade !== undefined) yield `upgrade: ${upgrade}`;
}

/** Reads the files that the flags name. */
async function checkFlagFiles(config: Config, logger: Logger): Promise<void> {
  try {
    checkTlsFiles(config, logger);
    await createServiceAuth(config, logger);
  } catch (cause) {
    throw new ExplainedError(messageOf(cause), { cause });
  }
  const policy = config.policyFile === undefined ? undefined : await readPolicyFile(config.policyFile);
  if (policy?.ok === false) throw new ExplainedError(`cannot use --policy-file ${config.policyFile}: ${policy.reason}`);
}

async function* checkEtcdData(config: Config, folder: DataFolder): AsyncGenerator<string> {
  const source = { disk: nodeDisk, folder, dropsV2Data: config.dropsV2Data };
  const hasChanged = await watchEtcdDatabase(folder);
  const data = await readBesideEtcd(folder, () => inspectEtcdData(source));
  const { identity, release, log } = data;
  yield `data: etcd ${formatMinorVersion(release)}, member ${hexId(identity.selfId)} of cluster ${hexId(identity.clusterId)}`;
  checkMode(folder, data, config.compatibility);
  const upgrade = upgradeNote(release, config.compatibility);
  if (upgrade !== undefined) yield `upgrade: ${upgrade}`;
  const measuredBytes = await measureRows(config, folder, data, hasChanged);
  yield measuredBytes === undefined
    ? "records: not verified, because etcd changed them meanwhile; the space is estimated from the file's size"
    : "records: verified";
  const need = await checkSpace({ folder, freeBytes }, log, { maxBytes: measuredBytes ?? data.database.sizeBytes });
  yield `space needed: ${formatSpace(need.neededBytes)}`;
  yield `space free: ${formatSpace(need.freeBytes)}`;
}

/** Returns the space that the rows take in a store, or undefined if a running etcd has changed them during the read. */
async function measureRows(
  config: Config,
  folder: DataFolder,
  data: EtcdData,
  hasChanged: () => Promise<boolean>,
): Promise<number | undefined> {
  const { dataMemoryBytes } = nodeConfig(config);
  try {
    return await verifyEtcdDatabase({ disk: nodeDisk, data, dataMemoryBytes });
  } catch (error) {
    // An index that does not fit in memory is no effect of etcd's writes.
    if (!(error instanceof ExplainedError) && (await hasChanged())) return undefined;
    throw explainEtcdDamage(folder, error);
  }
}

async function checkAccess({ root, member, snapshots, wal }: DataFolder): Promise<void> {
  // A WAL at a mount point may have root's `lost+found` beside it.
  const names = (await readdir(wal).catch(() => [])).filter((name) => name.endsWith(".wal"));
  const segments = names.map((name) => join(wal, name));
  for (const path of [root, member, snapshots, wal, ...segments]) {
    await access(path, constants.R_OK | constants.W_OK).catch((cause: NodeJS.ErrnoException) => {
      if (cause.code === "ENOENT") return;
      const remedy = "run the member as the owner of its data, on a writable volume";
      throw new ExplainedError(`cannot write to ${path} (${String(cause.code)}): ${remedy}`, { cause });
    });
  }
}
