import type { Command } from "commander";
import {
  STORAGE_VERSION_SINCE,
  isOlderVersion,
  formatMinorVersion,
  type MinorVersion,
} from "../../lib/base/minor-version.ts";
import { requireFlags } from "./cobra-arguments.ts";
import { CommandError, ExitCode } from "../command-error.ts";
import { subcommand } from "../command-line.ts";
import { lockWaitMs } from "./lock-wait.ts";
import { migrateStorageVersion } from "./migrate-storage-version.ts";

const OLDEST_TARGET: MinorVersion = { major: 3, minor: 5 };

interface MigrateFlags {
  readonly dataDir?: string;
  readonly targetVersion?: string;
  readonly force?: boolean;
}

/**
 * Adds `etcdutl migrate`, which changes the storage version of a member's data. That version records which etcd release
 * can read the member's snapshots.
 */
export function addMigrateCommand(program: Command): void {
  subcommand(program, "migrate")
    .description("change the storage version of a stopped member's data")
    .option("--data-dir <dir>", "the data directory of a stopped member (required)")
    .option("--target-version <X.Y>", "the target storage version, 3.5 or later (required)")
    .option("--force", "set the version even if no migration to it is supported (not recommended)")
    .addHelpText(
      "after",
      `
The storage version records which etcd release can read a snapshot. etcd ${formatMinorVersion(STORAGE_VERSION_SINCE)} and later store it, and a snapshot without it
belongs to 3.5. The command changes only this value, because the releases' data does not differ otherwise. Snapshots that
the member saves afterwards have the target version.

Kvorum's own file layout has a separate version, which a member checks and upgrades when it starts.`,
    )
    .action(async (flags: MigrateFlags, command: Command) => {
      const names = { dataDir: "data-dir", targetVersion: "target-version" } as const;
      const { dataDir, targetVersion } = requireFlags(flags, names);
      const [target, waitMs] = [parseTarget(targetVersion), lockWaitMs(command)];
      await migrateStorageVersion({ dataDir, target, isForced: flags.force ?? false, waitMs });
    });
}

function parseTarget(text: string): MinorVersion {
  const parts = text.split(".");
  if (parts.length !== 2) fail(`wrong target version format, expected "X.Y", got ${JSON.stringify(text)}`);
  const [major = 0, minor = 0] = parts.map((part) => {
    if (!/^\d+$/.test(part)) {
      fail(`failed to parse target version: strconv.ParseInt: parsing ${JSON.stringify(part)}: invalid syntax`);
    }
    return Number(part);
  });
  const target = { major, minor };
  if (isOlderVersion(target, OLDEST_TARGET))
    fail(`target version "${formatMinorVersion(target)}" not supported. Minimal "3.5"`);
  return target;
}

function fail(reason: string): never {
  throw new CommandError(reason, ExitCode.badArguments);
}
