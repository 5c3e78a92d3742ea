import { spawn } from "node:child_process";
import { join } from "node:path";
import { etcdBinaries } from "#/tools/programs/etcd-binaries.ts";
import type { Cluster, ClusterMember } from "#/test/support/members/cluster.ts";
import { hashAgreement, hashText } from "#/test/support/clients/hash-agreement.ts";
import type { Verdicts } from "#/test/support/harness/verdicts.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { fillDisk, freeMib, mount } from "./small-disk.ts";
import { putEach } from "./put-each.ts";

const DISK_MIB = 400;
/** Too small to hold both the received snapshot and the store that is built from it, which take 64 MB each. */
const FOLLOWER_DISK_MIB = 120;
const KEYS = 4000;
const VALUE = "v".repeat(16 * 1024);
/** Far less than the size of the database. */
const FREE_MIB = 24;
const DISCONNECTING_CLIENTS = 12;

/**
 * Checks that members without free space for a copy of their database can still stream snapshots: to a follower that
 * was down, to a client, and to clients that disconnect.
 */
export async function checkSnapshotsOnFullDisk(cluster: Cluster, verdicts: Verdicts): Promise<void> {
  const label = "members without free space for a copy of their database";
  for (const member of cluster.members.slice(0, 2)) mount(member, DISK_MIB);
  const laggingFollower = cluster.member(2);
  mount(laggingFollower, FOLLOWER_DISK_MIB);
  await cluster.start();
  await laggingFollower.kill();
  await putEach(cluster.member(0), KEYS, (number) => `key${String(number)}`, VALUE);
  for (const member of cluster.members.slice(0, 2)) fillDisk(member, FREE_MIB);
  laggingFollower.start();
  await laggingFollower.logged("applied snapshot");
  const agreement = await hashAgreement(cluster.members);
  verdicts.check(agreement.isEqual, `${label}: a follower that was down receives a snapshot ${hashText(agreement)}`);
  const leader = await cluster.leader();
  const file = join(cluster.folder, "saved.db");
  verdicts.check((await save(leader, file)) === 0, `${label}: etcdctl snapshot save`);
  const freeMibBefore = freeMib(leader);
  const exitCodes = await Promise.all(
    Array.from({ length: DISCONNECTING_CLIENTS }, (_, i) => save(leader, `${file}.${String(i)}`, i * 40)),
  );
  await waitUntil(
    "the aborted snapshots are released",
    () => (freeMib(leader) > freeMibBefore - 2 ? true : undefined),
    {},
  );
  const disconnected = exitCodes.filter((exitCode) => exitCode !== 0).length;
  verdicts.check(disconnected > 0, `${label}: ${String(disconnected)} clients disconnected and leaked no disk space`);
  verdicts.check(
    cluster.members.every(({ isRunning }) => isRunning),
    `${label}: no member exits`,
  );
}

/** Runs `etcdctl snapshot save` and returns its exit code. Kills it after `killAfterMs`, if that is set. */
function save(member: ClusterMember, file: string, killAfterMs?: number): Promise<number | null> {
  const args = ["--endpoints", member.clientUrl, "snapshot", "save", file];
  const child = spawn(join(etcdBinaries(), "etcdctl"), args, { stdio: "ignore" });
  if (killAfterMs !== undefined) setTimeout(() => child.kill("SIGKILL"), killAfterMs);
  return new Promise((resolve) => child.once("exit", (status) => resolve(status)));
}
