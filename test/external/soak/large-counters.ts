import { execFile } from "node:child_process";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import type { Client } from "#/server/client/client.ts";
import { KV } from "#/server/lib/proto/gen/rpc_pb.js";
import { repositoryRoot } from "#/tools/repository-root.ts";
import { contentsOf } from "#/test/support/clients/comparable-responses.ts";
import { bytes } from "#/test/support/clients/etcd-client.ts";
import { hashAgreement, hashText } from "#/test/support/clients/hash-agreement.ts";
import { TEST_SEED } from "#/test/support/harness/test-seed.ts";
import type { Verdicts } from "#/test/support/harness/verdicts.ts";
import { Cluster } from "#/test/support/members/cluster.ts";
import { etcdBinary } from "#/test/support/members/etcd-binaries.ts";
import { agreedLeader, makeLeader } from "#/test/support/members/leadership.ts";
import { asEtcd36, serverBinary } from "#/test/support/members/server-binary.ts";
import { OLD_KEY, writeAgedData } from "./aged-data.ts";
import { clientOf, EtcdComparison, LAST_KEY, watchedEvents } from "./etcd-comparison.ts";
import { APP_USER, enableAuth, TENANTS, withClient } from "./secured-cluster.ts";
import { PATIENT, repeatRounds, type SoakContext, type SoakPart } from "./soak-part.ts";

const STAGES = 4;
const CALLS_PER_STAGE = 200;
/** The log is so short that the member that was down needs a snapshot. A busy machine must not cause elections. */
const FLAGS = ["--snapshot-count=200", "--snapshot-catchup-entries=50", "--election-timeout=3000"];

/** Revisions, Raft indexes, terms and a key's version cross 2^31 and 2^32, in three members of Kvorum and of etcd. */
export const largeCounters: SoakPart = {
  name: "counters",
  minutes: 1.3,
  async run(context) {
    await repeatRounds({ durationMs: context.durationMs, minRounds: 2, restShare: 1 }, async (round) => {
      const exponent = 31 + (round % 2);
      const kvorum = await Cluster.create({ binary: asEtcd36(serverBinary("kvorum")), size: 3, flags: FLAGS });
      const etcd = await Cluster.create({ binary: serverBinary("etcd"), size: 3, flags: FLAGS });
      const clients = [clientOf(kvorum), clientOf(etcd)] as const;
      try {
        const comparison = new EtcdComparison(...clients, TEST_SEED + round);
        await cross({ kvorum, etcd, comparison, boundary: 2 ** exponent, label: `2^${String(exponent)}` }, context);
      } finally {
        for (const client of clients) client.close();
        await Promise.all([kvorum.destroy(context.keep), etcd.destroy(context.keep)]);
      }
      return `crossed 2^${String(exponent)}`;
    });
  },
};

interface Crossing {
  readonly kvorum: Cluster;
  readonly etcd: Cluster;
  /** Calls the first member of each cluster. */
  readonly comparison: EtcdComparison;
  readonly boundary: number;
  readonly label: string;
}

async function cross(crossing: Crossing, { verdicts, folder }: SoakContext): Promise<void> {
  const { kvorum, etcd, comparison, boundary, label } = crossing;
  const age = { revision: boundary - 150, index: boundary - 250, term: boundary - 3, version: boundary - 2 };
  await Promise.all([writeAgedData(kvorum, age), writeAgedData(etcd, age)]);
  for (const { dataDir } of etcd.members)
    await promisify(execFile)(join(repositoryRoot, "dist/bin/etcdutl"), ["convert-to-etcd", "--data-dir", dataDir]);
  await onBoth(crossing, async (cluster) => {
    await cluster.start();
    await makeLeader(cluster.members, cluster.member(0));
    await cluster.member(2).stop();
  });
  await Promise.all([
    comparison.call("watch", (client) => watchedEvents(client, age.revision + 1)),
    writeAcross(crossing),
  ]);
  comparison.check(verdicts, `${label}: calls and a watch across the boundary`);
  await checkCounters(crossing, verdicts);

  await onBoth(crossing, restartAll);
  const { name } = kvorum.member(2);
  verdicts.check(kvorum.member(2).lineWith("applied snapshot") !== undefined, `${label}: ${name} got a snapshot`);
  for (const revision of [boundary - 1, boundary, boundary + 1]) {
    await readAround(crossing);
    await comparison.call("compact", ({ kv }) => kv.compact({ revision: BigInt(revision), physical: true }, PATIENT));
  }
  await readAround(crossing);
  comparison.check(verdicts, `${label}: reads, watches, hashes and compactions at the boundary`);

  await onBoth(crossing, async (cluster) => {
    await Promise.all(cluster.members.map((member) => member.kill()));
    await restartAll(cluster);
  });
  await comparison.call("contents", contentsOf);
  await comparison.call("snapshot", (client) => snapshotStatus(client, folder));
  comparison.check(verdicts, `${label}: the keys, leases and snapshot after a crash of all members`);
  const agreement = await hashAgreement(kvorum.members);
  verdicts.check(agreement.isEqual, `${label}: HashKV is equal everywhere ${hashText(agreement)}`);
  await checkLogin(crossing, verdicts);
}

async function onBoth({ kvorum, etcd }: Crossing, act: (cluster: Cluster) => Promise<void>): Promise<void> {
  await Promise.all([act(kvorum), act(etcd)]);
}

async function restartAll(cluster: Cluster): Promise<void> {
  await cluster.start();
  await agreedLeader(cluster.members);
}

/** Writes in stages. After each, the second member replays its log after a crash, and the other member leads. */
async function writeAcross(crossing: Crossing): Promise<void> {
  const { comparison } = crossing;
  for (let stage = 1; stage <= STAGES; stage++) {
    await comparison.randomCalls(CALLS_PER_STAGE);
    await comparison.call("put", ({ kv }) =>
      kv.put({ key: bytes(OLD_KEY), value: new Uint8Array(4096), prevKv: true }),
    );
    await onBoth(crossing, async (cluster) => {
      const running = cluster.members.slice(0, 2);
      await cluster.member(1).kill();
      cluster.member(1).start();
      await cluster.member(1).ready();
      await makeLeader(running, cluster.member(stage % 2));
    });
  }
  await comparison.call("put", ({ kv }) => kv.put({ key: bytes(LAST_KEY) }));
}

async function checkCounters({ kvorum, boundary, label }: Crossing, verdicts: Verdicts): Promise<void> {
  const { client } = kvorum.member(0);
  const { raftIndex, raftAppliedIndex, raftTerm, header } = await client.status(PATIENT.timeoutMs);
  const { kvs } = await client.range({ key: bytes(OLD_KEY) }, PATIENT.timeoutMs);
  const counters = { revision: header?.revision, raftIndex, raftAppliedIndex, raftTerm, version: kvs[0]?.version };
  const excess = Object.entries(counters).map(([name, value]) => [name, Number(value) - boundary] as const);
  verdicts.check(
    excess.every(([, amount]) => amount > 0 && amount < STAGES * CALLS_PER_STAGE),
    `${label}: each counter has just passed it: ${excess.map(([name, amount]) => `${name} by ${String(amount)}`).join(", ")}`,
  );
}

/** Makes each kind of call that names a revision, with the revisions on both sides of the boundary. */
async function readAround({ comparison, boundary }: Crossing): Promise<void> {
  const all = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };
  for (let at = boundary - 2; at <= boundary + 2; at++) {
    const revision = BigInt(at);
    for (const field of ["revision", "minModRevision", "maxModRevision", "minCreateRevision", "maxCreateRevision"])
      await comparison.call(`range with ${field} ${String(at)}`, ({ kv }) => kv.range({ ...all, [field]: revision }));
    for (const [target, field] of (["version", "createRevision", "modRevision"] as const).entries()) {
      const compare = [{ key: bytes(OLD_KEY), target, result: 1, targetUnion: { case: field, value: revision } }];
      await comparison.call(`compare ${field} with ${String(at)}`, ({ kv }) => kv.txn({ compare }));
    }
    await comparison.call(`hash at ${String(at)}`, ({ maintenance }) => maintenance.hashKV({ revision }));
    await comparison.call(`watch from ${String(at)}`, (client) => watchedEvents(client, at));
  }
}

/** Saves a snapshot, and returns what etcd's own tool finds in it. */
async function snapshotStatus(client: Client, folder: string): Promise<object> {
  const path = join(folder, `${crypto.randomUUID()}.db`);
  await writeFile(path, await Array.fromAsync(client.maintenance.snapshot({}, PATIENT), ({ blob }) => blob));
  const { stdout } = await promisify(execFile)(etcdBinary("etcdutl"), ["snapshot", "status", "--write-out=json", path]);
  const { revision, totalKey } = JSON.parse(stdout) as { readonly revision: number; readonly totalKey: number };
  return { revision, totalKey };
}

/** A token ends with the index of its login, for which the other members wait. */
async function checkLogin({ kvorum, boundary, label }: Crossing, verdicts: Verdicts): Promise<void> {
  await withClient(kvorum.member(0), {}, async (client) => {
    await enableAuth(client);
    const { token } = await client.auth.authenticate(APP_USER, PATIENT);
    const put = await kvorum
      .member(2)
      .client.call(KV.method.put, { key: bytes(TENANTS) }, PATIENT.timeoutMs, { token });
    verdicts.check(
      Number(token.split(".")[1]) > boundary && put.header !== undefined,
      `${label}: another member accepts the token ${token}`,
    );
  });
}
