import { execFile, execFileSync, spawnSync, type SpawnSyncReturns } from "node:child_process";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { repositoryRoot } from "../../../tools/repository-root.ts";
import { storedState, type StoredState } from "../../support/clients/stored-state.ts";
import { ClusterMember } from "../../support/members/cluster.ts";
import { freePorts } from "../../support/network/free-ports.ts";
import { waitUntil } from "../../support/time/wait-until.ts";

/** The name and the URLs of a member, which stay the same for every server and every copy of its files. */
export interface MemberSite {
  readonly name: string;
  readonly clientUrl: string;
  readonly peerUrl: string;
  readonly flags: readonly string[];
}

/** Returns the sites of a new cluster. */
export async function memberSites(count: number, flags: readonly string[]): Promise<readonly MemberSite[]> {
  const urls = (await freePorts(2 * count)).map((port) => `http://127.0.0.1:${String(port)}`);
  const sites = Array.from({ length: count }, (_, i) => ({
    name: `m${String(i)}`,
    clientUrl: urls[2 * i] ?? "",
    peerUrl: urls[2 * i + 1] ?? "",
  }));
  const cluster = `--initial-cluster=${sites.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(",")}`;
  return sites.map((site) => ({ ...site, flags: [cluster, ...flags] }));
}

/** Starts a server on the files in `folder`, which has the data directory, a separate WAL and the log. */
export function startAt(site: MemberSite, folder: string, server: readonly string[]): ClusterMember {
  const { name, clientUrl, peerUrl, flags } = site;
  const urls = [
    `--listen-client-urls=${clientUrl}`,
    `--advertise-client-urls=${clientUrl}`,
    `--listen-peer-urls=${peerUrl}`,
    `--initial-advertise-peer-urls=${peerUrl}`,
  ];
  const command = [...server, `--name=${name}`, ...pathFlags(folder), ...urls, ...flags];
  const member = new ClusterMember({ name, folder, clientUrl, peerUrl, listenPeerUrl: peerUrl, command });
  member.start();
  return member;
}

/** Kills a member and closes its client. */
export async function discard(member: ClusterMember): Promise<void> {
  await member.kill();
  member.client.close();
}

/** Returns the state that a member serves once it is ready, and then kills it. */
export async function finalState(member: ClusterMember): Promise<StoredState> {
  try {
    await member.ready();
    return await waitUntil(`${member.name} serves its state`, () => storedState(member.client));
  } finally {
    await discard(member);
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
  return ["env", `NODE_OPTIONS=--import=${new URL("fault-at-step.mjs", import.meta.url).href}?${query}`];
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
