import { resolve } from "node:path";
import type { Command } from "commander";
import { formatMinorVersion, type MinorVersion } from "../../lib/base/minor-version.ts";
import { convertToEtcd, type ReturnedMember } from "../../member/data-dir/conversion/convert-to-etcd.ts";
import { isCompatibilityName } from "../../member/data-dir/conversion/data-release.ts";
import { downgradeAdvice, type EtcdTarget } from "../../member/data-dir/conversion/etcd-target.ts";
import { isEtcdDataDir } from "../../member/data-dir/conversion/inspect-etcd-data.ts";
import { discardUncommitted } from "../../member/data-dir/conversion/staged-files.ts";
import { withConversionLock } from "../../member/data-dir/conversion/with-conversion-lock.ts";
import { dataFolder, type DataFolder, lockPath } from "../../member/data-dir/data-folder.ts";
import { hasOwnWalLock } from "../../member/data-dir/data-dir-lock.ts";
import { isPrepared } from "../../member/data-dir/format-file.ts";
import { hasConversionMarker } from "../../member/data-dir/safeguards/etcd-guard.ts";
import { freeBytes } from "../../storage/disk/free-space.ts";
import { nodeDisk } from "../../storage/disk/node-disk.ts";
import { openDiskStore } from "../../storage/store/open-store.ts";
import { conversionProgress } from "../../process/lifecycle/conversion/conversion-progress.ts";
import { DEFAULT_QUOTA_BYTES } from "../../member/assembly/node-options.ts";
import type { DiskLock } from "../../lib/ports/disk.ts";
import { CommandError } from "../command-error.ts";
import { parseCount, subcommand } from "../command-line.ts";
import { toolLogger } from "../io/tool-log.ts";
import { requireFlags } from "./cobra-arguments.ts";
import { lockWaitMs } from "./lock-wait.ts";
import { returnFiles } from "./return-files.ts";
import { acquireLock } from "./stopped-member.ts";

interface ConvertFlags {
  readonly dataDir?: string;
  readonly walDir?: string;
  readonly etcdVersion?: string;
  readonly quotaBackendBytes?: string;
}

/** Adds `etcdutl convert-to-etcd`, the way back from Kvorum to etcd. */
export function addConvertToEtcdCommand(program: Command): void {
  subcommand(program, "convert-to-etcd")
    .description("convert a stopped member's data directory into one that etcd starts on")
    .option("--data-dir <dir>", "the data directory of a stopped member (required)")
    .option("--wal-dir <dir>", "the member's WAL directory, if it has a separate one")
    .option("--etcd-version <version>", "refuse unless this release of etcd can start, such as 3.5 or v3.6.5")
    .option("--quota-backend-bytes <bytes>", "refuse unless etcd accepts writes with this quota; 0 is its default")
    .addHelpText(
      "after",
      `
The command converts the directory in place. etcd then continues as the same member, with every write. The command needs
free space for a second copy of the data, and prints the releases and the quota that etcd needs. If it is interrupted,
run it again. It refuses a member whose cluster has a standby, or is in the middle of replacing a voter.`,
    )
    .action(async (flags: ConvertFlags, command: Command) => {
      const { dataDir } = requireFlags(flags, { dataDir: "data-dir" });
      // An empty path would mean the working directory.
      if (dataDir === "" || command.args.length > 0)
        throw new CommandError("convert-to-etcd takes only flags, and --data-dir needs a path");
      const folder = dataFolder(resolve(dataDir), flags.walDir && resolve(flags.walDir));
      const target = { release: parseRelease(flags.etcdVersion), quotaBytes: parseQuota(flags.quotaBackendBytes) };
      const member = await convert(folder, target, lockWaitMs(command));
      const lines = member
        ? describeResult(folder, member, target)
        : [`${folder.root} is etcd's data directory. Nothing is left to convert, and nothing was checked.`];
      process.stdout.write(`${lines.join("\n")}\n`);
    });
}

function parseRelease(text: string | undefined): MinorVersion | undefined {
  if (text === undefined) return undefined;
  const minor = /^v?3\.(\d+)(?:$|[.-])/.exec(text)?.[1];
  if (minor !== undefined) return { major: 3, minor: Number(minor) };
  throw new CommandError(`--etcd-version must be a release such as 3.5 or v3.6.5, not ${JSON.stringify(text)}`);
}

/** As in etcd, a negative quota is none. */
function parseQuota(text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  return /^-\d+$/.test(text) ? Infinity : parseCount(text, "quota-backend-bytes") || DEFAULT_QUOTA_BYTES;
}

/** Returns undefined if the directory needed at most the last steps of an earlier run. */
async function convert(folder: DataFolder, target: EtcdTarget, waitMs: number): Promise<ReturnedMember | undefined> {
  const checks = [isPrepared, hasConversionMarker, isEtcdDataDir].map((check) => check(nodeDisk, folder));
  if (!(await Promise.all(checks)).includes(true))
    throw new CommandError(`${folder.root} is not a member's data directory: check --data-dir`);
  const lock = async (path: string): Promise<DiskLock> => {
    const held = await acquireLock(path, { root: folder.root, waitMs, advice: "stop the member first" });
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
    const hasWalLock = hasOwnWalLock(folder) && (await nodeDisk.exists(lockPath(folder.wal)));
    const walLock = hasWalLock ? await lock(folder.wal) : undefined;
    try {
      return await convertToEtcd({
        ...options,
        target,
        onProgress: conversionProgress(toolLogger),
        onStaged: () => returnFiles(folder),
      });
    } finally {
      await walLock?.release();
    }
  });
}

/** Says what etcd needs, apart from what the flags have already checked. */
function describeResult({ root }: DataFolder, member: ReturnedMember, target: EtcdTarget): readonly string[] {
  const { release, quotaBytes, learners, hasAlarms, hasUncommittedEntries } = member;
  const next = formatMinorVersion({ ...release, minor: release.minor + 1 });
  const releases = [formatMinorVersion(release), ...(isCompatibilityName(next) ? [next] : [])];
  const flag = learners > 1 ? ` It needs --max-learners=${String(learners)}.` : "";
  const lines = [`Converted ${root}. Start etcd ${releases.join(" or ")} on it.${flag}`];
  if (!target.release && isCompatibilityName(formatMinorVersion(release)))
    lines.push(`For an older etcd, ${downgradeAdvice(release)}.`);
  if ((target.quotaBytes ?? 0) < quotaBytes) {
    const comparison = quotaBytes > DEFAULT_QUOTA_BYTES ? "more than" : "within";
    lines.push(
      `To accept writes after a compaction too, etcd needs a --quota-backend-bytes of at least ${String(quotaBytes)}, which is ${comparison} its default.`,
    );
  }
  if (hasAlarms) lines.push('The cluster has an alarm, so etcd refuses writes until you run "etcdctl alarm disarm".');
  if (hasUncommittedEntries) {
    lines.push(
      "The log ends with writes that may have been acknowledged, and that etcd's --force-new-cluster would drop. If you " +
        "need that flag, start Kvorum with it, stop it, and convert again.",
    );
  }
  return lines;
}
