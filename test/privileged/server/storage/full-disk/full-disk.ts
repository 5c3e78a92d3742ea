import { Cluster, type ClusterMember } from "#/test/support/members/cluster.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { keepOption, serverOption, suiteCommand } from "#/test/support/harness/suite-command.ts";
import { Verdicts } from "#/test/support/harness/verdicts.ts";
import { WriteLoad } from "#/test/support/clients/write-load.ts";
import { checkData } from "#/test/support/clients/check-data.ts";
import { checkDefragmentOnFullDisk } from "./defragment.ts";
import { checkInstallAtFullQuota, DEFAULT_QUOTA_BYTES } from "./install-at-full-quota.ts";
import { MIB, mount, resize, unmountAll } from "./small-disk.ts";
import { checkRestartOnFullDisk } from "./restart-on-full-disk.ts";
import { checkSnapshotsOnFullDisk } from "./stream-snapshots.ts";

const values = suiteCommand(
  "full-disk",
  `Members whose data dirs are small file systems of their own (tmpfs, so this needs root) run until the disk is full. A member that can
write neither log nor store, alone or as one of three, exits with one clear log line and exit code 1, also when it is restarted on the
full disk. It starts once there is free space, and no acknowledged write is lost. A lack of space must not stop a member for a leader's
snapshot that does not fit, for snapshots that it sends to followers and clients, or for a defragmentation. A member with a full
quota and garbage installs a snapshot on the operator's default volume.`,
)
  .addOption(serverOption())
  .option("--only <part>", '"alone", "three", "again", "snapshot", "streams", "quota" or "defragment"')
  .addOption(keepOption())
  .parse()
  .opts();

const SMALL_DISK_MIB = 40;
const LARGE_DISK_MIB = 1024;
const VALUE_BYTES = 16 * 1024;
const WRITES_PER_SECOND = 400;
const FULL_TIMEOUT_MS = 120_000;
const STEP_TIMEOUT_MS = 30_000;
/** Keeps the log short, so that a follower that was down needs a snapshot. */
const SHORT_LOG = ["--snapshot-count=100", "--snapshot-catchup-entries=100"];

const verdicts = new Verdicts();
const binary = serverBinary(values.server);

await verdicts.conclude(async () => {
  if (process.getuid?.() !== 0) throw new Error("a small file system has to be mounted: run this as root");
  const parts: Readonly<Record<string, () => Promise<void>>> = {
    alone: () => checkFullDisk("alone", 1),
    three: () => checkFullDisk("one of three", 3),
    again: () => withCluster(1, [], (cluster) => checkRestartOnFullDisk(cluster, verdicts)),
    snapshot: checkOversizedSnapshot,
    streams: () => withCluster(3, SHORT_LOG, (cluster) => checkSnapshotsOnFullDisk(cluster, verdicts)),
    quota: () =>
      withCluster(3, [...SHORT_LOG, `--quota-backend-bytes=${String(DEFAULT_QUOTA_BYTES)}`], (cluster) =>
        checkInstallAtFullQuota(cluster, verdicts),
      ),
    defragment: () => withCluster(1, [], (cluster) => checkDefragmentOnFullDisk(cluster, verdicts)),
  };
  for (const [name, run] of Object.entries(parts)) if ((values.only ?? name) === name) await run();
});

/** Writes until the disk of the cluster's last member is full, then checks that the member exits and recovers. */
async function checkFullDisk(label: string, size: number): Promise<void> {
  await withCluster(size, [], async (cluster) => {
    const victim = cluster.member(size - 1);
    mount(victim, SMALL_DISK_MIB);
    await cluster.start();
    const load = await startLoad(cluster, label);
    const hasExited = await exitsWithin(victim, FULL_TIMEOUT_MS);
    verdicts.check(hasExited, `${label}: the member exits when its disk is full`);
    checkExit(victim, label);
    if (size > 1) {
      await load.progress(STEP_TIMEOUT_MS);
      verdicts.report(`${label}: the other members keep accepting writes`);
    }
    await load.stop(2000);
    await checkRestartNeedsFreeSpace(victim, label);
    await checkData(verdicts, cluster, load, `${label}: `);
  });
}

/** Restarts a follower whose disk is too small for the snapshot that it needs. */
async function checkOversizedSnapshot(): Promise<void> {
  const label = "a snapshot that does not fit";
  await withCluster(3, SHORT_LOG, async (cluster) => {
    const victim = cluster.member(2);
    mount(victim, SMALL_DISK_MIB);
    await cluster.start();
    await victim.kill();
    const load = await startLoad(cluster, label);
    while (load.acknowledged * VALUE_BYTES < 2 * SMALL_DISK_MIB * MIB) await load.progress(STEP_TIMEOUT_MS);
    victim.start();
    await victim.logged("not enough disk space for the leader's snapshot", FULL_TIMEOUT_MS);
    verdicts.report(`${label}: the member logs the problem`);
    await load.progress(STEP_TIMEOUT_MS);
    resize(victim, LARGE_DISK_MIB);
    await victim.logged("applied snapshot", FULL_TIMEOUT_MS);
    verdicts.check(victim.isRunning, `${label}: the member keeps running, and catches up once there is free space`);
    await load.stop();
    await checkData(verdicts, cluster, load, `${label}: `);
  });
}

/** Checks that the member's last log line is a clear error and that its exit code is 1. */
function checkExit(member: ClusterMember, label: string): void {
  const lastLine = member.lastLog(1);
  const { level, msg = "" } = parseLogLine(lastLine);
  const isClear = level === "error" && msg.includes(member.dataDir) && msg.includes("free up disk space");
  verdicts.check(isClear, `${label}: the last line names the file and says what to do: ${msg || lastLine}`);
  verdicts.check(member.exit === 1, `${label}: exit code ${String(member.exit)}`);
}

/**
 * Checks that a restarted member exits again while the disk is full, unless its cleanup frees enough space, and that it
 * serves once the disk has grown.
 */
async function checkRestartNeedsFreeSpace(member: ClusterMember, label: string): Promise<void> {
  member.start();
  if (await exitsWithin(member, STEP_TIMEOUT_MS)) checkExit(member, `${label}, started on the full disk`);
  else await member.kill();
  resize(member, LARGE_DISK_MIB);
  member.start();
  await member.ready();
  verdicts.report(`${label}: the member serves once there is free space`);
}

async function startLoad(cluster: Cluster, label: string): Promise<WriteLoad> {
  const load = new WriteLoad({
    endpoints: () => cluster.members.filter((member) => member.isRunning).map((member) => member.client),
    perSecond: WRITES_PER_SECOND,
    prefix: label.replaceAll(" ", "-"),
    valueBytes: VALUE_BYTES,
  });
  load.start();
  await load.progress(STEP_TIMEOUT_MS);
  return load;
}

async function withCluster(
  size: number,
  flags: readonly string[],
  run: (cluster: Cluster) => Promise<void>,
): Promise<void> {
  const cluster = await Cluster.create({ binary, size, flags });
  try {
    await run(cluster);
  } finally {
    await Promise.all(cluster.members.map((member) => member.kill()));
    // Unmounting discards the data directories. The members' log files are outside the mounts and remain.
    unmountAll();
    await cluster.destroy(values.keep);
  }
}

async function exitsWithin(member: ClusterMember, timeoutMs: number): Promise<boolean> {
  const timeout = Promise.withResolvers<boolean>();
  const timer = setTimeout(() => {
    timeout.resolve(false);
  }, timeoutMs);
  const hasExited = await Promise.race([member.ended().then(() => true), timeout.promise]);
  clearTimeout(timer);
  return hasExited;
}

function parseLogLine(line: string): { readonly level?: string; readonly msg?: string } {
  try {
    return JSON.parse(line) as { level?: string; msg?: string };
  } catch {
    return {};
  }
}
