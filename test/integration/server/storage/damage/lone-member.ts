import { execFile } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, renameSync, rmSync, statSync } from "node:fs";
import { join } from "node:path";
import { StateMachine } from "#/server/state/apply/state-machine.ts";
import type { Store, StoreOperation } from "#/server/storage/backend/store.ts";
import { must } from "#/server/lib/base/assert.ts";
import { dataFolder } from "#/server/member/data-dir/data-folder.ts";
import { MACHINE_OPTIONS } from "#/server/member/data-dir/stopped-member/entry-applier.ts";
import { loadStore } from "#/server/member/data-dir/store/load-store.ts";
import { pageKey, savedIndexHeaderRow } from "#/server/storage/backend/saved-index.ts";
import { newestStoreFolder } from "#/server/member/data-dir/store/store-folders.ts";
import { nodeDisk } from "#/server/storage/disk/node-disk.ts";
import { openDiskStore } from "#/server/storage/store/open-store.ts";
import { IndexPageWriter } from "#/server/state/mvcc/index-page.ts";
import { repositoryRoot } from "#/tools/repository-root.ts";
import { Cluster, type ClusterMember } from "#/test/support/members/cluster.ts";
import { serverBinary } from "#/test/support/members/server-binary.ts";
import { filesEndingWith } from "#/test/support/storage/damaged-files.ts";
import { DIRECTORY_PREFIX, VALUE_FILES_PREFIX } from "#/server/storage/backend/buckets.ts";
import { forEachRow } from "#/server/storage/backend/read-ahead.ts";
import { openLeveldownStore } from "#/server/storage/leveldb/leveldown-store.ts";
import { toOlderFormat } from "#/test/support/storage/older-format.ts";

/** The flag that keeps a member's writes out of its store, so that only the WAL has them after a kill. */
export const NO_FLUSH = "--backend-batch-interval=1h";

export interface RestoreResult {
  readonly isRestored: boolean;
  readonly dropped: readonly string[];
  readonly stderr: string;
}

/** The only member of a cluster. It runs the built programs, which start several times as fast as the sources. */
export class LoneMember {
  readonly cluster: Cluster;
  readonly server: ClusterMember;

  private constructor(cluster: Cluster) {
    this.cluster = cluster;
    this.server = cluster.member(0);
  }

  static async create(...flags: readonly string[]): Promise<LoneMember> {
    const timing = ["--heartbeat-interval=20", "--election-timeout=100"];
    return new LoneMember(
      await Cluster.create({ binary: serverBinary("kvorum"), size: 1, flags: [...timing, ...flags] }),
    );
  }

  async start(...flags: readonly string[]): Promise<this> {
    this.server.start(...flags);
    await this.server.ready();
    return this;
  }

  async put(values: Readonly<Record<string, string>>): Promise<void> {
    for (const [key, value] of Object.entries(values))
      await this.call("kv/put", { key: base64(key), value: base64(value) });
  }

  /** Calls the JSON gateway. Unlike a gRPC channel, it has no backoff after a restart. */
  async call<T>(path: string, request: object): Promise<T> {
    const response = await fetch(`${this.server.clientUrl}/v3/${path}`, {
      method: "POST",
      headers: { Connection: "close" },
      body: JSON.stringify(request),
    });
    if (!response.ok) throw new Error(await response.text());
    return (await response.json()) as T;
  }

  async readAll(): Promise<Record<string, string>> {
    const range = { key: base64("\0"), range_end: base64("\0") };
    const { kvs = [] } = await this.call<{ kvs?: { key: string; value: string }[] }>("kv/range", range);
    return Object.fromEntries(kvs.map(({ key, value }) => [atob(key), atob(value)]));
  }

  /** Starts the member again if LevelDB has aborted the process, because only the next start names the damage. */
  async restartIfAborted(): Promise<void> {
    if (!this.server.isRunning && !this.server.lastLog(1).startsWith("{")) await this.start().catch(() => undefined);
  }

  /** The error with which the last process exited. */
  get error(): string {
    return (JSON.parse(this.server.lastLog(1)) as { readonly error: string }).error;
  }

  /** Runs `etcdutl snapshot restore` on the data directory. If that succeeds, the result replaces the directory. */
  async restore(...flags: readonly string[]): Promise<RestoreResult> {
    const { name, peerUrl, dataDir, folder } = this.server;
    const target = join(folder, "restored");
    const identity = [
      `--name=${name}`,
      `--initial-cluster=${name}=${peerUrl}`,
      `--initial-advertise-peer-urls=${peerUrl}`,
    ];
    const args = ["snapshot", "restore", dataDir, `--data-dir=${target}`, ...identity, ...flags];
    const before = flags.includes("--salvage") && !this.server.isRunning ? fingerprint(dataDir) : undefined;
    const result = await new Promise<RestoreResult>((resolve) => {
      execFile(join(repositoryRoot, "dist/bin/etcdutl"), args, { maxBuffer: 1 << 28 }, (error, stdout, stderr) =>
        resolve({ isRestored: !error, dropped: stdout.split("\n").filter(Boolean), stderr }),
      );
    });
    if (before !== undefined && fingerprint(dataDir) !== before) throw new Error("the salvage has changed its source");
    if (result.isRestored !== existsSync(target)) throw new Error(`the restore has left files: ${result.stderr}`);
    if (!result.isRestored) return result;
    rmSync(dataDir, { recursive: true });
    renameSync(target, dataDir);
    return result;
  }

  /** Leaves the stopped member with a WAL that does not begin with the first write, as on any busy member. */
  async forgetWal(...flags: readonly string[]): Promise<void> {
    const { isRestored, stderr } = await this.restore(...flags);
    if (!isRestored) throw new Error(stderr);
    await this.#writeTable();
  }

  /** Turns the stopped member's directory into one of format 1, whose rows hold every record and have no checksums. */
  async toFirstFormat(): Promise<void> {
    const path = await toOlderFormat(nodeDisk, dataFolder(this.server.dataDir, undefined), 1);
    const [from, to] = [await openDiskStore(path), await openLeveldownStore(`${path}.rows`)];
    const operations: StoreOperation[] = [];
    await forEachRow(from, { from: Uint8Array.of(0), to: undefined }, ([key, value]) => {
      if (key[0] !== VALUE_FILES_PREFIX && key[0] !== DIRECTORY_PREFIX) operations.push({ key, value });
    });
    await to.write(operations, { sync: true });
    await Promise.all([from.close(), to.close()]);
    renameSync(join(path, "kvorum.json"), `${path}.rows/kvorum.json`);
    rmSync(path, { recursive: true });
    renameSync(`${path}.rows`, path);
    await this.#writeTable();
  }

  /** Saves the stopped member's key index in a table of its own, which the member itself does only for large stores. */
  async saveIndex(): Promise<void> {
    const store = await this.#openStore();
    const machine = new StateMachine(MACHINE_OPTIONS);
    await loadStore(store, machine);
    const { index, currentRevision: revision, cleanedRevision: compactRevision, records } = machine.mvcc;
    const page = new IndexPageWriter();
    index.scan({ from: "", to: undefined, isSingle: false }, Infinity, (history) => {
      const versions = [];
      for (let version = history.at(revision); version; version = history.at(version.main - 1))
        versions.unshift(version);
      page.add({ key: history.key, lease: machine.lessor.leaseOf(history.key), versions });
    });
    const header = savedIndexHeaderRow({ place: 0, pages: 1, otherPages: 0, records, revision, compactRevision });
    await store.write([{ key: pageKey(0, 0), value: page.take() }, header], { sync: true });
    await store.close();
    await this.#writeTable();
  }

  /** LevelDB moves the rows in its log to a table when it opens a store. */
  async #writeTable(): Promise<void> {
    await (await this.#openStore()).close();
  }

  async #openStore(): Promise<Store> {
    return openDiskStore(must(await newestStoreFolder(nodeDisk, dataFolder(this.server.dataDir, undefined))));
  }
}

export function base64(text: string): string {
  return Buffer.from(text, "latin1").toString("base64");
}

function fingerprint(folder: string): string {
  const hash = createHash("sha1");
  for (const file of filesEndingWith(folder, "")) {
    const { size, mtimeMs } = statSync(file);
    hash.update(`${file} ${String(size)} ${String(mtimeMs)}\n`);
  }
  return hash.digest("hex");
}
