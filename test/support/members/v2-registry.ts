import { etcdWithV2 } from "#/tools/programs/etcd-binaries.ts";
import type { Cluster } from "./cluster.ts";
import { startCluster } from "./start-members.ts";

/** A v2 discovery service: etcd 3.5, the last release that serves the v2 API. */
export class V2Registry {
  readonly #cluster: Cluster;
  readonly #keys: string;

  private constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.#keys = `${cluster.member(0).clientUrl}/v2/keys`;
  }

  /** Starts a registry that runs until the test ends. `flags` are appended to the default flags. */
  static async start(...flags: string[]): Promise<V2Registry> {
    const binary = { name: "etcd-3.5", command: [etcdWithV2()] as const, isKvorum: false };
    const cluster = await startCluster({ binary, size: 1, flags: ["--enable-v2", ...flags] });
    return new V2Registry(cluster);
  }

  /** Creates a discovery token for a cluster of the given size. Returns the URL to pass to --discovery. */
  async token(name: string, size: number | string): Promise<string> {
    const url = `${this.#keys}/discovery/${name}`;
    await this.#put(`${url}/_config/size`, String(size));
    return url;
  }

  /** Registers a member under a token. */
  async write(url: string, id: string, peers: string): Promise<void> {
    await this.#put(`${url}/${id}`, peers);
  }

  /** Returns the members that are registered under a token, in order of registration. */
  async members(url: string): Promise<readonly { readonly key: string; readonly value: string }[]> {
    const response = (await (await fetch(url)).json()) as {
      readonly node: { readonly nodes?: readonly RegistryNode[] };
    };
    const nodes = (response.node.nodes ?? []).toSorted((a, b) => a.createdIndex - b.createdIndex);
    return nodes.map(({ key, value }) => ({ key: key.slice(key.lastIndexOf("/") + 1), value }));
  }

  /** Kills the service, to simulate an outage. */
  stop(): Promise<void> {
    return this.#cluster.member(0).kill();
  }

  async #put(url: string, value: string): Promise<void> {
    const response = await fetch(url, { method: "PUT", body: new URLSearchParams({ value }) });
    if (!response.ok) throw new Error(`PUT ${url}: ${String(response.status)} ${await response.text()}`);
  }
}

interface RegistryNode {
  readonly key: string;
  readonly value: string;
  readonly createdIndex: number;
}
