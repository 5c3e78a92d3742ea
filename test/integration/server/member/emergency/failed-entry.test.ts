import { join } from "node:path";
import { expect, test } from "vitest";
import { ENTRY_PREFIX } from "#/server/consensus/transport/peer-paths.ts";
import { repositoryRoot } from "#/tools/repository-root.ts";
import type { Cluster, ClusterMember } from "#/test/support/members/cluster.ts";
import { details } from "#/test/support/clients/etcd-client.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { startCluster } from "#/test/support/members/start-members.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";

/**
 * Starts three members with an injected bug that makes a put of "poison" fail to apply. The bug affects the named
 * member, or all members if none is named.
 */
async function clusterWithBug(member?: string, flags: readonly string[] = []): Promise<Cluster> {
  const { command, ...binary } = serverBinary("source");
  const preloadUrl = `file://${join(repositoryRoot, "test/support/members/planted-failure.ts")}`;
  const [node, ...rest] = command;
  const memberPreloadUrl = member === undefined ? preloadUrl : `${preloadUrl}?member=${member}`;
  const cluster = await startCluster({
    binary: { ...binary, command: [node, "--import", memberPreloadUrl, ...rest] },
    size: 3,
    flags,
  });
  await waitUntil("a key is written", () => cluster.member(0).client.put("a", "1"));
  return cluster;
}

test("an entry that no member can apply returns an error and changes nothing, and the cluster keeps working, also after a restart", async () => {
  const cluster = await clusterWithBug();
  const { client } = cluster.member(0);
  const rejection: unknown = await client.put("poison", "1").catch((error: unknown) => error);
  expect(details(rejection)).toContain("cannot be applied because of a bug");
  await client.put("b", "2");
  expect(cluster.members.every((member) => member.isRunning)).toBe(true);
  const statusErrors = async (): Promise<readonly string[][]> =>
    Promise.all(cluster.members.map(async (member) => (await member.client.status()).errors));
  await waitUntil("all members report the failure", async () =>
    (await statusErrors()).every(([error = ""]) => /entry \d+ could not be applied/.test(error)) ? true : undefined,
  );
  for (const member of cluster.members) await member.kill();
  await cluster.start();
  await waitUntil("a key is written", () => client.put("c", "3"));
  const { kvs } = await client.range({ key: Buffer.from("a"), rangeEnd: Buffer.from("z") });
  expect(kvs.map(({ key }) => Buffer.from(key).toString())).toEqual(["a", "b", "c"]);
});

test("the only member that fails to apply an entry exits, and exits again after a restart, while the others keep working", async () => {
  const cluster = await clusterWithBug("m1");
  const { client } = cluster.member(0);
  // Retry, because the member that exits may have been the leader.
  await waitUntil("the key is written", () => client.put("poison", "1").catch(() => undefined), { timeoutMs: 60_000 });
  const faultyMember = cluster.member(1);
  await faultyMember.ended();
  expect(faultyMember.lastLog()).toMatch(/the other members applied entry \d+, but this member failed to apply it/);
  await waitUntil("the other members accept writes", () => client.put("b", "2").catch(() => undefined));
  faultyMember.start();
  await faultyMember.ended();
  expect(faultyMember.lastLog()).toMatch(/the other members applied entry \d+/);
});

test("a member that has skipped an entry and then got a snapshot says that it cannot know its outcome", async () => {
  const cluster = await clusterWithBug(undefined, ["--snapshot-count=10", "--snapshot-catchup-entries=5"]);
  const [first, second] = [cluster.member(0), cluster.member(1)];
  await expect(first.client.put("poison", "1")).rejects.toThrow("cannot be applied");
  const index = /\d+/.exec((await first.client.status()).errors.join())?.[0];
  const outcome = async ({ peerUrl }: ClusterMember): Promise<string> =>
    (await fetch(`${peerUrl}${ENTRY_PREFIX}${index}`)).text();
  await second.stop();
  for (let count = 0; count < 50; count++) await first.client.put("b", "2", 20_000);
  second.start();
  await second.logged("applied snapshot");
  expect([await outcome(first), await outcome(second)]).toEqual(["failed", "unknown"]);
  await second.stop();
  second.start();
  await second.ready();
  expect(await outcome(second)).toBe("unknown");
});
