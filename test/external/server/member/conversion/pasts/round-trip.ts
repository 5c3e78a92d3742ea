import assert from "node:assert/strict";
import { cpSync, readFileSync, rmSync, statSync } from "node:fs";
import { join } from "node:path";
import { decodeMeta } from "#/server/storage/snapshot/bbolt-format.ts";
import { Auth, Lease } from "#/server/lib/proto/gen/rpc_pb.js";
import { bboltBinary, releasedEtcdBinaries } from "#/tools/programs/etcd-binaries.ts";
import type { ClusterMember } from "#/test/support/members/cluster.ts";
import { QUOTA_BYTES, run } from "./past-cluster.ts";
import type { Past } from "./past.ts";

/** Takes a cluster with a past to Kvorum and back, and does whatever the messages advise. It throws at the first fault. */
export class RoundTrip {
  readonly #past: Past;
  readonly #kvorum: string;
  readonly #etcdutl: string;
  #flags: readonly string[] = [];

  /** `root` is a built source tree. */
  constructor(past: Past, root: string) {
    [this.#past, this.#kvorum, this.#etcdutl] = [past, join(root, "dist/bin/etcd"), join(root, "dist/bin/etcdutl")];
  }

  async run(): Promise<void> {
    const past = this.#past;
    const { cluster } = past;
    await this.#checkAll();
    if (past.random.below(2) === 0) await past.fill(0.85);
    if (past.random.below(5) === 0) await this.#startOnRestored();
    else await this.#keepingState(() => this.#swapEach());
    await this.#surviveLostMember();
    await past.pick([
      () => past.writeSome(),
      () => past.fill(0.67),
      () => this.#restoreWithKvorum(),
      () => (cluster.members.length > 1 ? this.#replaceMember() : past.writeSome()),
    ])();
    await this.#keepingState(async () => {
      for (const member of cluster.members) await this.#goBack(member);
    });
  }

  /** Runs the check until it accepts every member. Each remedy must end its own refusal. */
  async #checkAll(): Promise<void> {
    const seen = new Set<string>();
    for (const member of this.#past.cluster.members) {
      for (let refusal = await this.#check(member); refusal; refusal = await this.#check(member)) {
        assert(!seen.has(refusal), `the remedy has not helped: ${refusal}`);
        seen.add(refusal);
        await this.#followAdvice(refusal);
      }
    }
  }

  #check({ dataDir }: ClusterMember): Promise<string | undefined> {
    return run(this.#kvorum, ["--check-data-dir", `--data-dir=${dataDir}`, ...this.#flags]).then(
      () => undefined,
      ({ stderr }) => stderr.trim().split("\n").at(-1),
    );
  }

  async #followAdvice(refusal: string): Promise<void> {
    const past = this.#past;
    if (refusal.includes("first upgrade the cluster to etcd 3.5"))
      return past.upgrade(past.pick(["3.5.21", "3.5.21", "3.5"]));
    if (refusal.includes("start with --compatibility=3.6")) return void (this.#flags = ["--compatibility=3.6"]);
    assert(refusal.includes("that its log does not have"), `an unexpected refusal: ${refusal}`);
    past.events.push("REFUSED for stale members");
    if (past.release.minor === 5) return past.upgrade("3.5");
    await past.restoreAndStart(past.release);
  }

  async #swapEach(): Promise<void> {
    const { cluster, events } = this.#past;
    events.push("to Kvorum");
    for (const member of cluster.members) {
      await member[this.#past.pick(["stop", "kill"])]();
      await cluster.start([member], this.#kvorum, ...this.#flags);
    }
  }

  async #startOnRestored(): Promise<void> {
    const { cluster, events } = this.#past;
    const before = await this.#state(cluster.first);
    await this.#past.restore();
    events.push("Kvorum's first start");
    for (const member of cluster.members) assert.equal(await this.#check(member), undefined);
    await cluster.start(cluster.members, this.#kvorum, ...this.#flags);
    const after = await this.#state(cluster.first, before.revision);
    assert.equal(after.members.length, cluster.members.length);
    assert.deepEqual({ ...after, members: [] }, { ...before, members: [] });
  }

  /** Stale voters would cost the quorum only when a member is down. */
  async #surviveLostMember(): Promise<void> {
    const { cluster } = this.#past;
    await cluster.first.kill();
    for (const member of cluster.members.slice(1)) await cluster.write(member);
    await cluster.start([cluster.first], this.#kvorum);
    await cluster.waitForVersion(Math.max(6, this.#past.release.minor));
  }

  async #restoreWithKvorum(): Promise<void> {
    const { cluster, events, release } = this.#past;
    events.push("restore by Kvorum");
    await cluster.restore(this.#etcdutl, "kvorum");
    await cluster.start(cluster.members, this.#kvorum);
    await cluster.waitForVersion(Math.max(6, release.minor));
  }

  async #replaceMember(): Promise<void> {
    this.#past.events.push("a replaced member");
    const { cluster, release } = this.#past;
    await cluster.replaceLast(this.#kvorum);
    await cluster.waitForVersion(Math.max(6, release.minor));
  }

  async #goBack(member: ClusterMember, end = this.#past.pick(["stop", "kill"])): Promise<void> {
    const { cluster, events, release } = this.#past;
    await member[end]();
    const { stdout } = await run(this.#etcdutl, ["convert-to-etcd", `--data-dir=${member.dataDir}`]);
    if (!new RegExp(`Start etcd (\\S+ or )?3\\.${release.minor}`).test(stdout)) {
      assert.equal(release.minor, 5, `the cluster has left its version: ${stdout}`);
      assert.match(stdout, /start Kvorum, run "etcdctl downgrade enable 3\.5"/);
      assert(end === "kill" || !events.includes("downgrade"), "the downgrade has not helped");
      await cluster.start([member], this.#kvorum);
      if (!events.includes("downgrade")) await cluster.enableDowngrade(release.minor);
      events.push("downgrade");
      await cluster.waitForStorageVersion(release.minor, [member]);
      return this.#goBack(member, "stop");
    }
    if (member === cluster.first) await checkDatabase(member);
    const quotaBytes = Number(/--quota-backend-bytes of at least (\d+)/.exec(stdout)?.[1]);
    // The advice has room for a compaction. Following it only when the file is too large keeps the test strict.
    if (statSync(join(member.dataDir, "member/snap/db")).size > QUOTA_BYTES - 1024 * 1024) {
      events.push("a larger quota");
      cluster.flags.push(`--quota-backend-bytes=${quotaBytes}`);
    }
    await cluster.start([member], release.server);
  }

  async #keepingState(change: () => Promise<void>): Promise<void> {
    const { cluster } = this.#past;
    const before = await this.#state(cluster.first);
    await change();
    for (const member of cluster.members) assert.deepEqual(await this.#state(member, before.revision), before);
  }

  async #state(member: ClusterMember, atRevision = 0n) {
    await this.#past.cluster.write(member);
    const { client } = member;
    const all = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0), revision: atRevision, limit: 50n };
    const { header, count, kvs } = await client.range(all, 20_000);
    const revision = atRevision || header.revision;
    const { leases } = await client.call(Lease.method.leaseLeases, {});
    return {
      revision,
      count,
      kvs,
      hash: (await client.hashKv(revision, 20_000)).hash,
      leases: leases.map(({ ID }) => String(ID)).toSorted(),
      users: (await client.call(Auth.method.userList, {})).users,
      members: (await client.members()).members.map(
        ({ ID, peerURLs, isLearner }) => `${ID} ${peerURLs.join()} ${isLearner}`,
      ),
    };
  }
}

/** Has bbolt check a converted database, and compares its size with that of etcd's own defragmentation. */
async function checkDatabase({ dataDir, folder }: ClusterMember): Promise<void> {
  const copy = join(folder, "copy");
  const database = join(copy, "member/snap/db");
  const pages = (): number => {
    const bytes = readFileSync(database);
    return Math.max(...[0, 4096].map((offset) => decodeMeta(bytes.subarray(offset)).pages));
  };
  cpSync(join(dataDir, "member/snap"), join(copy, "member/snap"), { recursive: true });
  const own = pages();
  await run(bboltBinary(), ["check", database]);
  await run(join(releasedEtcdBinaries(), "etcdutl"), ["defrag", `--data-dir=${copy}`]);
  assert(own <= pages(), `the database has ${own} pages, and ${pages()} after etcd's defragmentation`);
  rmSync(copy, { recursive: true });
}
