import { join } from "node:path";
import { expect, test } from "vitest";
import { Client } from "#/server/client/client.ts";
import { etcdBinary, run } from "#/test/support/members/etcd-binaries.ts";
import { freePorts } from "#/test/support/network/free-ports.ts";
import { kvorumTool } from "#/test/support/members/kvorum-tool.ts";
import { startEtcd, startKvorum } from "#/test/support/members/start-members.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";

const [PEER_PORT = 0] = await freePorts(1);
const PEER_URL = `http://127.0.0.1:${String(PEER_PORT)}`;
const RESTORE_FLAGS = ["--initial-cluster", `default=${PEER_URL}`, "--initial-advertise-peer-urls", PEER_URL];
const START_FLAGS = ["--listen-peer-urls", PEER_URL, ...RESTORE_FLAGS];
const BUMP_FLAGS = ["--bump-revision", "1000000", "--mark-compacted"];

/**
 * Returns the results that a client of the old cluster gets when it reads from and watches the restored one. Omits
 * cluster IDs and terms.
 */
async function observeRestoredCluster(endpoint: string) {
  const client = new Client({ endpoints: [endpoint] });
  const key = Buffer.from("k");
  const current = await client.kv.range({ key });
  const read = await client.kv.range({ key, revision: 3n }).catch((error: unknown) => String(error));
  const atCurrentRevision = await client.kv.range({ key, revision: current.header?.revision ?? 0n });
  const canceledWatches = [];
  for (const startRevision of [2n, 5n, 1000n, (current.header?.revision ?? 0n) - 1n]) {
    const watch = client.watch.watch();
    await watch.send({ requestUnion: { case: "createRequest", value: { key, startRevision } } });
    for await (const { canceled, compactRevision, cancelReason, events } of watch) {
      if (canceled) canceledWatches.push({ startRevision, compactRevision, cancelReason, events: events.length });
      if (canceled) break;
    }
  }
  const newWatch = client.watch.watch();
  const startRevision = (current.header?.revision ?? 0n) + 1n;
  await newWatch.send({ requestUnion: { case: "createRequest", value: { key, startRevision } } });
  await client.kv.put({ key, value: Buffer.from("new") });
  const events = [];
  for await (const response of newWatch) {
    events.push(...response.events.map(({ kv }) => ({ revision: kv?.modRevision, value: String(kv?.value) })));
    if (events.length > 0) break;
  }
  client.close();
  return {
    revision: current.header?.revision,
    kvs: current.kvs,
    read,
    kvsAtCurrentRevision: atCurrentRevision.kvs,
    canceledWatches,
    events,
  };
}

test("after a restore with a bumped revision, reads and watches at old revisions fail as compacted, as in etcd", async () => {
  const source = await startKvorum(tempFolder());
  for (let i = 0; i < 8; i++) source.etcdctl("put", "k", String(i));
  source.etcdctl("del", "k");
  source.etcdctl("put", "k", "last");
  const file = join(tempFolder(), "saved.db");
  source.etcdctl("snapshot", "save", file);

  const etcdDataDir = join(tempFolder(), "theirs");
  run(etcdBinary("etcdutl"), ["snapshot", "restore", file, "--data-dir", etcdDataDir, ...RESTORE_FLAGS, ...BUMP_FLAGS]);
  const etcd = await startEtcd(etcdDataDir, ...START_FLAGS);
  const expected = await observeRestoredCluster(etcd.clientUrl);
  await etcd.stop();

  const kvorumDataDir = join(tempFolder(), "ours");
  expect(
    kvorumTool("etcdutl", "snapshot", "restore", file, "--data-dir", kvorumDataDir, ...RESTORE_FLAGS, ...BUMP_FLAGS)
      .status,
  ).toBe(0);
  const kvorum = await startKvorum(kvorumDataDir, ...START_FLAGS);
  const actual = await observeRestoredCluster(kvorum.clientUrl);
  expect(actual.canceledWatches).toHaveLength(4);
  expect(actual).toEqual(expected);
});
