import { mkdtempSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { must } from "#/server/lib/base/assert.ts";
import { Cluster, type ClusterMember, type ClusterOptions } from "../members/cluster.ts";
import { CpuCgroup } from "./cpu-cgroup.ts";
import { LoopDisk } from "./loop-disk.ts";
import { MachineChanges } from "./machine-changes.ts";
import { RoutedNetwork } from "./routed-network.ts";

/** Machines, each with its own network namespace and disk. It needs root, iproute2, util-linux and e2fsprogs. */
export class FaultMachines implements AsyncDisposable {
  readonly network: RoutedNetwork;
  readonly #changes: MachineChanges;
  readonly #disks: ReadonlyMap<string, LoopDisk>;

  private constructor(changes: MachineChanges, network: RoutedNetwork, disks: ReadonlyMap<string, LoopDisk>) {
    this.#changes = changes;
    this.network = network;
    this.#disks = disks;
  }

  static async create(count = 3): Promise<FaultMachines> {
    if (process.getuid?.() !== 0) throw new Error("network namespaces and loop devices need Linux and root");
    // `Cluster` gives its members these names.
    const names = Array.from({ length: count }, (_, index) => `m${String(index)}`);
    const changes = new MachineChanges();
    try {
      const folder = mkdtempSync(join(tmpdir(), "kvorum-disks-"));
      changes.undoWith("rm", "-rf", folder);
      const network = await RoutedNetwork.create(changes, names);
      const disks = new Map<string, LoopDisk>();
      for (const name of names) disks.set(name, await LoopDisk.mount(changes, join(folder, name)));
      return new FaultMachines(changes, network, disks);
    } catch (error) {
      await changes[Symbol.asyncDispose]();
      throw error;
    }
  }

  get addresses(): readonly string[] {
    return [...this.#disks.keys()].map((name) => this.network.address(name));
  }

  /** Configures a cluster with one member on each machine. The members' logs stay outside the disks. */
  async createCluster(options: Pick<ClusterOptions, "binary" | "firstBinaries" | "flags" | "tls">): Promise<Cluster> {
    const cluster = await Cluster.create({
      ...options,
      size: this.#disks.size,
      host: (name) => this.network.address(name),
      wrapper: ({ name }) => this.network.wrapper(name),
    });
    for (const member of cluster.members) symlinkSync(this.disk(member).folder, member.dataDir);
    return cluster;
  }

  disk({ name }: ClusterMember): LoopDisk {
    return must(this.#disks.get(name));
  }

  /** Creates a cgroup whose processes can be given a CPU limit. It is removed with the machines. */
  createCpuCgroup(): CpuCgroup {
    return new CpuCgroup(this.#changes);
  }

  /** Restores all links and thaws all disks. Call it before killing a member, which cannot exit on a frozen disk. */
  async repair(): Promise<void> {
    await Promise.all([this.network.reconnect(), ...[...this.#disks.values()].map((disk) => disk.thaw())]);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#changes[Symbol.asyncDispose]();
  }
}
