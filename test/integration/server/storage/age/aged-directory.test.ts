import { execFile, execFileSync } from "node:child_process";
import { existsSync, readdirSync, rmSync, statSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, expect, test } from "vitest";
import { must } from "#/server/lib/base/assert.ts";
import { dataFolder } from "#/server/member/data-dir/data-folder.ts";
import { newestStoreFolder } from "#/server/member/data-dir/store/store-folders.ts";
import { nodeDisk } from "#/server/storage/disk/node-disk.ts";
import { repositoryRoot } from "#/tools/repository-root.ts";
import { fillKeys } from "#/test/support/clients/fill-keys.ts";
import { storedState, type StoredState } from "#/test/support/clients/stored-state.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { Cluster, type ClusterMember } from "#/test/support/members/cluster.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { mebibytes, processCpuSeconds, processMemory } from "#/test/support/processes/process-stats.ts";
import { reportedMemoryLimit } from "#/test/support/processes/reported-memory-limit.ts";
import { ageStore } from "#/test/support/storage/aged-store.ts";

const MIB = 1024 * 1024;
const MANIFEST_BYTES = 300 * MIB;
/** The sizing page's first row is 100,000 keys of 1 KiB with this limit. */
const MEMORY_LIMIT_BYTES = 256 * MIB;
/** A program that knows no limit collects its garbage late, and its peak then depends on the machine's load. */
const LIMITED = reportedMemoryLimit(MEMORY_LIMIT_BYTES / MIB);
const SAMPLE_MS = 10;

let cluster: Cluster;
let member: ClusterMember;
let state: StoredState;
let [agedDir, storeFolder] = ["", ""];

beforeAll(async () => {
  cluster = await Cluster.create({ binary: serverBinary("kvorum"), size: 1, wrapper: () => LIMITED });
  member = cluster.member(0);
  await cluster.start();
  await fillKeys(member.client, 100_000);
  state = await storedState(member.client);
  await member.stop();
  await measureStart("a start before the aging");
  storeFolder = must(await newestStoreFolder(nodeDisk, dataFolder(member.dataDir, undefined)));
  await ageStore(storeFolder, MANIFEST_BYTES);
  agedDir = join(cluster.folder, "aged");
  execFileSync("cp", ["-a", member.dataDir, agedDir]);
});

afterAll(() => cluster.destroy());

function restoreAgedDirectory(): void {
  rmSync(member.dataDir, { recursive: true });
  execFileSync("cp", ["-a", agedDir, member.dataDir]);
  expect(historyBytes()).toBeGreaterThan(MANIFEST_BYTES);
}

function historyBytes(): number {
  const names = readdirSync(storeFolder).filter((name) => /^(MANIFEST|LOG)/.test(name));
  return names.reduce((sum, name) => sum + statSync(join(storeFolder, name)).size, 0);
}

/** Returns a process's highest anonymous memory during some work. The kernel can reclaim the mapped pages of tables. */
async function peakMemory(pid: number, work: Promise<unknown>): Promise<number> {
  let peakBytes = 0;
  const sampling = setInterval(() => {
    if (existsSync(`/proc/${String(pid)}`)) peakBytes = Math.max(peakBytes, processMemory(pid).anonymous);
  }, SAMPLE_MS);
  await work.finally(() => clearInterval(sampling));
  expect(peakBytes).toBeGreaterThan(0);
  return peakBytes;
}

/** Starts the member, checks its data, and returns the peak memory of its start. */
async function measureStart(label: string): Promise<number> {
  member.start();
  const peakBytes = await peakMemory(member.pid, member.ready());
  console.log(`${label}: ${mebibytes(peakBytes)}, ${processCpuSeconds(member.pid).toFixed(1)} s of CPU time`);
  expect(await storedState(member.client)).toEqual(state);
  await member.stop();
  return peakBytes;
}

/** Runs a built program, and returns its peak memory. It rejects if the program fails. */
function measure(program: string, ...args: readonly string[]): Promise<number> {
  const [command, ...rest] = [...LIMITED, join(repositoryRoot, "dist/bin", program), ...args];
  const running = promisify(execFile)(command, rest);
  return peakMemory(must(running.child.pid), running);
}

test("a member with a MANIFEST of 300 MiB starts within the memory limit for its data", async () => {
  restoreAgedDirectory();
  expect(await measureStart("the first start")).toBeLessThan(MEMORY_LIMIT_BYTES);
  expect(historyBytes()).toBeLessThan(MIB);
  await measureStart("the next start");
});

test("a start that is killed while it reads that MANIFEST does no harm", async () => {
  restoreAgedDirectory();
  member.start();
  await member.logged("rewriting the store's large MANIFEST");
  await expect.poll(() => readdirSync(storeFolder)).toContain("rewrite-lock");
  await member.kill();
  expect(await measureStart("a start after a kill")).toBeLessThan(MEMORY_LIMIT_BYTES);
  expect(readdirSync(storeFolder)).not.toContain("rewrite-lock");
});

const job = (store: string): string[] => [
  `--store=file://${store}`,
  "--key=ns/x/uid/b/snapshot.db",
  `--result-file=${store}/result`,
];
const backUp = (store: string) =>
  measure(
    "kvorum-operator",
    "backup-upload",
    ...job(store),
    `--data-dir=${member.dataDir}`,
    "--backup=b",
    "--cluster-uid=uid",
    `--work-folder=${tempFolder()}`,
  );
const salvage = () =>
  measure("etcdutl", "snapshot", "restore", member.dataDir, "--salvage", `--data-dir=${join(tempFolder(), "new")}`);

test.each<[string, "rewrites" | "keeps", () => Promise<number>]>([
  ["etcdutl hashkv", "rewrites", () => measure("etcdutl", "hashkv", member.dataDir)],
  ["etcdutl defrag", "rewrites", () => measure("etcdutl", "defrag", `--data-dir=${member.dataDir}`)],
  ["a salvage", "keeps", salvage],
  ["the Job that backs up a volume", "keeps", () => backUp(tempFolder())],
  [
    "the Job of a restore in place",
    "rewrites",
    async () => {
      const store = tempFolder();
      await backUp(store);
      const pod = ["--pod=x-0", "--seed-pod=x-0", "--peer-host-suffix=localhost", "--cluster-uid=uid"];
      return measure(
        "kvorum-operator",
        "restore-fetch",
        ...job(store),
        ...pod,
        "--replace",
        `--data-dir=${member.dataDir}`,
      );
    },
  ],
])("%s %s that MANIFEST, within the same limit", async (name, effect, run) => {
  restoreAgedDirectory();
  const before = historyBytes();
  const agedBytes = await run();
  if (effect === "keeps") expect(historyBytes()).toBe(before);
  else expect(historyBytes()).toBeLessThan(MIB);
  console.log(`${name}: ${mebibytes(agedBytes)}`);
  expect(agedBytes).toBeLessThan(MEMORY_LIMIT_BYTES);
});
