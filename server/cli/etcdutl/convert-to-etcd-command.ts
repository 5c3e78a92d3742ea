import { resolve } from "node:path";
import type { Command } from "commander";
import { COMPATIBILITIES } from "../../base/compatibility.ts";
import { formatMinorVersion } from "../../base/minor-version.ts";
import { convertToEtcd, type ReturnedMember } from "../../data-dir/conversion/convert-to-etcd.ts";
import { isCompatibilityName } from "../../data-dir/conversion/data-release.ts";
import { isEtcdDataDir } from "../../data-dir/conversion/inspect-etcd-data.ts";
import { discardUncommitted } from "../../data-dir/conversion/staged-files.ts";
import { withConversionLock } from "../../data-dir/conversion/with-conversion-lock.ts";
import { dataFolder, isPrepared, lockPath, type DataFolder } from "../../data-dir/data-folder.ts";
import { hasConversionMarker } from "../../data-dir/safeguards/etcd-guard.ts";
import { freeBytes } from "../../host/disk/free-space.ts";
import { nodeDisk } from "../../host/disk/node-disk.ts";
import { openDiskStore } from "../../host/store/open-store.ts";
import { conversionProgress } from "../../main/conversion/conversion-progress.ts";
import type { DiskLock } from "../../ports/disk.ts";
import { CommandError } from "../command-error.ts";
import { subcommand } from "../command-line.ts";
import { toolLogger } from "../io/tool-log.ts";
import { requireFlags } from "./cobra-arguments.ts";
import { lockWaitMs } from "./lock-wait.ts";
import { returnFiles } from "./return-files.ts";
import { acquireLock } from "./stopped-member.ts";

/** Adds `etcdutl convert-to-etcd`, the way back from Kvorum to etcd. */
export function addConvertToEtcdCommand(program: Command): void {
  subcommand(program, "convert-to-etcd")
    .description("convert a stopped member's data directory into one that etcd starts on")
    .option("--data-dir <dir>", "the data directory of a stopped member (required)")
    .option("--wal-dir <dir>", "the member's WAL directory, if it has a separate one")
    .addHelpText(
      "after",
      `
The command converts the directory in place. etcd then continues as the same member, with every write. The command needs
free space for a second copy of the data, and prints the etcd releases that can start. If it is interrupted, run it
again. It refuses a member whose cluster has a standby, or is in the middle of replacing a voter.`,
    )
    .action(async (flags: { readonly dataDir?: string; readonly walDir?: string }, command: Command) => {
      const { dataDir } = requireFlags(flags, { dataDir: "data-dir" });
      // An empty path would mean the working directory.
      if (dataDir === "" || command.args.length > 0)
        throw new CommandError("convert-to-etcd takes only --data-dir and --wal-dir, with a path each");
      const folder = dataFolder(resolve(dataDir), flags.walDir && resolve(flags.walDir));
      process.stdout.write(describeResult(folder, await convert(folder, lockWaitMs(command))));
    });
}

/** Returns undefined if the directory needed at most the last steps of an earlier run. */
async function convert(folder: DataFolder, waitMs: number): Promise<ReturnedMember | undefined> {
  const checks = [isPrepared, hasConversionMarker, isEtcdDataDir].map((check) => check(nodeDisk, folder));
  if (!(await Promise.all(checks)).includes(true))
    throw new CommandError(`${folder.root} is not a member's data directory: check --data-dir`);
  const lock = async (path: string): Promise<DiskLock> => {
    const held = await acquireLock(path, { waitMs, advice: "stop the member first" });
    return {
      async release() {
        await returnFiles(folder);
        await held.release();
      },
    };
  };
  const options = { disk: nodeDisk, folder, openStore: openDiskStore, freeBytes, logger: toolLogger };
  return withConversionLock({ ...options, lock }, async () => {
    if (await isEtcdDataDir(nodeDisk, folder)) {
      // A start of Kvorum may have been killed before it committed its conversion.
      await discardUncommitted(nodeDisk, folder);
      return undefined;
    }
    // A member on a copy of the data directory may be writing this WAL.
    const hasWalLock = folder.wal !== folder.root && (await nodeDisk.exists(lockPath(folder.wal)));
    const walLock = hasWalLock ? await lock(folder.wal) : undefined;
    try {
      return await convertToEtcd({ ...options, onProgress: conversionProgress(toolLogger) });
    } finally {
      await walLock?.release();
    }
  });
}

function describeResult({ root }: DataFolder, member: ReturnedMember | undefined): string {
  if (!member) return `${root} is etcd's data directory. Nothing is left to convert.\n`;
  const flag = member.learners > 1 ? ` It needs --max-learners=${String(member.learners)}.` : "";
  const { release = COMPATIBILITIES["3.6"].release } = member;
  const next = formatMinorVersion({ ...release, minor: release.minor + 1 });
  const releases = [formatMinorVersion(release), ...(isCompatibilityName(next) ? [next] : [])];
  return `Converted ${root}. Start etcd ${releases.join(" or ")} on it.${flag}\n`;
}
