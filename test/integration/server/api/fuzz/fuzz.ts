import { seededRandom, type Random } from "#/server/lib/base/prng.ts";
import { Cluster } from "#/test/support/members/cluster.ts";
import { mebibytes, processMemory } from "#/test/support/processes/process-stats.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { parseNumber, serverOption, suiteCommand } from "#/test/support/harness/suite-command.ts";
import { Verdicts } from "#/test/support/harness/verdicts.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { fuzzGrpc } from "./fuzz-grpc.ts";
import { fuzzHttp2 } from "./fuzz-http2.ts";
import { fuzzJson } from "./fuzz-json.ts";
import { fuzzPeer } from "./fuzz-peer.ts";
import { GuardedMember } from "./guarded-member.ts";
import type { FuzzStats } from "./fuzz-stats.ts";

const values = suiteCommand(
  "fuzz",
  `Sends malformed input to a member: protobuf messages over gRPC, HTTP/2 frames, JSON to the gateway, and requests to the peer port.
Authentication is on, so any input that still parses is rejected. Afterwards the same process must be running with the same data,
members, users and leases. Its memory growth must be bounded, and a put must succeed.`,
)
  .option("--cases <n>", "total number of cases", parseNumber, 110_000)
  .option("--seed <n>", "the same seed generates the same inputs", parseNumber, 1)
  .addOption(serverOption())
  .parse()
  .opts();

/** The percentage of all cases that each kind of input gets. */
const SHARES = { grpc: 55, http2: 10, json: 25, peer: 10 } as const;
/** The allowed memory growth. It covers request buffers, uncollected garbage and a larger heap. */
const MAX_MEMORY_GROWTH_BYTES = 192 * 1024 * 1024;

const { cases, seed } = values;
const verdicts = new Verdicts();

await verdicts.conclude(async () => {
  const cluster = await Cluster.create({
    binary: serverBinary(values.server),
    size: 1,
    flags: ["--log-level", "error"],
  });
  try {
    await fuzz(cluster);
  } finally {
    await cluster.destroy();
  }
});

async function fuzz(cluster: Cluster): Promise<void> {
  const server = cluster.member(0);
  server.start();
  // At this log level the member does not log that it is ready, so `prepareMember` polls instead.
  const member = new GuardedMember(server.clientUrl);
  await prepareMember(member);
  const { pid } = server;
  const [before, memoryBefore] = [await member.state(), processMemory(pid).rss];
  const identity = await member.identity();
  let sent = 0;
  const run = async (name: string, fuzzing: Promise<FuzzStats>): Promise<void> => {
    const startMs = performance.now();
    const stats = await fuzzing;
    const seconds = ((performance.now() - startMs) / 1000).toFixed(1);
    console.log(`${name}: ${stats.text}, ${seconds} s`);
    sent += stats.sent;
    verdicts.check(stats.unanswered === 0, `${name}: every request is answered (${String(stats.unanswered)} are not)`);
  };
  await run("protobuf", fuzzGrpc(server.clientUrl, caseCount(SHARES.grpc), random(0)));
  await run("HTTP/2", fuzzHttp2(server.clientUrl, caseCount(SHARES.http2), random(1)));
  await run("JSON", fuzzJson(server.clientUrl, caseCount(SHARES.json), random(2)));
  await run("peer port", fuzzPeer(server.peerUrl, identity, caseCount(SHARES.peer), random(3)));
  verdicts.check(server.isRunning && server.pid === pid, `after ${String(sent)} cases the same process is running`);
  if (!server.isRunning) throw new Error(`the member exited with ${String(server.exit)}:\n${server.lastLog()}`);
  const [after, memoryAfter] = [await member.state(), processMemory(pid).rss];
  verdicts.check(after === before, "data, revision, HashKV, leases, members, alarms, users and roles are unchanged");
  if (after !== before) console.log(`before: ${before}\nafter: ${after}`);
  verdicts.check(
    memoryAfter - memoryBefore < MAX_MEMORY_GROWTH_BYTES,
    `memory: ${mebibytes(memoryBefore)} before, ${mebibytes(memoryAfter)} after`,
  );
  await member.put("after", "all");
  verdicts.check((await member.state()) !== before, "a put still works");
  member.close();
}

function random(kind: number): Random {
  return seededRandom(seed * 4 + kind);
}

function caseCount(share: number): number {
  return Math.floor((cases * share) / 100);
}

async function prepareMember(member: GuardedMember): Promise<void> {
  await waitUntil("a first key is written", async () => {
    await member.put("first", "one");
    return true;
  });
  await member.prepare();
}
