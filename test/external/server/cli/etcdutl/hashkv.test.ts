import { join } from "node:path";
import { expect, test } from "vitest";
import { seededRandom } from "#/server/lib/base/prng.ts";
import { Client } from "#/server/client/client.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { startEtcd, startKvorum } from "#/test/support/members/start-members.ts";
import type { ClusterMember } from "#/test/support/members/cluster.ts";
import { runKvorumTool, runEtcdTool } from "./both-tools.ts";

/**
 * Writes a history of puts and deletes, compacts its first half, and returns the last revision. No key has a lease,
 * because etcd's own hashkv panics on such keys ("no lessor to attach lease").
 */
async function writeHistory({ clientUrl }: ClusterMember, seed: number): Promise<bigint> {
  const client = new Client({ endpoints: [clientUrl] });
  const random = seededRandom(seed);
  let lastRevision = 0n;
  for (let i = 0; i < 400; i++) {
    const key = Buffer.from(`k${String(random.below(60))}`);
    const { header } =
      random.below(4) === 0
        ? await client.kv.deleteRange({ key })
        : await client.kv.put({ key, value: Buffer.from(String(i)) });
    lastRevision = header?.revision ?? lastRevision;
  }
  await client.kv.compact({ revision: lastRevision / 2n, physical: true });
  client.close();
  return lastRevision;
}

const SERVERS = [
  ["Kvorum", startKvorum],
  ["etcd", startEtcd],
] as const;

test.each(SERVERS)(
  "for a snapshot of %s, Kvorum's and etcd's etcdutl report the same hash as the HashKV call",
  async (_name, start) => {
    const server = await start(tempFolder());
    const lastRevision = await writeHistory(server, 11);
    const client = new Client({ endpoints: [server.clientUrl] });
    const file = join(tempFolder(), "saved.db");
    server.etcdctl("snapshot", "save", file);
    for (const revision of [0n, lastRevision, lastRevision - 3n, lastRevision - 20n]) {
      const { hash, compactRevision, hashRevision } = await client.maintenance.hashKV({ revision });
      const expected = { hash, hashRevision: Number(hashRevision), compactRevision: Number(compactRevision) };
      const args = ["hashkv", file, "--rev", String(revision), "-w", "json"];
      expect(runKvorumTool(...args)).toMatchObject({ status: 0, stdout: `${JSON.stringify(expected)}\n` });
      expect(runKvorumTool(...args)).toEqual(runEtcdTool(...args));
    }
    for (const rest of [[], ["-w", "table"], ["-w", "fields"], ["-w", "protobuf"], ["-w", "xml"], ["--rev=-1"]]) {
      const args = ["hashkv", file, ...rest];
      expect(runKvorumTool(...args)).toEqual(runEtcdTool(...args));
    }
    for (const revision of ["1", String(lastRevision + 5n)]) {
      const args = ["hashkv", file, "--rev", revision];
      expect(runKvorumTool(...args)).toEqual(runEtcdTool(...args));
      expect(runKvorumTool(...args).status).toBe(1);
    }
    client.close();
  },
);

test("includes keys with leases in the hash", async () => {
  const server = await startEtcd(tempFolder());
  const client = new Client({ endpoints: [server.clientUrl] });
  const { ID: lease } = await client.lease.leaseGrant({ TTL: 600n });
  for (let i = 0; i < 10; i++)
    await client.kv.put({ key: Buffer.from(`k${String(i)}`), lease: i % 2 === 0 ? lease : 0n });
  const { hash } = await client.maintenance.hashKV({});
  client.close();
  const file = join(tempFolder(), "saved.db");
  server.etcdctl("snapshot", "save", file);
  expect(JSON.parse(runKvorumTool("hashkv", file, "-w", "json").stdout)).toMatchObject({ hash, hashRevision: 11 });
});

test("the hash of a stopped member's data directory matches the member's HashKV at that revision", async () => {
  const dataDir = tempFolder();
  const server = await startKvorum(dataDir);
  await writeHistory(server, 12);
  const running = runKvorumTool("hashkv", dataDir, "--timeout=1ms");
  expect(running).toMatchObject({ status: 1 });
  expect(running.error).toBe(
    `Error: data directory ${dataDir} is in use by a running member: stop the member, or query it with "etcdctl endpoint hashkv"`,
  );
  await server.stop();
  const stopped = JSON.parse(runKvorumTool("hashkv", dataDir, "-w", "json").stdout) as {
    hash: number;
    hashRevision: number;
  };
  const restarted = await startKvorum(dataDir);
  const client = new Client({ endpoints: [restarted.clientUrl] });
  const { hash } = await client.maintenance.hashKV({ revision: BigInt(stopped.hashRevision) });
  expect(hash).toBe(stopped.hash);
  client.close();
});
