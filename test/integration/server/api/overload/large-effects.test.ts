import { cpSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { KV, Watch } from "#/server/lib/proto/gen/rpc_pb.js";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { kvorumTool } from "#/test/support/members/kvorum-tool.ts";
import {
  describeLargeValues,
  hasLargeValue,
  killWithinRewrite,
  LARGE_KEYS,
  largeKey,
  putLargeValues,
  rewriteLargeValues,
} from "#/test/support/members/large-entry.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { startCluster } from "#/test/support/members/start-members.ts";
import { SMALL_MACHINE } from "./greedy-clients.ts";
import { findText } from "#/test/support/storage/damaged-files.ts";

const KEYS = 80;
const TIMEOUT_MS = 120_000;

async function startMember(...flags) {
  const cluster = await startCluster({ binary: serverBinary("kvorum"), size: 1, flags, wrapper: () => SMALL_MACHINE });
  return cluster.member(0);
}

async function filledMember() {
  const member = await startMember();
  await putLargeValues(member, KEYS);
  return member;
}

/** Opens a watch, and returns a function that reads one revision, or up to the watch's end. */
async function openWatch({ client }, fields) {
  const responses = client.stream(Watch.method.watch, {
    requestUnion: { case: "createRequest", value: { ...LARGE_KEYS, ...fields } },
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
    { key: largeKey(7), rangeEnd: Buffer.alloc(0) },
  ];
  const watches = await Promise.all(fields.map((each) => openWatch(member, each)));
  const reading = Promise.all(watches.map((read) => read()));
  await rewriteLargeValues(member, KEYS);
  const [plain, withPrevious, whole, single] = await reading;
  expect(plain.events.map(({ kv }, n) => hasLargeValue(n, kv))).toEqual(Array(KEYS).fill(true));
  expect(withPrevious.events.map(({ kv, prevKv }, n) => hasLargeValue(n, kv) && hasLargeValue(n, prevKv))).toEqual(
    Array(KEYS).fill(true),
  );
  expect(whole).toEqual({ events: [], cancelReason: expect.stringMatching(/larger than max \(8\d{7} vs\. /) });
  expect(single.events.map(({ kv }) => hasLargeValue(7, kv))).toEqual([true]);

  const readDeletion = await openWatch(member, { fragment: true, prevKv: true });
  await member.client.call(KV.method.deleteRange, LARGE_KEYS, TIMEOUT_MS);
  expect((await readDeletion()).events.map(({ prevKv }, n) => hasLargeValue(n, prevKv))).toEqual(
    Array(KEYS).fill(true),
  );
});

test("after a kill between the pieces of an entry, a start and each kind of restore have all of it or none", async () => {
  const member = await filledMember();
  await killWithinRewrite(member, KEYS);
  expect(findText(member.dataDir, ".log", "unfinishedRevision")).toBeDefined();

  const copy = join(tempFolder(), "db");
  cpSync(join(member.dataDir, "member/snap/db"), copy, { recursive: true });
  for (const [source, version] of [
    [[member.dataDir], 2],
    [[member.dataDir, "--salvage"], 2],
    [[copy, "--skip-hash-check"], 1],
  ]) {
    const dataDir = join(tempFolder(), "data");
    expect(kvorumTool("etcdutl", "snapshot", "restore", ...source, "--data-dir", dataDir)).toMatchObject({ status: 0 });
    const restored = await startMember("--data-dir", dataDir);
    expect(await describeLargeValues(restored)).toEqual([KEYS, true, version]);
    await restored.kill();
  }

  member.start();
  await member.ready();
  expect(await describeLargeValues(member)).toEqual([KEYS, true, 2]);
});
