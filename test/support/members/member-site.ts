import { execFile, execFileSync, spawnSync, type SpawnSyncReturns } from "node:child_process";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { repositoryRoot } from "#/tools/repository-root.ts";
import { storedState, type StoredState } from "../clients/stored-state.ts";
import { ClusterMember, freeAddresses, type MemberAddresses } from "./cluster.ts";
import { waitUntil } from "../time/wait-until.ts";
import { withNodeOptions } from "../processes/node-options.ts";

/** The name and the URLs of a member, which stay the same for every server and every copy of its files. */
export interface MemberSite extends MemberAddresses {
  readonly initialCluster: readonly MemberAddresses[];
  readonly flags: readonly string[];
}

/** Returns the sites of a new cluster. */
export async function memberSites(count: number, flags: readonly string[]): Promise<readonly MemberSite[]> {
  const initialCluster = await Promise.all(Array.from({ length: count }, (_, i) => freeAddresses(`m${String(i)}`)));
  return initialCluster.map((addresses) => ({ ...addresses, initialCluster, flags }));
}

/** Starts a server on the files in `folder`, which has the data directory, a separate WAL and the log. */
export function startAt(site: MemberSite, folder: string, server: readonly string[]): ClusterMember {
  const flags = [`--wal-dir=${join(folder, "wal")}`, ...site.flags];
  const member = ClusterMember.withEtcdFlags({ ...site, folder, server, flags });
  member.start();
  return member;
}

/** Returns the state that a member serves once it is ready, and then kills it. */
export async function finalState(member: ClusterMember): Promise<StoredState> {
  try {
    await member.ready();
    return await waitUntil(`${member.name} serves its state`, () => storedState(member.client));
  } finally {
    await member.discard();
  }
}

/** Runs the way back on the files in `folder`. `prefix` is a command that runs it, and `root` is a built source tree. */
export function convertBack(
  folder: string,
  prefix: readonly string[] = [],
  root = repositoryRoot,
): SpawnSyncReturns<string> {
  const [program = "", ...args] = [...prefix, join(root, "dist/bin/etcdutl"), "convert-to-etcd", ...pathFlags(folder)];
  return spawnSync(program, args, { encoding: "utf8" });
}

/** Returns a command prefix that preloads `fault-at-step.mjs` with these settings. */
export function withFault(settings: Readonly<Record<string, string>>): readonly string[] {
  const query = String(new URLSearchParams(settings));
  return withNodeOptions(`--import=${new URL("fault-at-step.mjs", import.meta.url).href}?${query}`);
}

/** Runs the check on the files in `folder`, and rejects unless it accepts them. */
export async function checkDataDir({ name }: MemberSite, folder: string): Promise<void> {
  const args = ["--check-data-dir", `--name=${name}`, ...pathFlags(folder)];
  await promisify(execFile)(join(repositoryRoot, "dist/bin/etcd"), args);
}

/** Replaces `to` with a copy of a member's files, and returns it. */
export function copyOf(folder: string, to: string): string {
  rmSync(to, { recursive: true, force: true });
  execFileSync("cp", ["-a", "--sparse=always", folder, to]);
  rmSync(join(to, "log"), { force: true });
  return to;
}

function pathFlags(folder: string): readonly string[] {
  return [`--data-dir=${join(folder, "data")}`, `--wal-dir=${join(folder, "wal")}`];
}
