import { execFile } from "node:child_process";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { Cluster, Maintenance } from "#/server/lib/proto/gen/rpc_pb.js";
import { releasedEtcdBinaries } from "#/tools/programs/etcd-binaries.ts";
import { ClusterMember, freeAddresses, initialClusterFlag } from "#/test/support/members/cluster.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";

export const QUOTA_BYTES = 16 * 1024 * 1024;
export const PASSWORD = "secret";
const TIMEOUT_MS = 45_000;
export const run = promisify(execFile);

/** Repeats a step that an election or a young connection may fail. */
export function eventually<T>(what: string, step: () => Promise<T>): Promise<T> {
  return waitUntil(what, step, { timeoutMs: TIMEOUT_MS, everyMs: 200 });
}

/** A cluster that keeps its names, URLs and flags while its servers and its data directories change. */
export class PastCluster implements AsyncDisposable {
  readonly members: readonly ClusterMember[];
  readonly #folder: string;
  /** The flags that come after each member's own. */
  readonly flags: string[];
  hasAuth = false;
  /** The members that `--initial-cluster` lists. */
  #initialMembers: readonly ClusterMember[];

  private constructor(folder: string, members: readonly ClusterMember[], flags: readonly string[]) {
    [this.#folder, this.members, this.#initialMembers, this.flags] = [folder, members, members, [...flags]];
  }

  static async create(folder: string, size: number, flags: readonly string[]): Promise<PastCluster> {
    const addresses = await Promise.all(Array.from({ length: size }, (_, i) => freeAddresses(`m${i}`)));
    const members = addresses.map((own) =>
      ClusterMember.withEtcdFlags({ ...own, folder: join(folder, own.name), server: ["etcd"] }),
    );
    return new PastCluster(folder, members, [`--quota-backend-bytes=${QUOTA_BYTES}`, "--bcrypt-cost=4", ...flags]);
  }

  get first(): ClusterMember {
    return this.members[0];
  }

  get #initialCluster(): string {
    return initialClusterFlag(this.#initialMembers);
  }

  /** Starts members together, and waits until each accepts a write. */
  async start(members: readonly ClusterMember[], server: string, ...flags: readonly string[]): Promise<void> {
    for (const member of members) this.#launch(member, server, flags);
    for (const member of members) await this.write(member);
  }

  /** Waits until a member accepts a write. It logs in first, because a restart ends a token. */
  async write(member: ClusterMember): Promise<void> {
    await eventually(`${member.name} accepts a write`, async () => {
      if (!member.isRunning) return "exited";
      // etcd 3.4 waits for the log index in an old token, also during a login.
      member.client.logOut();
      if (this.hasAuth) await member.client.logIn("root", PASSWORD);
      return member.client.put(`written-through/${member.name}`, "value", 2000);
    });
    if (!member.isRunning) throw new Error(`${member.name} exited:\n${member.lastLog(4)}`);
  }

  async stop(members = this.members): Promise<void> {
    await Promise.all(members.map((member) => member.stop()));
  }

  /** Restarts one member after the other with a server. */
  async roll(server: string): Promise<void> {
    for (const member of this.members) {
      await member.stop();
      await this.start([member], server);
    }
  }

  async waitForVersion(minor: number): Promise<void> {
    for (const { clientUrl, name } of this.members) {
      await eventually(`the cluster of ${name} has version 3.${minor}`, async () => {
        const { etcdcluster } = await (await fetch(`${clientUrl}/version`)).json();
        return etcdcluster === `3.${minor}.0` || undefined;
      });
    }
  }

  /** Lowers the versions of the cluster and of each member's storage, so that the release before can start. */
  async enableDowngrade(minor: number): Promise<void> {
    const request = { action: 1, version: `3.${minor}` };
    await eventually("the downgrade is enabled", () => this.first.client.call(Maintenance.method.downgrade, request));
    await this.waitForStorageVersion(minor, this.members);
  }

  async waitForStorageVersion(minor: number, members: readonly ClusterMember[]): Promise<void> {
    for (const { client, name } of members) {
      const isLowered = async () => (await client.status()).storageVersion === `3.${minor}.0` || undefined;
      await eventually(`${name} has storage version 3.${minor}`, isLowered);
    }
  }

  /** Stops the cluster, and replaces each member's data with a snapshot. */
  async restore(tool: string, token: string): Promise<void> {
    const file = join(this.#folder, "snapshot.db");
    const login = this.hasAuth ? [`--user=root:${PASSWORD}`] : [];
    const save = ["snapshot", "save", file, `--endpoints=${this.first.clientUrl}`, ...login];
    await run(join(releasedEtcdBinaries(), "etcdctl"), save);
    await Promise.all(this.members.map((member) => member.kill()));
    this.#initialMembers = this.members;
    for (const { name, dataDir, peerUrl } of this.members) {
      rmSync(join(dataDir, "member"), { recursive: true });
      // etcdctl 3.4 refuses even an empty directory.
      if (tool.endsWith("etcdctl")) rmSync(dataDir, { recursive: true });
      const own = [`--name=${name}`, `--data-dir=${dataDir}`, `--initial-advertise-peer-urls=${peerUrl}`];
      await run(tool, ["snapshot", "restore", file, ...own, this.#initialCluster, `--initial-cluster-token=${token}`]);
    }
  }

  /** Adds a stopped member again, as a learner with an empty data directory, and promotes it. */
  async rejoin(member: ClusterMember, server: string): Promise<void> {
    rmSync(member.dataDir, { recursive: true });
    this.#initialMembers = this.members.filter((other) => other.isRunning || other === member);
    const { client } = this.#initialMembers.find((other) => other !== member);
    const addition = { peerURLs: [member.peerUrl], isLearner: true };
    const { ID } = (await eventually("a learner is added", () => client.call(Cluster.method.memberAdd, addition)))
      .member;
    for (const other of this.#initialMembers) if (other !== member) await this.write(other);
    this.#launch(member, server, ["--initial-cluster-state=existing"]);
    await member.ready(TIMEOUT_MS);
    await eventually("the learner is promoted", () => client.call(Cluster.method.memberPromote, { ID }));
    await this.write(member);
  }

  /** Removes the last member, and adds it again. */
  async replaceLast(server: string): Promise<void> {
    const last = this.members.at(-1);
    const ID = (await last.client.status()).header.memberId;
    await last.stop();
    await this.write(this.first);
    await eventually("the member is removed", () => this.first.client.call(Cluster.method.memberRemove, { ID }));
    await this.rejoin(last, server);
  }

  #launch(member: ClusterMember, server: string, flags: readonly string[]): void {
    member.useProgram(server);
    member.start(this.#initialCluster, ...this.flags, ...flags);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.members.map((member) => member.discard()));
  }
}
