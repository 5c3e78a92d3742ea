import type { Random } from "#/server/lib/base/prng.ts";
import { Auth, Cluster, KV, Lease } from "#/server/lib/proto/gen/rpc_pb.js";
import { bytes } from "#/test/support/clients/etcd-client.ts";
import { eventually, PASSWORD, QUOTA_BYTES, type PastCluster } from "./past-cluster.ts";
import type { Release } from "./releases.ts";

const MAX_EVENTS = 4;
/** Half of the pasts use one of these, which fill bbolt's pages badly. The others draw a size from 100 bytes to 100 KB. */
const AWKWARD_VALUE_BYTES = [2100, 4200];

/** A seeded history of a cluster, which real releases of etcd make. */
export class Past {
  /** What has happened, in words. */
  readonly events: string[] = [];
  readonly cluster: PastCluster;
  readonly random: Random;
  readonly #releases: readonly Release[];
  release: Release;
  /** Whether the members have the IDs that a restore with the first token gives them. */
  #hasFirstIds = true;
  #hasRestoredWith34 = false;

  constructor(cluster: PastCluster, releases: readonly Release[], random: Random) {
    [this.cluster, this.#releases, this.random] = [cluster, releases, random];
    this.release = releases[this.pick([0, 0, 0, 1, 1, 2, 3, 4])];
  }

  pick<T>(choices: readonly T[]): T {
    return choices[this.random.below(choices.length)];
  }

  /** Starts the cluster, and takes it through its events. */
  async make(): Promise<void> {
    const { cluster } = this;
    this.events.push(`${cluster.members.length} on ${this.release.name}`);
    await cluster.start(cluster.members, this.release.server);
    await cluster.waitForVersion(this.release.minor);
    for (let left = 1 + this.random.below(MAX_EVENTS); left > 0; left--) {
      await this.writeSome();
      await this.pick(this.#possibleEvents())();
    }
    await this.writeSome();
  }

  #possibleEvents(): readonly (() => Promise<void>)[] {
    const { minor, name } = this.release;
    const next = this.#releases.filter(
      (other) => other.minor === minor + 1 || (name === "3.5.21" && other.name === "3.5"),
    );
    const restore = (): Promise<void> => this.restoreAndStart();
    return [
      ...(next.length > 0
        ? [() => this.upgrade(this.pick(next).name), () => this.upgrade(next.find((other) => other.minor > minor).name)]
        : []),
      ...(minor >= 6 ? [() => this.#downgrade()] : []),
      ...(this.cluster.members.length > 1 ? [() => this.#replaceMember()] : []),
      restore,
      restore,
      () => this.#forceNewCluster(),
      () => this.#addUsers(),
    ];
  }

  async upgrade(name: string): Promise<void> {
    this.events.push(`upgrade to ${name}`);
    this.release = this.#releases.find((release) => release.name === name);
    await this.cluster.roll(this.release.server);
    await this.cluster.waitForVersion(this.release.minor);
  }

  async #downgrade(): Promise<void> {
    this.release = this.#releases.findLast(({ minor }) => minor < this.release.minor);
    this.events.push(`downgrade to ${this.release.name}`);
    await this.cluster.enableDowngrade(this.release.minor);
    await this.cluster.roll(this.release.server);
    const { first } = this.cluster;
    // The leader ends a downgrade a few seconds after the last restart.
    await eventually("the downgrade has ended", async () => {
      return (await (await fetch(`${first.peerUrl}/downgrade/enabled`)).text()) === "false" || undefined;
    });
  }

  async restoreAndStart(tool?: Release): Promise<void> {
    await this.restore(tool);
    await this.cluster.start(this.cluster.members, this.release.server);
    await this.cluster.waitForVersion(this.release.minor);
  }

  /** Restores every member, and leaves the cluster stopped. */
  async restore(tool = this.#pickTool()): Promise<void> {
    const isOldTool = tool.minor === 4;
    // etcd 3.6 goes by its database, so it cannot start on the members that the old tool leaves there.
    const keepsToken = (isOldTool && this.release.minor >= 6) || this.random.below(2) === 0;
    this.events.push(`restore by ${tool.name} with ${keepsToken ? "the first" : "a new"} token`);
    await this.cluster.restore(tool.tool, keepsToken ? "etcd-cluster" : `token-${this.events.length}`);
    this.#hasFirstIds = keepsToken && (!isOldTool || this.#hasFirstIds);
    this.#hasRestoredWith34 = isOldTool;
  }

  #pickTool(): Release {
    const canUse34 = this.release.minor <= 5 || (this.#hasFirstIds && !this.#hasRestoredWith34);
    return canUse34 && this.random.below(2) === 0 ? this.#releases[0] : this.release;
  }

  async #forceNewCluster(): Promise<void> {
    const { cluster } = this;
    const end = this.pick(["stop", "kill"] as const);
    this.events.push(`--force-new-cluster after a ${end}`);
    await Promise.all(cluster.members.map((member) => member[end]()));
    await cluster.start([cluster.first], this.release.server, "--force-new-cluster");
    for (const member of cluster.members.slice(1)) await cluster.rejoin(member, this.release.server);
    this.#hasFirstIds &&= cluster.members.length === 1;
  }

  async #replaceMember(): Promise<void> {
    const { cluster } = this;
    this.events.push("a replaced member, and a rejected one");
    await cluster.replaceLast(this.release.server);
    this.#hasFirstIds = false;
    await eventually("an addition is rejected in the log", async () => {
      const addition = { peerURLs: [cluster.first.peerUrl], isLearner: true };
      const error = await cluster.first.client.call(Cluster.method.memberAdd, addition).catch((cause) => cause);
      return /Peer URLs already exists/.test(error.details) || undefined;
    });
  }

  async #addUsers(): Promise<void> {
    const { cluster } = this;
    const { client } = cluster.first;
    this.events.push("users");
    const name = cluster.hasAuth ? `user-${this.events.length}` : "root";
    await client.call(Auth.method.userAdd, { name, password: PASSWORD });
    await client.call(Auth.method.roleAdd, { name });
    await client.call(Auth.method.roleGrantPermission, { name, perm: { permType: 2, key: bytes(name) } });
    await client.call(Auth.method.userGrantRole, { user: name, role: name });
    if (!cluster.hasAuth) await client.call(Auth.method.authEnable, {});
    cluster.hasAuth = true;
    for (const member of cluster.members) await cluster.write(member);
  }

  /** Writes keys with a history, a deletion and a lease, and sometimes compacts. */
  async writeSome(): Promise<void> {
    const { client } = this.cluster.first;
    await this.cluster.write(this.cluster.first);
    const { ID } = await client.call(Lease.method.leaseGrant, { TTL: 3600n });
    const key = (): Uint8Array => bytes(`key/${this.random.below(20)}`);
    for (let i = 0; i < 30; i++)
      await client.call(KV.method.put, { key: key(), value: bytes(String(i)), lease: i % 10 === 0 ? ID : 0n });
    const { header } = await client.call(KV.method.deleteRange, { key: key() });
    if (this.random.below(2) === 0)
      await client.call(KV.method.compact, { revision: header.revision - 5n, physical: true });
  }

  /** Writes values of one size until a member reports this share of the quota. */
  async fill(share: number): Promise<void> {
    const valueBytes = this.pick([
      this.pick(AWKWARD_VALUE_BYTES),
      Math.round(100 * 1000 ** (this.random.below(101) / 100)),
    ]);
    this.events.push(`values of ${valueBytes} bytes up to ${Math.round(share * 100)}%`);
    const { members, first } = this.cluster;
    const value = new Uint8Array(valueBytes).fill(1);
    const perTxn = Math.min(128, Math.ceil(100_000 / valueBytes));
    let number = 0;
    for (;;) {
      const sizes = await Promise.all(members.map(async ({ client }) => Number((await client.status()).dbSize)));
      const leftBytes = share * QUOTA_BYTES - Math.max(...sizes);
      if (leftBytes <= 0) return;
      for (let bytesWritten = 0; bytesWritten < leftBytes / 3; bytesWritten += perTxn * (valueBytes + 64)) {
        const success = Array.from({ length: perTxn }, () => ({
          request: { case: "requestPut", value: { key: bytes(`fill/${this.events.length}/${number++}`), value } },
        }));
        await first.client.call(KV.method.txn, { success }, 20_000);
      }
      // etcd's size follows its commits, which are 100 ms apart.
      await new Promise((resolve) => setTimeout(resolve, 250));
    }
  }
}
