import { setMaxListeners } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { Option } from "commander";
import { POLL_MS, STALL_POLLS } from "#/server/lib/memory/client-limits.ts";
import { KV, Lease, Maintenance } from "#/server/lib/proto/gen/rpc_pb.js";
import {
  keepOption,
  parseNumber,
  seedOption,
  serverOption,
  suiteCommand,
} from "#/test/support/harness/suite-command.ts";
import { Verdicts } from "#/test/support/harness/verdicts.ts";
import { Cluster } from "#/test/support/members/cluster.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { MemoryCgroup } from "#/test/support/processes/memory-cgroup.ts";
import { processMemory } from "#/test/support/processes/process-stats.ts";
import { Connection } from "#/test/support/clients/raw-connection.ts";
import { Data, keyOf, LOADS } from "./loads.ts";
import { describeMix, drawMix, KNOWN_MIXES } from "./mixes.ts";

const values = suiteCommand(
  "memory-mixes",
  `Runs three or four loads at a time against members under a real memory limit. No member may be killed or lose its
leadership, no client that reads may be closed or fail, and a bystander must keep its lease. After each mix, the members are killed,
and must start again with the same limit and the same data. It runs the mixes that once failed,
and then seeded ones. An election or a timeout during which the disk has stalled is reported, but does not count. Neither does a write's
timeout if the members have stored data at half of their rate without a load. Needs root and cgroup v1.`,
)
  .option("--mixes <n>", "the number of seeded mixes", parseNumber, 6)
  .addOption(new Option("--known <name...>", "the known mixes to run").choices([...Object.keys(KNOWN_MIXES), "none"]))
  .option("--only <load...>", "leave out the other loads of each mix, to find the cause of a failure")
  .option("--seconds <n>", "the duration of each mix", parseNumber, 10)
  .addOption(seedOption("the seed of the first mix"))
  .addOption(serverOption())
  .addOption(keepOption())
  .parse()
  .opts();

/** The time in which the calls that are running at the end of a mix must finish. */
const DRAIN_MS = 90_000;
/** How long a write waits for its entry. Those of a mix's end take this much longer than the mix. */
const WRITE_TIMEOUT_SECONDS = 7;
const LEASE_SECONDS = 5n;
const verdicts = new Verdicts();

await verdicts.conclude(async () => {
  const known = Object.entries(KNOWN_MIXES).filter(([name]) => values.known?.includes(name) ?? true);
  const seeds = Array.from({ length: values.mixes }, (_, index) => values.seed + index);
  for (const [name, mix] of [...known, ...seeds.map((seed) => [`seed ${seed}`, drawMix(seed)] as const)]) {
    mix.loads = mix.loads.filter(({ kind }) => values.only?.includes(kind) ?? true);
    const { faults, figures } = await runMix(mix).catch((error) => ({ faults: [String(error)], figures: "" }));
    verdicts.check(faults.length === 0, [`${name}: ${describeMix(mix)}`, figures, ...faults].join("\n       "));
  }
});

async function runMix(mix) {
  await using stack = new AsyncDisposableStack();
  const cluster = await startMembers(stack, mix);
  const connect = (member, host) =>
    stack.adopt(new Connection(member.clientUrl, `127.0.0.${host}`), (it) => it.close());
  const leader = await cluster.leader();
  const data = new Data(mix);
  const bystander = connect(leader, 2);
  const fillStartMs = performance.now();
  await fill(bystander, data);
  const fillSeconds = (performance.now() - fillStartMs) / 1000;
  const { raftTerm, dbSize } = await leader.client.status();

  let peakBytes = 0;
  const sample = () => {
    for (const member of cluster.members)
      if (member.isRunning) peakBytes = Math.max(peakBytes, processMemory(member.pid).anonymous);
  };
  stack.adopt(setInterval(sample, 50), clearInterval);
  const faults = new Map<string, number>();
  const onFault = (name) => (error) =>
    void faults.set(`${name}: ${error.message}`, (faults.get(`${name}: ${error.message}`) ?? 0) + 1);
  const [loading, watching] = [new AbortController(), new AbortController()];
  setMaxListeners(0, loading.signal);
  const standingBy = standBy(bystander, data, watching.signal).catch(onFault("the bystander"));
  const runs = mix.loads.map((load, index) => {
    const connections = Array.from({ length: load.connections }, (_, nth) =>
      connect(cluster.member((index + nth) % mix.size), load.host),
    );
    return startLoad(
      load,
      connections,
      { data, signal: loading.signal, memoryBytes: mix.mebibytes * 2 ** 20 },
      onFault(load.kind),
    );
  });
  await sleep(values.seconds * 1000);
  loading.abort();
  const readers = runs.filter(({ isStalled }) => !isStalled);
  // A member can tell a stalled client only by trying it, and may have the memory for one at a time.
  const stalledConnections = mix.loads.reduce(
    (sum, load, index) => sum + (runs[index].isStalled ? load.connections : 0),
    0,
  );
  const drainMs = DRAIN_MS + (stalledConnections / mix.size) * STALL_POLLS * POLL_MS;
  const deadline = sleep(drainMs, new Error("its calls did not finish"), { ref: false });
  for (const { kind, done, progress } of readers) {
    const error = await Promise.race([done, deadline]);
    if (error instanceof Error) onFault(kind)(error);
    else if (progress() === 0) onFault(kind)(new Error("it made no progress"));
  }
  watching.abort();
  await Promise.race([standingBy, deadline]);

  const figures = `peak ${Math.round(peakBytes / 2 ** 20)} MiB; ${readers.map(({ kind, progress }) => `${progress()} ${kind}`).join(", ")}`;
  // A process's connections close before its exit is reported.
  await Promise.all(cluster.members.map(({ client }) => client.status().catch(() => sleep(1000))));
  const killed = cluster.members.filter(({ isRunning }) => !isRunning);
  if (killed.length > 0) {
    const exits = killed.map(({ name, exit }) => `${name} ended with ${exit}`);
    return { figures, faults: [...exits, ...(await restartFaults(cluster))] };
  }
  const after = await leader.client.status();
  if (after.raftTerm !== raftTerm) onFault("the leader")(new Error("there was an election"));
  const texts = [...faults].map(([text, count]) => `${count} × ${text}`);
  const storedPerSecond = (Number(after.dbSize) - Number(dbSize)) / (values.seconds + WRITE_TIMEOUT_SECONDS);
  const { cause, explains } = overload(cluster, storedPerSecond / (Number(dbSize) / fillSeconds)) ?? {};
  const explained = texts.filter((text) => explains?.test(text));
  return {
    figures: explained.length > 0 ? `${figures}; ${cause}, which explains ${explained.join(", ")}` : figures,
    faults: [
      ...texts.filter((text) => !explained.includes(text)).slice(0, 8),
      ...(await restartFaults(cluster, await hashOf(leader))),
    ],
  };
}

/**
 * Finds evidence that the loads wrote more than the machine takes, whatever the memory. The members share its disk and its
 * cores. A response that has timed out while it waited for memory says that its write was applied, and still counts.
 */
function overload(cluster, shareOfFillRate: number) {
  if (cluster.members.some((member) => member.lineWith(`"cause":"wal-stalled"`) !== undefined))
    return { cause: "the disk stalled", explains: /there was an election|request timed out/ };
  const cause = `the members stored ${Math.round(100 * shareOfFillRate)}% of their rate without a load`;
  return shareOfFillRate >= 0.5 ? { cause, explains: /request timed out$/ } : undefined;
}

/** Kills and starts the members. Each must serve again, and have the data that `expected` describes. */
async function restartFaults(cluster, expected?) {
  await Promise.all(cluster.members.map((member) => member.kill()));
  try {
    await cluster.start();
    await cluster.leader();
    const faults = [];
    for (const member of cluster.members) {
      await member.client.range({ key: keyOf(0), countOnly: true }, DRAIN_MS);
      const { hash } = await hashOf(member, expected?.revision);
      if (expected && hash !== expected.hash) faults.push(`${member.name} has other data after its restart`);
    }
    return faults;
  } catch (error) {
    return [`after a restart: ${error.message.split("\n")[0]}`];
  }
}

/** Returns the hash of the history up to a revision, or up to a new one, which no compaction has cached. */
async function hashOf({ client }, at?: bigint) {
  const revision = at ?? (await client.call(KV.method.put, { key: Buffer.from("other") }, DRAIN_MS)).header.revision;
  return { revision, hash: (await client.call(Maintenance.method.hashKV, { revision }, DRAIN_MS)).hash };
}

async function startMembers(stack, { mebibytes, size, isTls, threads }) {
  const binary = serverBinary(values.server);
  const cgroups = Array.from({ length: size }, () => stack.use(new MemoryCgroup(mebibytes)));
  const flags = ["--quota-backend-bytes=-1", ...(binary.isKvorum ? [`--io-threads=${threads}`] : [])];
  const wrapper = ({ name }) => cgroups[Number(name.slice(1))].wrapper;
  const cluster = stack.adopt(await Cluster.create({ binary, size, isTls, flags, wrapper }), (it) =>
    it.destroy(values.keep),
  );
  await cluster.start();
  return cluster;
}

async function fill(connection, data) {
  const perRequest = Math.min(100, Math.ceil(500_000 / data.value.length));
  for (let first = 0; first < data.keys; first += perRequest) {
    const keys = Array.from({ length: Math.min(perRequest, data.keys - first) }, (_, index) => keyOf(first + index));
    const success = keys.map((key) => ({ request: { case: "requestPut", value: { key, value: data.value } } }));
    await connection.call(KV.method.txn, { success });
  }
}

/** Renews a short lease, and writes a key on it. The watchers see that key, so they always have something to read. */
async function standBy(connection, data, signal) {
  const { ID } = await connection.call(Lease.method.leaseGrant, { TTL: LEASE_SECONDS });
  const renew = async () => {
    for (; !signal.aborted; await sleep(1000))
      if ((await connection.call(Lease.method.leaseKeepAlive, { ID })).TTL === 0n) throw new Error("its lease expired");
  };
  const write = async () => {
    for (const key = Buffer.from("key/bystander"); !signal.aborted; await sleep(200))
      data.revision = (await connection.call(KV.method.put, { key, lease: ID })).header.revision;
  };
  await Promise.all([renew(), write()]);
}

function startLoad({ kind, workers }, connections, shared, onFault) {
  const { run, isStalled = false } = LOADS[kind];
  let [turns, progress] = [0, 0];
  const onProgress = () => progress++;
  const work = async (connection) => {
    while (!shared.signal.aborted && !connection.isClosed) {
      try {
        await run({ ...shared, connection, turn: turns++, onProgress });
        if (!kind.includes("watchers")) onProgress();
      } catch (error) {
        if (!isStalled) onFault(error);
        await sleep(100);
      }
    }
    if (connection.isClosed && !isStalled) onFault(new Error("the member closed its connection"));
  };
  const done = Promise.all(
    Array.from({ length: workers }, (_, index) => work(connections[index % connections.length])),
  );
  return { kind, isStalled, done, progress: () => progress };
}
