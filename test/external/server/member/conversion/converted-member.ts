import { expect } from "vitest";
import { etcd37, etcdWithV2 } from "#/tools/programs/etcd-binaries.ts";
import { EtcdClient } from "#/test/support/clients/etcd-client.ts";
import { storedState, type StoredState } from "#/test/support/clients/stored-state.ts";
import { etcdBinary } from "#/test/support/members/etcd-binaries.ts";
import { kvorumTool } from "#/test/support/members/kvorum-tool.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import type { ClusterMember } from "#/test/support/members/cluster.ts";

/** The command of Kvorum without --compatibility. */
export const KVORUM: readonly string[] = serverBinary("source-3.7").command;

/** Returns the path of an etcd release. */
export function etcdOf(release: "3.5" | "3.6" | "3.7"): string {
  return release === "3.5" ? etcdWithV2() : release === "3.6" ? etcdBinary("etcd") : etcd37("etcd");
}

/** Writes a key with history, a key with a lease, a large value and a user, all named after `name`. */
export function writeSample(member: ClusterMember, name: string): void {
  const lease = member.etcdctl("lease", "grant", "3600").split(" ")[1] ?? "";
  member.etcdctl("put", name, "first");
  member.etcdctl("put", name, "x".repeat(6000));
  member.etcdctl("put", `${name}/leased`, "value", `--lease=${lease}`);
  member.etcdctl("user", "add", name, "--no-password");
}

/** Returns a member's state, with the hash of its history. */
export async function stateOf({ clientUrl }: ClusterMember): Promise<StoredState & { readonly hash: number }> {
  const client = new EtcdClient(clientUrl);
  try {
    return { ...(await storedState(client)), hash: (await client.hashKv(0n)).hash };
  } finally {
    client.close();
  }
}

/** Returns the minor versions of a member and of its cluster, such as "3.7 3.6". */
export async function versionsOf({ clientUrl }: ClusterMember): Promise<string> {
  const versions = (await (await fetch(`${clientUrl}/version`)).json()) as Record<string, string>;
  return [versions["etcdserver"], versions["etcdcluster"]].map((version) => version?.slice(0, 3)).join(" ");
}

/** Runs the way back, expects it to succeed, and returns its output. */
export function convertBack(dataDir: string, ...flags: readonly string[]): string {
  const { status, stdout, stderr } = kvorumTool("etcdutl", "convert-to-etcd", "--data-dir", dataDir, ...flags);
  expect(status, stderr).toBe(0);
  return stdout;
}
