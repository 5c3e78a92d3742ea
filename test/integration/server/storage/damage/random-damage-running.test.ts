import { execFileSync } from "node:child_process";
import { readFileSync, truncateSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { seededRandom } from "#/server/lib/base/prng.ts";
import { nodeDisk } from "#/server/storage/disk/node-disk.ts";
import { Auth, KV, Lease, Maintenance } from "#/server/lib/proto/gen/rpc_pb.js";
import { readDatabase } from "#/server/storage/snapshot/snapshot-file.ts";
import { bytes, EtcdClient } from "#/test/support/clients/etcd-client.ts";
import { HAS_LONG_CASES, TEST_SEED } from "#/test/support/harness/test-seed.ts";
import { filesEndingWith, flipBit, overwrite } from "#/test/support/storage/damaged-files.ts";
import { base64, LoneMember } from "./lone-member.ts";

const RUNS = HAS_LONG_CASES ? 30 : 10;
const ALL = { key: bytes("\0"), rangeEnd: bytes("\0") };
const COMPACTED = 450n;
const FAILED = "failed";

let original;
let lastRevision;
/** The answers of a member without damage. */
let expected;

beforeAll(async () => {
  original = await (await LoneMember.create("--bcrypt-cost=4")).start();
  await writeHistory(original, seededRandom(TEST_SEED));
  const intact = await copyOfOriginal();
  expected = await exercise(intact);
  await intact.cluster.destroy();
  expect(Object.values(expected)).not.toContain(FAILED);
});

afterAll(() => original.cluster.destroy());

test("a changed balance is never read, saved or made permanent", async ({ onTestFinished }) => {
  const member = await copyOfOriginal();
  onTestFinished(() => member.cluster.destroy());
  flipBit(member.server.dataDir, ".val", "balance=1");
  const answers = await exercise(member);
  for (const name of ["read", "snapshot", "read after a defragmentation", "snapshot after a defragmentation"])
    expect(answers[name] === FAILED, name).toBe(true);
});

test.for(Array.from({ length: RUNS }, (_, run) => run))(
  `a running member gives the right answer or an error after random damage (seed ${TEST_SEED}, run %i)`,
  async (run, { onTestFinished, annotate }) => {
    const member = await copyOfOriginal();
    onTestFinished(() => member.cluster.destroy());
    const context = damageRandomFile(seededRandom(TEST_SEED * 100_003 + run), member.server.dataDir);
    const answers = await exercise(member);
    const failed = Object.keys(answers).filter((name) => answers[name] === FAILED);
    await annotate(`${context}: ${failed.length} failed`);
    const wrong = Object.keys(answers).filter((name) => ![FAILED, expected[name]].includes(answers[name]));
    expect(wrong, context).toEqual([]);
    if (member.server.isRunning) return;
    expect(context, "no damage to a record ends the process").not.toContain(".val");
    await member.restartIfAborted();
    expect(member.error, context).toContain("--salvage");
  },
);

/** Each restart ends a table, so the last deletions and versions are in another table than the rows that they replace. */
async function writeHistory(member, random) {
  for (let round = 0; round < 4; round++) {
    const client = new EtcdClient(member.server.clientUrl);
    for (let count = 0; count < 200; count++) {
      const key = bytes(`key-${random.below(120)}`);
      const value = bytes(`${random.below(1e9)}`.padEnd([5, 5, 5, 60, 2500][random.below(5)], "-"));
      const put = (name) => ({ request: { case: "requestPut", value: { key: name, value } } });
      if (count % 7 === 0) await client.call(KV.method.deleteRange, { key });
      else await client.call(KV.method.txn, { success: count % 3 === 0 ? [put(key), put(bytes("last"))] : [put(key)] });
    }
    await client.call(Auth.method.userAdd, { name: `user-${round}`, password: "secret" });
    await client.call(Lease.method.leaseGrant, { ID: BigInt(round + 1), TTL: 100_000n });
    if (round === 3) {
      await client.call(Auth.method.userDelete, { name: "user-0" });
      await client.call(Lease.method.leaseRevoke, { ID: 1n });
      await client.call(KV.method.compact, { revision: COMPACTED, physical: true });
    }
    if (round === 3) lastRevision = (await client.put("account", "balance=1000")).header.revision;
    client.close();
    await member.server.stop();
    if (round < 3) await member.start();
  }
}

async function copyOfOriginal() {
  const member = await LoneMember.create();
  execFileSync("cp", ["-R", "--sparse=always", original.server.dataDir, member.server.dataDir]);
  await member.start();
  return member;
}

/** Changes a byte of a table. A value file may also lose a page or its end, or get the contents of another file. */
function damageRandomFile(random, dataDir) {
  const files = filesEndingWith(dataDir, [".ldb", ".ldb", ".val"][random.below(3)]);
  const file = files[random.below(files.length)];
  const contents = readFileSync(file);
  // A table ends with the rows of the small buckets, its filter and its index.
  const span = random.below(3) === 0 ? Math.min(contents.length, 1500) : contents.length;
  const offset = contents.length - 1 - random.below(span);
  const how = file.endsWith(".val") ? ["change", "zero a page", "truncate", "swap"][random.below(4)] : "change";
  if (how === "zero a page")
    overwrite(
      file,
      offset - (offset % 4096),
      new Uint8Array(Math.min(4096, contents.length - offset + (offset % 4096))),
    );
  if (how === "truncate") truncateSync(file, offset);
  if (how === "swap") writeFileSync(file, readFileSync(filesEndingWith(dataDir, ".ldb")[0]));
  if (how !== "change") return `${how} at ${offset} of ${basename(file)}`;
  const change = random.below(2) === 0 ? 1 << random.below(8) : 1 + random.below(255);
  overwrite(file, offset, Uint8Array.of(contents[offset] ^ change));
  return `${basename(file)} at ${offset} of ${contents.length}, XOR ${change}`;
}

/** Asks a member for everything, before and after it rewrites its store. Returns each answer as text, or `FAILED`. */
async function exercise(member) {
  const answers = {};
  let client = new EtcdClient(member.server.clientUrl);
  const ask = async (name, call) => (answers[name] = await call().then(asText, () => FAILED));
  const read = async (revision) => (await client.range({ ...ALL, revision })).kvs;
  const askAll = async (when) => {
    await ask(`read${when}`, () => read(0n));
    await ask(`snapshot${when}`, () => snapshotRows(member, client));
    await ask(`hash${when}`, async () => (await client.hashKv(0n)).hash);
    await ask(`users${when}`, async () => (await client.call(Auth.method.userList, {})).users);
    await ask(`leases${when}`, async () => (await client.call(Lease.method.leaseLeases, {})).leases.length);
  };
  await ask("watch", () => watchedEvents(member));
  await askAll("");
  await ask("read of the past", () => read(COMPACTED + 50n));
  const compacted = await client
    .call(KV.method.compact, { revision: lastRevision - 100n, physical: true })
    .catch(() => {});
  await client.call(Maintenance.method.defragment, {}).catch(() => {});
  if (compacted) await askAll(" after a defragmentation");
  await member.server.stop();
  client.close();
  await member.start().catch(() => {});
  client = new EtcdClient(member.server.clientUrl);
  if (compacted && member.server.isRunning) await askAll(" after a restart");
  client.close();
  return answers;
}

function asText(answer) {
  return JSON.stringify(answer, (_, value) =>
    typeof value === "bigint" ? String(value) : value instanceof Uint8Array ? base64(String(value)) : value,
  );
}

/** Returns the rows of a snapshot, except for those that name the member or its position in the log. */
async function snapshotRows({ server }, client) {
  const chunks = await Array.fromAsync(client.stream(Maintenance.method.snapshot, {}), ({ blob }) => blob);
  const path = join(server.folder, "snapshot.db");
  writeFileSync(path, Buffer.concat(chunks));
  const file = await nodeDisk.open(path, "read");
  const rows = [];
  for await (const batch of readDatabase(file))
    rows.push(...batch.map(asText).filter((_, at) => !/^(meta|members)$/.test(batch[at].bucket)));
  await file.close();
  return rows;
}

/** Returns all events since the compaction. If the watch ends early, the events that it has sent must be the first ones. */
async function watchedEvents({ server }) {
  const request = { key: base64("\0"), range_end: base64("\0"), start_revision: String(COMPACTED) };
  const response = await fetch(`${server.clientUrl}/v3/watch`, {
    method: "POST",
    body: JSON.stringify({ create_request: request }),
  });
  const events = [];
  const decoder = new TextDecoder();
  let text = "";
  for await (const chunk of response.body) {
    const lines = (text + decoder.decode(chunk)).split("\n");
    text = lines.pop();
    const results = lines.map((line) => JSON.parse(line).result);
    events.push(...results.flatMap((result) => result?.events ?? []));
    if (events.at(-1)?.kv.mod_revision === String(lastRevision)) return events;
    if (results.some((result) => !result || result.canceled)) break;
  }
  if (!expected?.watch.startsWith(asText(events).slice(0, -1))) return events;
  throw new Error("the watch was canceled");
}
