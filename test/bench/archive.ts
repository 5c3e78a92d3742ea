import { spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdirSync, mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { generateIdentity } from "age-encryption";
import { Option } from "commander";
import { readCatalogs } from "../../operator/backup/archive/catalog.ts";
import { VolumeStore } from "../../operator/backup/store/volume-store.ts";
import { hexId } from "../../operator/types/hex-id.ts";
import { Client } from "../../server/client/client.ts";
import { nodeDisk } from "../../server/host/disk/node-disk.ts";
import { etcdBinaries } from "../../tools/programs/etcd-binaries.ts";
import { suiteCommand } from "../support/harness/suite-command.ts";
import { Verdicts } from "../support/harness/verdicts.ts";
import { Cluster } from "../support/members/cluster.ts";
import { freePorts } from "../support/network/free-ports.ts";
import { processCpuSeconds, processMemory } from "../support/processes/process-stats.ts";
import { serverBinary } from "../support/members/server-binary.ts";
import { waitUntil } from "../support/time/wait-until.ts";
import { countOption } from "./shared/numbers.ts";

const DESCRIPTION = `Measures the archiver and a rebuild, with values of 1 KiB and an encrypted store in a folder:
1. The members' CPU time under a fixed rate of puts, alternately without and with the archiver, and the archiver's memory.
2. The writes that are lost when the members and the archiver are killed under that load.
3. The time and memory of a rebuild from a backup of --keys keys and --events later puts.`;

const {
  keys,
  events,
  rate,
  seconds,
  members: size,
  only,
} = suiteCommand("archive", DESCRIPTION)
  .addOption(countOption("--keys <n>", "keys in the backup", 1_000_000))
  .addOption(countOption("--events <n>", "puts after the backup", 1_000_000))
  .addOption(countOption("--rate <n>", "puts per second of the load", 5000))
  .addOption(countOption("--seconds <n>", "length of each timed load", 20))
  .addOption(countOption("--members <n>", "members under the load", 1))
  .addOption(new Option("--only <part>", "only 1 and 2, or only 3").choices(["load", "rebuild"]))
  .parse()
  .opts();
const LONG_TIMEOUT = { timeoutMs: 300_000 };
const OPERATOR = "dist/bin/kvorum-operator";

const folder = mkdtempDisposableSync(join(tmpdir(), "kvorum-archive-"));
const [root, keyFile] = [join(folder.path, "store"), join(folder.path, "key.txt")];
mkdirSync(root);
writeFileSync(keyFile, await generateIdentity());
const STORE_FLAGS = [`--store=file://${root}`, `--encryption-key-file=${keyFile}`];

const verdicts = new Verdicts();
await verdicts.conclude(async () => {
  using _ = folder;
  if (only !== "rebuild") await withCluster("load", size, measureUnderLoad);
  if (only !== "load") await withCluster("rebuild", 1, measureRebuild);
});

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

/** Runs the load, and returns a text with the members' CPU time per put in microseconds and the achieved rate. */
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
  return `${cpuMicros.toFixed(0)} µs of the members' CPU for each put, at ${perSecond.toFixed(0)} a second`;
}

async function measureUnderLoad(bench) {
  await timedLoad(bench, 10);
  for (const round of [1, 2]) {
    verdicts.report(`without the archiver: ${await timedLoad(bench)}`);
    const archiver = await startArchiver(bench, `round-${round}`);
    const cost = await timedLoad(bench);
    const lagRevisions = (await currentRevision(bench.client)) - (await lastSegment(bench.name, `round-${round}`)).last;
    verdicts.report(
      `with the archiver: ${cost}; it peaked at ${archiver.peakMib.toFixed(0)} MiB, and ended ${lagRevisions} writes behind`,
    );
    archiver.child.kill("SIGTERM");
    await archiver.exit;
  }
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
  verdicts.report(
    `after the members and the archiver are killed, the archive lacks the last ${((lost.at(-1)?.[0] - lost[0]?.[0]) / 1000 || 0).toFixed(1)} s of writes`,
  );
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

async function backUp({ name }, backup, uid, source) {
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
  return `${((performance.now() - startMs) / 1000).toFixed(0)} s, peak ${job.peakMib.toFixed(0)} MiB`;
}

async function measureRebuild(bench) {
  await write(bench, keys, (n) => n);
  await bench.client.kv.compact(
    { revision: BigInt(await currentRevision(bench.client)), physical: true },
    LONG_TIMEOUT,
  );
  const archiver = await startArchiver(bench, "uid");
  verdicts.report(
    `an ordinary backup of ${keys} keys: ${await backUp(bench, "base", "uid", `--endpoint=${bench.cluster.endpoints[0]}`)}`,
  );
  await write(bench, events, (n) => (n * 7919) % (keys / 10));
  const revision = await currentRevision(bench.client);
  await waitUntil(
    "all writes are archived",
    async () => (await lastSegment(bench.name, "uid")).last === revision || undefined,
    { timeoutMs: 600_000, everyMs: 1000 },
  );
  archiver.child.kill("SIGTERM");
  await Promise.all([archiver.exit, bench.cluster.member(0).kill()]);
  verdicts.report(`the archiver peaked at ${archiver.peakMib.toFixed(0)} MiB during the bulk load`);
  verdicts.report(
    `a rebuild with ${events} events on ${keys / 10} keys: ${await backUp(bench, "all", "from-archive", "--from-archive={}")}`,
  );
}
