import { fork, spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdirSync, mkdtempDisposableSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { generateIdentity } from "age-encryption";
import { Option } from "commander";
import { readCatalogs } from "#/operator/backup/archive/catalog.ts";
import { VolumeStore } from "#/operator/backup/store/volume-store.ts";
import { hexId } from "#/operator/types/hex-id.ts";
import { Client } from "#/server/client/client.ts";
import { nodeDisk } from "#/server/storage/disk/node-disk.ts";
import { OPERATOR_NODE_FLAGS } from "#/tools/build/launcher.ts";
import { etcdBinaries } from "#/tools/programs/etcd-binaries.ts";
import { suiteCommand } from "../support/harness/suite-command.ts";
import { Verdicts } from "../support/harness/verdicts.ts";
import { Cluster } from "../support/members/cluster.ts";
import { freePorts } from "../support/network/free-ports.ts";
import { processCpuSeconds, processMemory } from "../support/processes/process-stats.ts";
import { serverBinary } from "../support/members/server-binary.ts";
import { waitUntil } from "../support/time/wait-until.ts";
import { parseContender, KVORUM } from "./shared/contender.ts";
import { countOption } from "./shared/numbers.ts";
import { OUT, roundsOption } from "./shared/options.ts";
import { writeResults } from "./shared/result-files.ts";
import { describeSetup } from "./shared/setup.ts";
import { median } from "./shared/summary.ts";
import { formatNumber, markdownTable } from "./shared/table.ts";

const DESCRIPTION = `Measures the archiver and a rebuild, with values of 1 KiB and an encrypted store in a folder:
  load       the members' CPU time under a fixed rate of puts, without and with the archiver, the archiver's memory,
             and the writes that are lost when the members and the archiver are killed
  rebuild    the time and memory of a rebuild from a backup of --keys keys and --events later puts
  inventory  the memory of the archiver's list of segments, with a segment for every ten seconds`;

const PARTS = {
  load: (round) => withCluster(`load-${round}`, size, measureUnderLoad),
  rebuild: (round) => withCluster(`rebuild-${round}`, 1, measureRebuild),
  inventory: measureInventory,
};

const {
  keys,
  events,
  rate,
  seconds,
  members: size,
  only,
  rounds,
  out,
} = suiteCommand("archive", DESCRIPTION)
  .addOption(countOption("--keys <n>", "keys in the backup", 1_000_000))
  .addOption(countOption("--events <n>", "puts after the backup", 1_000_000))
  .addOption(countOption("--rate <n>", "puts per second of the load", 5000))
  .addOption(countOption("--seconds <n>", "length of each timed load", 20))
  .addOption(countOption("--members <n>", "members under the load", 1))
  .addOption(new Option("--only <part>", "only this part").choices(Object.keys(PARTS)))
  .addOption(roundsOption(3))
  .addOption(OUT)
  .parse()
  .opts();
const LONG_TIMEOUT = { timeoutMs: 300_000 };
const OPERATOR = "dist/bin/kvorum-operator";

const folder = mkdtempDisposableSync(join(tmpdir(), "kvorum-archive-"));
const [root, keyFile] = [join(folder.path, "store"), join(folder.path, "key.txt")];
mkdirSync(root);
writeFileSync(keyFile, await generateIdentity());
const STORE_FLAGS = [`--store=file://${root}`, `--encryption-key-file=${keyFile}`];

/** The values of all rounds, by the figure's label. */
const figures = new Map();

const verdicts = new Verdicts();
await verdicts.conclude(async () => {
  using _ = folder;
  const workload = [
    ["Load", `${rate} puts per second on a cluster of ${size}, for ${seconds} s`],
    ["Rebuild", `A backup of ${keys} keys, and ${events} events on ${keys / 10} of them`],
    ["Rounds", String(rounds)],
  ];
  const command = "npm run verify -- archive";
  const setup = describeSetup([parseContender(KVORUM, "kvorum")], workload, "etcd's `benchmark`", command);
  for (let round = 1; round <= rounds; round++)
    for (const part of only ? [only] : Object.keys(PARTS)) await PARTS[part](round);
  const rows = Array.from(figures, ([label, values]) =>
    [label].concat([median(values), Math.min(...values), Math.max(...values)].map(formatNumber)),
  );
  const tables = [markdownTable(["", ""], setup), markdownTable(["Measurement", "Median", "Lowest", "Highest"], rows)];
  const text = `${["# The archiver", ...tables].join("\n\n")}\n`;
  const json = { setup: Object.fromEntries(setup), figures: Object.fromEntries(figures) };
  console.log(`\n${text}\n${writeResults(out, only ? `archive-${only}` : "archive", text, json)}`);
});

function record(label, value) {
  figures.set(label, [...(figures.get(label) ?? []), value]);
  verdicts.report(`${label}: ${formatNumber(value)}`);
}

async function withCluster(name, members, use) {
  const cluster = await Cluster.create({
    binary: serverBinary("kvorum"),
    size: members,
    flags: ["--quota-backend-bytes=17179869184"],
  });
  const client = new Client({ endpoints: cluster.endpoints });
  try {
    await cluster.start();
    const clusterId = hexId((await client.maintenance.status({})).header.clusterId);
    await use({ name, cluster, client, clusterId });
  } finally {
    client.close();
    await cluster.destroy();
  }
}

/** Starts the operator's program, and samples its resident memory. */
function startOperatorCommand(...args) {
  const child = spawn(OPERATOR, args, { stdio: ["ignore", "inherit", "inherit"] });
  const program = { child, peakMib: 0, exit: once(child, "exit") };
  const timer = setInterval(
    () =>
      child.exitCode ??
      child.signalCode ??
      (program.peakMib = Math.max(program.peakMib, processMemory(child.pid).rss / 2 ** 20)),
    50,
  );
  child.once("exit", () => clearInterval(timer));
  process.once("exit", () => child.kill("SIGKILL"));
  return program;
}

async function startArchiver({ name, cluster, clusterId }, uid) {
  const [port] = await freePorts(1);
  const identityFlags = ["--namespace=ns", `--cluster=${name}`, `--cluster-uid=${uid}`, `--cluster-id=${clusterId}`];
  const archiver = startOperatorCommand(
    "archive",
    ...STORE_FLAGS,
    ...identityFlags,
    `--endpoint=${cluster.endpoints.at(-1)}`,
    "--period=10s",
    "--keep=1h",
    `--port=${port}`,
  );
  await waitUntil("the archive has its first segment", async () => (await lastSegment(name, uid)) && true);
  return archiver;
}

async function lastSegment(cluster, clusterUid) {
  return (
    await readCatalogs(new VolumeStore(nodeDisk, root), { namespace: "ns", cluster, clusterUid })
  )[0]?.segments.at(-1);
}

async function currentRevision(client) {
  return Number((await client.kv.range({ key: Buffer.from("?") })).header.revision);
}

function startLoad({ cluster }, total) {
  const flags = ["--key-size=16", "--val-size=1024", "--key-space-size=100000", `--rate=${rate}`, `--total=${total}`];
  const args = [`--endpoints=${cluster.endpoints[0]}`, "--conns=10", "--clients=100", "put", ...flags];
  return spawn(join(etcdBinaries(), "benchmark"), args, { stdio: "ignore" });
}

/** Runs the load, and returns the members' CPU time per put and the achieved rate. */
async function timedLoad(bench, durationSeconds = seconds) {
  const totalCpuSeconds = () => bench.cluster.members.reduce((sum, { pid }) => sum + processCpuSeconds(pid), 0);
  const revisionBefore = await currentRevision(bench.client);
  const [cpuSecondsBefore, startMs] = [totalCpuSeconds(), performance.now()];
  const total = rate * durationSeconds;
  await once(startLoad(bench, total), "exit");
  const perSecond = (total * 1000) / (performance.now() - startMs);
  const cpuMicros = (1e6 * (totalCpuSeconds() - cpuSecondsBefore)) / total;
  const applied = (await currentRevision(bench.client)) - revisionBefore;
  verdicts.check(applied === total, `the cluster applied ${applied} of the load's ${total} puts`);
  return { cpuMicros, perSecond };
}

function recordLoad(condition, { cpuMicros, perSecond }) {
  record(`members' CPU time per put ${condition}, µs`, cpuMicros);
  record(`puts per second ${condition}`, perSecond);
}

async function measureUnderLoad(bench) {
  await timedLoad(bench, 10);
  recordLoad("without the archiver", await timedLoad(bench));
  const archiver = await startArchiver(bench, "load");
  recordLoad("with the archiver", await timedLoad(bench));
  record("archiver's peak RSS under the load, MiB", archiver.peakMib);
  const lagRevisions = (await currentRevision(bench.client)) - (await lastSegment(bench.name, "load")).last;
  record("writes that the archive lacks at the load's end", lagRevisions);
  archiver.child.kill("SIGTERM");
  await archiver.exit;
  await measureLoss(bench);
}

async function measureLoss(bench) {
  const archiver = await startArchiver(bench, "loss");
  const writes = [];
  // Write slowly, so that each archive segment is uploaded when its period ends and not because it is full. The
  // processes are killed just before an upload.
  for (const endMs = Date.now() + 19_500; Date.now() < endMs; await sleep(20))
    writes.push([Date.now(), Number((await bench.client.kv.put({ key: Buffer.from("k") })).header.revision)]);
  archiver.child.kill("SIGKILL");
  await Promise.all(bench.cluster.members.map((member) => member.kill()));
  const { last } = await lastSegment(bench.name, "loss");
  const lost = writes.filter(([, revision]) => revision > last);
  verdicts.check(lost.length < writes.length, "the archive has writes of the period before the kill");
  record("writes lost with the members and the archiver, s", (lost.at(-1)?.[0] - lost[0]?.[0]) / 1000 || 0);
}

/** Writes `count` values of 1 KiB. Half of each value is random. */
async function write({ client }, count, keyForIndex) {
  let next = 0;
  const writer = async () => {
    while (next < count) {
      const [from, randomData] = [(next += 100) - 100, randomBytes(512 * 100)];
      const success = Array.from({ length: 100 }, (_, index) => {
        const value = Buffer.alloc(1024, "text");
        randomData.copy(value, 0, index * 512, (index + 1) * 512);
        return {
          request: { case: "requestPut", value: { key: Buffer.from(`/key/${keyForIndex(from + index)}`), value } },
        };
      });
      await client.kv.txn({ success }, LONG_TIMEOUT);
      if (from % 200_000 === 0) console.log(`  wrote ${from} of ${count}`);
    }
  };
  await Promise.all([writer(), writer(), writer(), writer()]);
}

async function backUp({ name }, label, backup, uid, source) {
  const startMs = performance.now();
  const identityFlags = [`--key=ns/${name}/${uid}/${backup}/snapshot.db`, `--backup=${backup}`, `--cluster-uid=${uid}`];
  const job = startOperatorCommand(
    "backup-upload",
    ...STORE_FLAGS,
    ...identityFlags,
    source,
    `--work-folder=${folder.path}`,
  );
  const [status] = await job.exit;
  if (!verdicts.check(status === 0, `the backup "${backup}" was stored and read back`))
    throw new Error("a backup failed");
  record(`${label}, s`, (performance.now() - startMs) / 1000);
  record(`${label}, peak RSS MiB`, job.peakMib);
}

async function measureRebuild(bench) {
  await write(bench, keys, (n) => n);
  await bench.client.kv.compact(
    { revision: BigInt(await currentRevision(bench.client)), physical: true },
    LONG_TIMEOUT,
  );
  const archiver = await startArchiver(bench, "uid");
  await backUp(bench, "ordinary backup", "base", "uid", `--endpoint=${bench.cluster.endpoints[0]}`);
  await write(bench, events, (n) => (n * 7919) % (keys / 10));
  const revision = await currentRevision(bench.client);
  await waitUntil(
    "all writes are archived",
    async () => (await lastSegment(bench.name, "uid")).last === revision || undefined,
    { timeoutMs: 600_000, everyMs: 1000 },
  );
  archiver.child.kill("SIGTERM");
  await Promise.all([archiver.exit, bench.cluster.member(0).kill()]);
  record("archiver's peak RSS under transactions of 100 puts, MiB", archiver.peakMib);
  await backUp(bench, "rebuild", "all", "from-archive", "--from-archive={}");
  rmSync(join(root, "ns", bench.name), { recursive: true });
}

async function measureInventory() {
  for (const days of [7, 30]) {
    const options = { execArgv: OPERATOR_NODE_FLAGS, stdio: ["ignore", "ignore", "inherit", "ipc"] };
    const child = fork(join(import.meta.dirname, "archive-inventory.ts"), [String(days)], options);
    child.on("message", (addedMib) => record(`list of ${days} days, MiB`, addedMib));
    const [status] = await once(child, "close");
    verdicts.check(status === 0, `the list of ${days} days has every segment once`);
  }
}
