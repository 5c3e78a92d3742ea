import { parseArgs } from "node:util";
import { Cluster } from "../support/cluster.ts";
import { mebibytes, processMemory } from "../support/process-stats.ts";
import { SERVER_HELP, serverBinary } from "../support/server-binary.ts";
import { Verdicts } from "../support/verdicts.ts";
import { waitUntil } from "../support/wait-until.ts";
import { dearRequests, fill, KEYS, type DearRequest } from "./cost/dear-requests.ts";
import { floods } from "./cost/floods.ts";
import { Neighbour } from "./cost/neighbour.ts";

const HELP = `node test/integration/cost.ts [options]

Well-formed requests that are expensive: nested transactions of thousands of operations, ranges and deletions of all keys, compares of
every value; and small ones that come over many connections at once. They go to three members one after the other, while a
neighbour puts and gets a key of its own. The leader stays, and the neighbour's longest wait is at most that beside real etcd in
the same run, and 250 ms.

  --only TEXT     requests whose name has the text
  --server NAME   ${SERVER_HELP}
  --no-etcd       judge by a wait of 500 ms instead of etcd's
`;

const { values } = parseArgs({
  options: {
    only: { type: "string", default: "" },
    server: { type: "string", default: "kvorum" },
    "no-etcd": { type: "boolean", default: false },
    help: { type: "boolean", default: false },
  },
});
if (values.help) {
  console.log(HELP);
  process.exit(0);
}

/** What the neighbour may wait longer than beside etcd: another runtime's garbage, and a busy machine. */
const MORE_WAIT_MAX_MS = 250;
const WITHOUT_ETCD_MS = 250;
/** What a member may hold more a while after the last request than before the first. */
const MORE_MEMORY_MAX_BYTES = 300 * 1024 * 1024;

interface Measured {
  readonly waitMs: number;
  readonly tookMs: number;
  readonly answer: string;
  readonly hasLeaderStayed: boolean;
}

const requests = [...floods(), ...dearRequests()].filter(({ name }) => name.includes(values.only));
const verdicts = new Verdicts();

await verdicts.conclude(async () => {
  const beside = values["no-etcd"] ? undefined : await measureAll("etcd");
  const own = await measureAll(values.server);
  for (const [at, { name }] of requests.entries()) {
    const [ours, theirs] = [own[at], beside?.[at]];
    if (!ours) throw new Error(`"${name}" was not measured`);
    const limitMs = (theirs?.waitMs ?? WITHOUT_ETCD_MS) + MORE_WAIT_MAX_MS;
    const said = theirs ? `, ${shown(theirs)} beside etcd` : "";
    verdicts.check(ours.waitMs <= limitMs, `${name}: others wait for ${shown(ours)}${said}`);
    verdicts.check(ours.hasLeaderStayed, `${name}: the leader stays`);
    if (theirs) verdicts.check(ours.answer === theirs.answer, `${name}: the answer is etcd's (${ours.answer})`);
  }
});

function shown({ waitMs, tookMs }: Measured): string {
  return `${waitMs.toFixed(0)} ms at most (it took ${tookMs.toFixed(0)} ms)`;
}

async function measureAll(server: string): Promise<readonly Measured[]> {
  const binary = serverBinary(server);
  const cluster = await Cluster.create({
    binary,
    size: 3,
    flags: ["--log-level", "error", "--quota-backend-bytes", "8589934592"],
  });
  try {
    for (const member of cluster.members) member.start();
    await waitUntil("a key is written", () =>
      cluster
        .member(0)
        .client.put("ready", "1")
        .catch(() => undefined),
    );
    await fill(cluster);
    console.log(`${binary.name}: ${String(KEYS)} keys are there`);
    const before = memoryOf(cluster);
    const measured: Measured[] = [];
    for (const request of requests) measured.push(await measure(cluster, request));
    if (binary.isKvorum) await checkMemory(cluster, before);
    return measured;
  } finally {
    await cluster.destroy();
  }
}

async function measure(cluster: Cluster, request: DearRequest): Promise<Measured> {
  const leader = await cluster.leader();
  const { raftTerm } = (await leader.client.status()).header ?? {};
  const neighbour = new Neighbour(cluster.members.map(({ clientUrl }) => clientUrl));
  const startMs = performance.now();
  const answer = await request.send(leader.client, leader.clientUrl);
  const tookMs = performance.now() - startMs;
  const waitMs = await neighbour.stop();
  const after = await (await cluster.leader()).client.status();
  const hasLeaderStayed = after.header?.raftTerm === raftTerm;
  console.log(
    `  ${request.name}: ${answer} after ${tookMs.toFixed(0)} ms, others waited for ${waitMs.toFixed(0)} ms at most`,
  );
  return { waitMs, tookMs, answer, hasLeaderStayed };
}

function memoryOf(cluster: Cluster): number {
  return Math.max(...cluster.members.map(({ pid }) => processMemory(pid).rss));
}

async function checkMemory(cluster: Cluster, before: number): Promise<void> {
  let after = Infinity;
  await waitUntil(
    "memory comes back",
    () => {
      after = memoryOf(cluster);
      return after - before <= MORE_MEMORY_MAX_BYTES ? true : undefined;
    },
    { timeoutMs: 60_000, everyMs: 1000 },
  ).catch(() => undefined);
  const [then, now] = [mebibytes(before), mebibytes(after)];
  verdicts.check(after - before <= MORE_MEMORY_MAX_BYTES, `the largest member's memory comes back (${then}, ${now})`);
}
