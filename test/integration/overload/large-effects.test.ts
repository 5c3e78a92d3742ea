import { cpSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, test } from "vitest";
import { KV, Watch } from "../../../server/proto/gen/rpc_pb.js";
import { tempFolder } from "../../support/harness/temp-folder.ts";
import { kvorumTool } from "../../support/members/kvorum-tool.ts";
import { serverBinary } from "../../support/members/server-binary.ts";
import { startCluster } from "../../support/members/start-members.ts";
import { SMALL_MACHINE } from "./greedy-clients.ts";

const KEYS = 80;
const VALUE_BYTES = 1_000_000;
const TIMEOUT_MS = 120_000;
const ALL = { key: Buffer.from("key/"), rangeEnd: Buffer.from("key0") };

const keyOf = (n) => Buffer.from(`key/${String(n).padStart(2, "0")}`);
const isValueOf = (n, { value }) => Buffer.alloc(VALUE_BYTES, n).equals(value);
const REWRITE = {
  success: Array.from({ length: KEYS }, (_, n) => ({
    request: { case: "requestPut", value: { key: keyOf(n), ignoreValue: true } },
  })),
};

async function startMember(...flags) {
  const cluster = await startCluster({ binary: serverBinary("kvorum"), size: 1, flags, wrapper: () => SMALL_MACHINE });
  return cluster.member(0);
}

async function filledMember() {
  const member = await startMember();
  for (let n = 0; n < KEYS; n++)
    await member.client.call(KV.method.put, { key: keyOf(n), value: Buffer.alloc(VALUE_BYTES, n) }, TIMEOUT_MS);
  return member;
}

/** Opens a watch, and returns a function that reads one revision, or up to the watch's end. */
async function openWatch({ client }, fields) {
  const responses = client.stream(Watch.method.watch, {
    requestUnion: { case: "createRequest", value: { ...ALL, ...fields } },
  });
  await responses.next();
  return async () => {
    const events = [];
    for await (const { events: part, fragment, cancelReason } of responses) {
      events.push(...part);
      if (!fragment) return { events, cancelReason };
    }
    throw new Error("the stream has ended");
  };
}

test("a member with 256 MiB sends a revision of 80 MB in fragments, and names its limit to a watcher that takes none", async () => {
  const member = await filledMember();
  const fields = [
    { fragment: true },
    { fragment: true, prevKv: true },
    {},
    { key: keyOf(7), rangeEnd: Buffer.alloc(0) },
  ];
  const watches = await Promise.all(fields.map((each) => openWatch(member, each)));
  const reading = Promise.all(watches.map((read) => read()));
  await member.client.call(KV.method.txn, REWRITE, TIMEOUT_MS);
  const [plain, withPrevious, whole, single] = await reading;
  expect(plain.events.map(({ kv }, n) => isValueOf(n, kv))).toEqual(Array(KEYS).fill(true));
  expect(withPrevious.events.map(({ kv, prevKv }, n) => isValueOf(n, kv) && isValueOf(n, prevKv))).toEqual(
    Array(KEYS).fill(true),
  );
  expect(whole).toEqual({ events: [], cancelReason: expect.stringMatching(/larger than max \(8\d{7} vs\. /) });
  expect(single.events.map(({ kv }) => isValueOf(7, kv))).toEqual([true]);

  const readDeletion = await openWatch(member, { fragment: true, prevKv: true });
  await member.client.call(KV.method.deleteRange, ALL, TIMEOUT_MS);
  expect((await readDeletion()).events.map(({ prevKv }, n) => isValueOf(n, prevKv))).toEqual(Array(KEYS).fill(true));
});

test("after a kill between the pieces of an entry, a start and each kind of restore have all of it or none", async () => {
  const member = await filledMember();
  const format = () => readFileSync(join(member.dataDir, "member/format"), "utf8");
  member.client.call(KV.method.txn, REWRITE, TIMEOUT_MS).catch(() => undefined);
  while (format() === "4\n") await sleep(1);
  const cacheMisses = async () =>
    Number(
      /^kvorum_value_cache_misses_total (\d+)/m.exec(await (await fetch(`${member.clientUrl}/metrics`)).text())[1],
    );
  while ((await cacheMisses()) < 8) await sleep(1);
  await member.kill();
  expect(format()).toBe("5 unfinished\n");

  const versionsOf = async ({ client }) => {
    const { kvs } = await client.range({ ...ALL, keysOnly: true }, TIMEOUT_MS);
    const [first] = (await client.range({ key: keyOf(0) }, TIMEOUT_MS)).kvs;
    return [kvs.length, isValueOf(0, first), ...new Set(kvs.map(({ version }) => version))];
  };
  const copy = join(tempFolder(), "db");
  cpSync(join(member.dataDir, "member/snap/db"), copy, { recursive: true });
  for (const [source, version] of [
    [[member.dataDir], 2n],
    [[member.dataDir, "--salvage"], 2n],
    [[copy, "--skip-hash-check"], 1n],
  ]) {
    const dataDir = join(tempFolder(), "data");
    expect(kvorumTool("etcdutl", "snapshot", "restore", ...source, "--data-dir", dataDir)).toMatchObject({ status: 0 });
    const restored = await startMember("--data-dir", dataDir);
    expect(await versionsOf(restored)).toEqual([KEYS, true, version]);
    await restored.kill();
  }

  member.start();
  await member.ready();
  expect(await versionsOf(member)).toEqual([KEYS, true, 2n]);
  await expect.poll(format).toBe("4\n");
});
