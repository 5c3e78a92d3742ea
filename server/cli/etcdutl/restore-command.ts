import type { Command } from "commander";
import { parseInitialCluster } from "../../process/config/cluster/initial-cluster.ts";
import type { Parsed } from "../../process/config/parsed.ts";
import { parseServerUrls } from "../../process/config/values/server-url.ts";
import { verifyBootstrap } from "../../process/config/cluster/verify-bootstrap.ts";
import { resolveAddress } from "../../process/lifecycle/resolve-address.ts";
import { cryptoRandom } from "../../lib/system/crypto-random.ts";
import { openDiskStore } from "../../storage/store/open-store.ts";
import { nodeClock } from "../../lib/system/node-clock.ts";
import { nodeDisk } from "../../storage/disk/node-disk.ts";
import type { Store } from "../../storage/backend/store.ts";
import { progressLog } from "../../lib/ports/progress-log.ts";
import { meteredStore } from "../../storage/backend/metered-store.ts";
import { newClusterIdentity, type InitialCluster } from "../../member/data-dir/bootstrap/bootstrap.ts";
import { readKeptCompatibility } from "../../member/data-dir/conversion/kept-compatibility.ts";
import { dataFolder } from "../../member/data-dir/data-folder.ts";
import { checkRestoreTarget, restoreSnapshot } from "../../member/data-dir/restore/restore-snapshot.ts";
import { restoreStoppedMember } from "../../member/data-dir/restore/restore-stopped-member.ts";
import { sameUrlsByAddress } from "../../member/data-dir/bootstrap/same-urls.ts";
import { CommandError, ExitCode } from "../command-error.ts";
import { requireSingleArgument, parseCount, subcommand } from "../command-line.ts";
import { hashInThread } from "./hash-thread.ts";
import { lockWaitMs } from "./lock-wait.ts";
import { isFolder, withStoppedMember } from "./stopped-member.ts";
import { toolLog, toolLogger } from "../io/tool-log.ts";
import { salvageDataDir } from "./salvage-data-dir.ts";
import { findCopiedStores, restoreStoreCopy } from "./restore-store-copy.ts";

interface RestoreFlags {
  readonly dataDir: string;
  readonly walDir: string;
  readonly name: string;
  readonly initialCluster: string;
  readonly initialClusterToken: string;
  readonly initialAdvertisePeerUrls: string;
  readonly skipHashCheck?: boolean;
  readonly salvage?: boolean;
  readonly keepIdentity?: boolean;
  readonly bumpRevision: string;
  readonly markCompacted?: boolean;
  readonly initialMemoryMapSize: string;
}

/** Adds `etcdutl snapshot restore`, with etcd's flags. */
export function addRestoreCommand(snapshot: Command): void {
  subcommand(snapshot, "restore")
    .description("create the data directory for a member of a new cluster from a snapshot file")
    .argument(
      "[file]",
      "a file from 'etcdctl snapshot save' (etcd or Kvorum), or the data directory of a stopped Kvorum member",
    )
    .option("--data-dir <dir>", "the data directory to create; <name>.etcd if empty", "")
    .option("--wal-dir <dir>", "a separate directory for the write-ahead log", "")
    .option("--name <name>", "this member's name in --initial-cluster", "default")
    .option(
      "--initial-cluster <name=url,…>",
      "all members of the new cluster; use the same value for each member",
      "default=http://localhost:2380",
    )
    .option(
      "--initial-cluster-token <token>",
      "the new cluster's token; use a new one, so that the cluster rejects members of the old cluster",
      "etcd-cluster",
    )
    .option("--initial-advertise-peer-urls <urls>", "this member's peer URLs", "http://localhost:2380")
    .option(
      "--skip-hash-check",
      "accept a file whose trailing hash is missing or wrong, or a data directory that is incomplete or has diverged",
    )
    .option("--salvage", "restore what can be read of a damaged data directory, and list what is dropped")
    .option("--keep-identity", "with --salvage, keep the IDs, name and peer URLs of a cluster's only member")
    .option(
      "--bump-revision <count>",
      "add this number to the revision, so that clients never see the revision decrease",
      "0",
    )
    .option("--mark-compacted", "with --bump-revision, mark the history up to the new revision as compacted")
    .option("--initial-memory-map-size <bytes>", "accepted for compatibility with etcd; has no effect", "10737418240")
    .addHelpText(
      "after",
      `
Keys, revisions, leases, users and alarms come from the file. The members come from --initial-cluster. To restore a
cluster, run this command once for each member with the same file, --initial-cluster and --initial-cluster-token, and with
that member's --name and --initial-advertise-peer-urls. Then start each member with the same flags.

The data directory is created atomically. If the restore fails, it leaves no files behind.

To make a new cluster from a stopped member, also a learner or a member of a standby, pass its data directory instead of
a file. The result includes the entries of its write-ahead log. If that log is lost or damaged, or the
member has diverged from its cluster, the command needs --skip-hash-check.

If a member's store is damaged and no other copy exists, pass its data directory with --salvage. The command leaves that
directory unchanged, and prints each key and revision that it drops. It implies --mark-compacted, and
--bump-revision is 1000000000 by default.

If clients were watching the old cluster, add --bump-revision 1000000000 --mark-compacted. The revision then exceeds any
that the old cluster reached, and the old watches fail with "compacted", so that their clients read the data again.`,
    )
    .action(async (_file: unknown, flags: RestoreFlags, command: Command) => {
      await restore(requireSingleArgument(command.args, "snapshot restore"), flags, lockWaitMs(command));
    });
}

/** A salvage always bumps the revision, because clients that cache a dropped key must read the data again. */
const SALVAGE_BUMP = 1_000_000_000;

const PROBLEM_WARNING = "--skip-hash-check has accepted a source that may lack acknowledged writes, or hold wrong data";

const KEPT_VERSION_NOTE =
  "the member will run in mode 3.6, so that etcd 3.6 can take over; to upgrade, start it with --compatibility=3.7";

async function restore(file: string, flags: RestoreFlags, waitMs: number): Promise<void> {
  const bumpRevision = parseCount(flags.bumpRevision, "bump-revision");
  parseCount(flags.initialMemoryMapSize, "initial-memory-map-size");
  if (flags.salvage !== true && bumpRevision > 0 !== (flags.markCompacted ?? false)) {
    throw new CommandError("--mark-compacted required if --revision-bump > 0", ExitCode.badArguments);
  }
  const keepsIdentity = flags.keepIdentity ?? false;
  if (keepsIdentity && flags.salvage !== true)
    throw new CommandError("--keep-identity needs --salvage", ExitCode.badArguments);
  const cluster = await initialCluster(flags);
  const dataDir = flags.dataDir || `${flags.name}.etcd`;
  const folder = dataFolder(dataDir, flags.walDir || undefined);
  const hasSeparateWalFolder = flags.walDir !== "";
  await checkRestoreTarget(nodeDisk, folder, hasSeparateWalFolder);
  const logFields = { path: file, "wal-dir": folder.wal, "data-dir": dataDir, "cluster-token": cluster.token };
  toolLog("info", "restoring snapshot", logFields);
  const storage = { disk: nodeDisk, random: cryptoRandom, openStore: openLoggedStore, folder, hasSeparateWalFolder };
  const target = { ...storage, cluster, bumpRevision, keepsVersion: true };
  const acceptsProblems = flags.skipHashCheck ?? false;
  const copiedStore = (await findCopiedStores(file)).at(-1);
  let problem: string | undefined;
  if (flags.salvage === true) {
    if (!(await isFolder(file)))
      throw new CommandError(`--salvage needs a data directory, and ${file} is not one`, ExitCode.badArguments);
    problem = await salvageDataDir(
      file,
      { ...target, bumpRevision: bumpRevision || SALVAGE_BUMP },
      { keepsIdentity, acceptsProblems },
    );
  } else if (copiedStore !== undefined) {
    // As in etcd, a copied database has no hash, and lacks the writes that were only in the WAL.
    if (!acceptsProblems) throw new CommandError("snapshot missing hash but --skip-hash-check=false");
    await restoreStoreCopy(file, copiedStore, target);
  } else if (await isFolder(file)) {
    const advice = 'save a snapshot of it instead ("etcdctl snapshot save FILE")';
    problem = await withStoppedMember(file, { waitMs, advice }, (member) =>
      restoreStoppedMember(target, { ...member, acceptsProblems }),
    );
  } else {
    // etcd seeks to the trailing hash before it checks anything else. Report the same error for a file that is too
    // short.
    if ((await fileSize(file)) < 32) throw new CommandError(`seek ${file}: invalid argument`);
    await restoreSnapshot({ ...target, file, skipHashCheck: acceptsProblems, hashPrefix: hashInThread });
  }
  if (problem !== undefined) toolLog("warn", PROBLEM_WARNING, { path: file, error: problem });
  if (!keepsIdentity) logMembers(cluster);
  if ((await readKeptCompatibility(nodeDisk, folder)) !== undefined) toolLog("info", KEPT_VERSION_NOTE, {});
  toolLog("info", "restored snapshot", logFields);
}

async function openLoggedStore(folder: string): Promise<Store> {
  const log = progressLog(toolLogger, "importing snapshot");
  return meteredStore(await openDiskStore(folder), (_, bytes) => log(bytes));
}

/** Logs the members of the new cluster, as etcd does. */
function logMembers(cluster: InitialCluster): void {
  const { clusterId, peers } = newClusterIdentity(cluster);
  for (const { id, peerUrls, isLearner } of peers) {
    toolLog("info", "added member", {
      "cluster-id": clusterId.toString(16),
      "local-member-id": "0",
      "added-peer-id": id.toString(16),
      "added-peer-peer-urls": peerUrls,
      "added-peer-is-learner": isLearner,
    });
  }
}

async function initialCluster(flags: RestoreFlags): Promise<InitialCluster> {
  const initialAdvertisePeerUrls = unwrapParsed(parseServerUrls(flags.initialAdvertisePeerUrls));
  const members = unwrapParsed(parseInitialCluster(flags.initialCluster));
  const config = { name: flags.name, initialCluster: members, initialAdvertisePeerUrls };
  const sameUrls = sameUrlsByAddress({ resolveHost: resolveAddress, clock: nodeClock, logger: toolLogger });
  const problem = await verifyBootstrap({ ...config, initialClusterState: "new" }, sameUrls);
  if (problem !== undefined) throw new CommandError(problem);
  return {
    selfName: flags.name,
    token: flags.initialClusterToken,
    members: members.map(({ name, peerUrls }) => ({ name, peerUrls: peerUrls.map(({ text }) => text) })),
  };
}

function unwrapParsed<T>(parsed: Parsed<T>): T {
  if (parsed.ok) return parsed.value;
  throw new CommandError(parsed.reason);
}

async function fileSize(path: string): Promise<number> {
  const file = await nodeDisk.open(path, "read");
  try {
    return await file.size();
  } finally {
    await file.close();
  }
}
