import { readFileSync } from "node:fs";
import { expect, test } from "vitest";
import { Auth, Compare_CompareTarget, KV } from "#/server/lib/proto/gen/rpc_pb.js";
import type { ClusterMember } from "#/test/support/members/cluster.ts";
import { bytes } from "#/test/support/clients/etcd-client.ts";
import type { LogRow } from "#/test/support/members/flag-row.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { startCluster } from "#/test/support/members/start-members.ts";

type LogLine = Readonly<Record<string, unknown>>;

/** The messages and fields that only one release logs. The type requires an entry for every logging difference. */
const RELEASE_SPECIFIC: Readonly<Record<LogRow, Readonly<Record<"3.6" | "3.7", readonly string[]>>>> = {
  localAddressField: { "3.6": ["experimental-local-address"], "3.7": ["local-address"] },
  logsV2Discovery: { "3.6": ["discovery-url", "discovery-proxy"], "3.7": [] },
  logsRestartSnapshot: {
    "3.6": [],
    "3.7": ["constructed a snapshot from WAL record", "Constructed a new raft snapshot from v3 state"],
  },
};

const COMMON_MESSAGES = [
  "ready to serve client requests",
  "serving client traffic insecurely; this is strongly discouraged!",
  "apply request took too long",
  "request stats",
];

const releaseSpecificTexts = (release: "3.6" | "3.7"): string[] =>
  Object.values(RELEASE_SPECIFIC).flatMap((row) => row[release]);

/**
 * Runs a member that treats every request as slow, and restarts it after it has saved a snapshot. Returns its log lines
 * and its member ID.
 */
async function collectLog(
  server: string,
): Promise<{ readonly lines: readonly LogLine[]; readonly id: bigint | undefined }> {
  const flags = [
    "--snapshot-count=2",
    "--bcrypt-cost=4",
    "--warning-apply-duration=1ns",
    "--warning-unary-request-duration=1ns",
  ];
  const cluster = await startCluster({ binary: serverBinary(server), size: 1, flags });
  const member = cluster.member(0);
  for (const value of ["1", "2", "3", "4"]) await member.client.put("a", value);
  await sendSampleRequests(member);
  const id = (await member.client.status()).header?.memberId;
  await member.logged("saved snapshot");
  await member.stop();
  await cluster.start();
  await member.stop();
  const texts = readFileSync(member.logPath, "utf8").split("\n");
  return { id, lines: texts.filter((text) => text.startsWith("{")).map((text) => JSON.parse(text) as LogLine) };
}

const SECRET = "secret value";

async function sendSampleRequests({ client, clientUrl }: ClusterMember): Promise<void> {
  const [key, value] = [Uint8Array.of(0x6b, 0x22, 0xff), bytes(SECRET)];
  await client.call(KV.method.put, { key, value, prevKv: true });
  await client.range({ key: bytes("a"), rangeEnd: bytes("z"), limit: 5n, keysOnly: true });
  await client.call(KV.method.txn, {
    compare: [{ key, target: Compare_CompareTarget.VALUE, targetUnion: { case: "value", value } }],
    success: [{ request: { case: "requestPut", value: { key, value } } }],
  });
  await client.call(KV.method.deleteRange, { key });
  await client.call(Auth.method.userAdd, { name: "user", password: SECRET });
  await fetch(`${clientUrl}/v3/kv/range`, { method: "POST", body: JSON.stringify({ key: btoa("json") }) });
}

/** Normalizes whitespace, which is the only difference between Go's text format and Kvorum's. */
function normalizeSpaces(text: unknown): string {
  return String(text).replaceAll(/\s+/g, " ").replaceAll(" >", ">").trim();
}

/** Checks the slow-request warnings for the requests that `sendSampleRequests` sends. */
function expectSlowRequests(lines: readonly LogLine[]): void {
  const stats = lines.filter(({ msg }) => msg === "request stats");
  const first = stats.findIndex((line) => String(line["request content"]).includes("prev_kv"));
  const key = String.raw`key:"k\"\377"`;
  const rows = stats.slice(first, first + 6);
  expect(
    rows.map((line) => [line["request count"], line["response count"], normalizeSpaces(line["request content"])]),
  ).toEqual([
    [1, 0, `${key} value_size:12 prev_kv:true`],
    [0, 2, 'key:"a" range_end:"z" limit:5 keys_only:true'],
    [
      1,
      0,
      expect.stringContaining(
        `compare:<target:VALUE ${key} value_size:12> success:<request_put:<${key} value_size:12>>`,
      ),
    ],
    [0, 1, key],
    [-1, -1, ""],
    [0, 0, 'key:"json"'],
  ]);
  for (const line of rows) expect(line["remote"]).toMatch(/^127\.0\.0\.1:[1-9]\d+$/);
  expect(rows[0]).toMatchObject({ "request size": 21, "response size": expect.toSatisfy((size) => size > 0) });
  const applied = lines
    .filter(({ msg }) => msg === "apply request took too long")
    .map((line) => normalizeSpaces(line["request"]));
  expect(applied).toContainEqual(expect.stringContaining(`put:<${key} value_size:12 prev_kv:true>`));
  expect(JSON.stringify(lines)).not.toContain(SECRET);
}

test.each([
  ["etcd", "3.6"],
  ["source", "3.6"],
  ["etcd-3.7", "3.7"],
  ["source-3.7", "3.7"],
] as const)("%s logs a start and a restart with the messages of etcd %s", async (server, release) => {
  const { lines, id } = await collectLog(server);
  const start = lines.find(({ msg }) => String(msg).startsWith("starting an etcd")) ?? {};
  const logged = new Set([...Object.keys(start), ...lines.map(({ msg }) => msg)]);
  const known = [...COMMON_MESSAGES, ...releaseSpecificTexts("3.6"), ...releaseSpecificTexts("3.7")];
  expect(known.filter((text) => logged.has(text))).toEqual([...COMMON_MESSAGES, ...releaseSpecificTexts(release)]);

  // Skip this check for etcd 3.7, which formats the same requests with a different protobuf library.
  if (server !== "etcd-3.7") expectSlowRequests(lines);

  if (release === "3.6") return;
  const position = lines.findIndex(({ msg }) => msg === "constructed a snapshot from WAL record");
  const index = lines[position]?.["snapshot-index"];
  const saved = lines.slice(0, position).filter(({ msg }) => String(msg).startsWith("saved snapshot"));
  expect(saved.map((line) => line["snapshot-index"])).toContain(index);
  expect(lines.find(({ msg }) => msg === "Constructed a new raft snapshot from v3 state")).toMatchObject({
    index,
    term: 2,
    confState: `voters:${String(id)}`,
  });
});
