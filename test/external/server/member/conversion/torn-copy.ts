import { cpSync, rmSync } from "node:fs";
import { copyFile, mkdir, readdir } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { seededRandom, type Random } from "#/server/lib/base/prng.ts";
import { Cluster as ClusterService, KV } from "#/server/lib/proto/gen/rpc_pb.js";
import { bytes } from "#/test/support/clients/etcd-client.ts";
import { SteadyWriter } from "#/test/support/clients/steady-writer.ts";
import type { Verdicts } from "#/test/support/harness/verdicts.ts";
import { Cluster, type ClusterMember } from "#/test/support/members/cluster.ts";
import { agreedLeader } from "#/test/support/members/leadership.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";

const ROUNDS = 8;
/** The longest pause before a file is copied. It stands for the time that a large file takes. */
const MAX_PAUSE_MS = 100;

/** Copies a running member's files under writes, and later puts them back, as a failed upgrade by kubeadm 1.37 does. */
export async function checkTornCopies(folder: string, seed: number, verdicts: Verdicts): Promise<void> {
  const random = seededRandom(seed);
  await using stack = new AsyncDisposableStack();
  const start = async (size: number): Promise<Cluster> => {
    const options = { binary: serverBinary("kvorum"), size, flags: ["--snapshot-count=200"] };
    const cluster = stack.adopt(await Cluster.create(options), (created) => created.destroy());
    await cluster.start();
    return cluster;
  };
  for (let round = 0; round < ROUNDS; round++)
    await checkSoleMember(await start(1), join(folder, "copy"), random, verdicts);
  const three = await start(3);
  for (let round = 0; round < ROUNDS; round++) await checkOneOfThree(three, join(folder, "copy"), random, verdicts);
}

async function checkSoleMember(cluster: Cluster, copy: string, random: Random, verdicts: Verdicts): Promise<void> {
  const member = cluster.member(0);
  const writer = new SteadyWriter([member.clientUrl]);
  await sleep(500);
  const beforeCopy = writer.count;
  await copyUnderChurn(member, copy, random);
  await writer.stop();
  const refusal = await putBack(member, copy);
  const kept = refusal ? 0 : writer.count - (await writer.missingAt(member.clientUrl)).length;
  const outcome = refusal
    ? `refuses its copy: ${refusal}`
    : `has ${kept} writes, of which ${beforeCopy} preceded the copy`;
  verdicts.check(refusal ? /restore/.test(refusal) : kept >= beforeCopy, `a sole member ${outcome}`);
  await writer[Symbol.asyncDispose]();
  await member.kill();
}

async function checkOneOfThree(cluster: Cluster, copy: string, random: Random, verdicts: Verdicts): Promise<void> {
  const member = cluster.member(random.below(3));
  const id = (await member.client.status()).header.memberId;
  await using writer = new SteadyWriter(cluster.endpoints, undefined, `${random.below(1e9)}/`);
  await copyUnderChurn(member, copy, random);
  await sleep(1000);
  const refusal = await putBack(member, copy);
  await writer.stop();
  const others = cluster.members.filter((other) => other !== member);
  const missing = await Promise.all(
    (refusal ? others : cluster.members).map(({ clientUrl }) => writer.missingAt(clientUrl)),
  );
  if (refusal) await replace(cluster, member, id);
  const { revision } = (await (await agreedLeader(cluster.members)).client.status()).header;
  const hashes = new Set(
    await Promise.all(cluster.members.map(async ({ client }) => (await client.hashKv(revision, 30_000)).hash)),
  );
  verdicts.check(
    missing.flat().length === 0 && hashes.size === 1,
    `one of three ${refusal ? `is replaced (${refusal})` : "catches up"}; of ${writer.count} writes, ${missing.flat().length} are lost`,
  );
}

/** Copies file by file, and starts over if one has gone. Meanwhile, large writes make the store replace its files. */
async function copyUnderChurn({ dataDir, client }: ClusterMember, copy: string, random: Random): Promise<void> {
  const done = new AbortController();
  const churn = async (): Promise<void> => {
    for (let i = 0; !done.signal.aborted; i++) {
      const value = new Uint8Array(i % 2 === 0 ? 1000 : 20_000).map(() => random.below(256));
      const { header } = await client.call(KV.method.put, { key: bytes(`churn/${i % 100}`), value });
      if (i % 300 === 299) await client.call(KV.method.compact, { revision: header.revision });
    }
  };
  const churning = churn();
  await sleep(random.below(2000));
  await waitUntil("a copy is complete", async () => {
    rmSync(copy, { recursive: true, force: true });
    await copyTree(dataDir, copy, random);
    return true;
  });
  done.abort();
  await churning;
}

async function copyTree(from: string, to: string, random: Random): Promise<void> {
  await mkdir(to);
  for (const entry of await readdir(from, { withFileTypes: true })) {
    const paths = [join(from, entry.name), join(to, entry.name)] as const;
    await sleep(random.below(MAX_PAUSE_MS));
    await (entry.isDirectory() ? copyTree(...paths, random) : copyFile(...paths));
  }
}

/** Replaces the files under the running member, and restarts it. Returns its last log line if it refuses to start. */
async function putBack(member: ClusterMember, copy: string): Promise<string | undefined> {
  rmSync(join(member.dataDir, "member"), { recursive: true, maxRetries: 5 });
  cpSync(copy, member.dataDir, { recursive: true });
  await member.stop();
  member.start();
  return member.ready().then(
    () => undefined,
    () => JSON.parse(member.lastLog(1)).error,
  );
}

async function replace(cluster: Cluster, member: ClusterMember, ID: bigint): Promise<void> {
  cluster.forget(member);
  const { client } = await agreedLeader(cluster.members);
  await waitUntil("the member is removed", () => client.call(ClusterService.method.memberRemove, { ID }));
  const added = await cluster.add(async (peerUrl) => {
    await waitUntil("a member is added", () => client.call(ClusterService.method.memberAdd, { peerURLs: [peerUrl] }));
    await agreedLeader(cluster.members);
    return cluster.members;
  });
  added.start();
  await added.ready();
}
