import { expect, test } from "vitest";
import { bytes } from "#/test/support/clients/etcd-client.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { createCluster } from "#/test/support/members/start-members.ts";
import { SYNC_CALLS, systemCalls } from "#/test/support/processes/system-calls.ts";

const WRITES = 50;

/**
 * Writes keys sequentially, then kills and restarts the process. Returns the number of WAL syncs and the number of keys
 * that survived.
 */
async function writeAndKill(...flags: string[]): Promise<{ readonly syncs: number; readonly found: bigint }> {
  // With -D, the tracer runs as the child, so the kill hits the server and not strace.
  const trace = ["strace", "-D", "-f", "-y", "-e", `trace=${SYNC_CALLS}`, "-o"];
  const cluster = await createCluster({
    binary: serverBinary("source"),
    size: 1,
    flags,
    wrapper: ({ folder }) => [...trace, `${folder}/trace`],
  });
  const member = cluster.member(0);
  await cluster.start();
  for (let i = 0; i < WRITES; i++) await member.client.put(`key${String(i)}`, "value");
  await member.kill();
  const calls = systemCalls(`${member.folder}/trace`);
  const syncs = calls.filter(({ isSync, text }) => isSync && /\/member\/wal\/(?!lock)/.test(text)).length;
  await cluster.start();
  const { count } = await member.client.range({ key: bytes("key"), rangeEnd: bytes("kez"), countOnly: true });
  return { syncs, found: count };
}

test("syncs every write by default, and with --unsafe-no-fsync syncs none but still loses nothing when the process is killed", async () => {
  const safe = await writeAndKill();
  expect(safe.found).toBe(BigInt(WRITES));
  expect(safe.syncs).toBeGreaterThanOrEqual(WRITES);
  const unsafe = await writeAndKill("--unsafe-no-fsync");
  expect(unsafe.found).toBe(BigInt(WRITES));
  expect(unsafe.syncs).toBe(0);
});
