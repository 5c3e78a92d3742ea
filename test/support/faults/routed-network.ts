import { randomInt } from "node:crypto";
import type { MachineChanges } from "./machine-changes.ts";

/** Each network takes one /24 of 198.18.0.0/16, which RFC 2544 reserves for benchmarks. */
const SUBNETS = 256;
const MAX_CLAIM_ATTEMPTS = 20;
const CLIENT_OCTET = 1;
const FIRST_HOST_OCTET = 10;
const ROUTER_OCTET = 254;

/** The name of this process's own namespace, in which the clients run. */
export const CLIENTS = "clients";

/**
 * Hosts in network namespaces, joined to each other and to this process's namespace by a router in one more namespace.
 * The router drops the packets of a cut link, so neither end gets an error.
 */
export class RoutedNetwork {
  readonly #changes: MachineChanges;
  readonly #subnet: number;
  readonly #hosts: readonly string[];
  readonly #dropRules: (readonly string[])[] = [];

  private constructor(changes: MachineChanges, subnet: number, hosts: readonly string[]) {
    this.#changes = changes;
    this.#subnet = subnet;
    this.#hosts = hosts;
  }

  /** Creates the network on a subnet that no other run uses. */
  static async create(changes: MachineChanges, hosts: readonly string[]): Promise<RoutedNetwork> {
    const network = new RoutedNetwork(changes, await claimSubnet(changes), hosts);
    await changes.run(...network.#enter("router"), "sh", "-c", "echo 1 > /proc/sys/net/ipv4/ip_forward");
    await network.#connectClients();
    for (const host of hosts) await network.#addHost(host);
    bypassProxy(hosts.map((host) => network.address(host)));
    return network;
  }

  address(host: string): string {
    return this.#address(host === CLIENTS ? CLIENT_OCTET : FIRST_HOST_OCTET + this.#hosts.indexOf(host));
  }

  /** Returns a prefix that runs a command on a host. The command keeps the process ID. */
  wrapper(host: string): readonly string[] {
    return this.#enter(host);
  }

  /** Drops all packets between a host and the others, in both directions. */
  async cut(host: string, others: readonly string[]): Promise<void> {
    const own = this.address(host);
    const rules = others
      .map((other) => this.address(other))
      .flatMap((other) => [
        ["from", own, "to", other, "blackhole"],
        ["from", other, "to", own, "blackhole"],
      ]);
    this.#dropRules.push(...rules);
    await Promise.all(rules.map((rule) => this.#ip("router", "rule", "add", ...rule)));
  }

  /** Restores all links. */
  async reconnect(): Promise<void> {
    await Promise.all(this.#dropRules.splice(0).map((rule) => this.#ip("router", "rule", "del", ...rule)));
  }

  /** Resets the TCP connections between a host and all other hosts. Rejects if it has reset none. */
  async resetConnections(host: string): Promise<void> {
    const filter = ["state", "established", "not", "dst", this.address(CLIENTS)];
    const closed = await this.#changes.run(...this.#enter(host), "ss", "--kill", "-Htn", ...filter);
    if (closed.trim() === "") throw new Error(`ss reset no connection of ${host}; it needs CONFIG_INET_DIAG_DESTROY`);
  }

  async #connectClients(): Promise<void> {
    const [link, router] = [`kvorum-f${String(this.#subnet)}`, this.#address(ROUTER_OCTET)];
    const ip = (...args: readonly string[]): Promise<string> => this.#changes.run("ip", ...args);
    this.#changes.undoWith("ip", "link", "del", link);
    await ip("link", "add", link, "type", "veth", "peer", "name", CLIENTS, "netns", this.#namespace("router"));
    await ip("address", "add", this.address(CLIENTS), "peer", router, "dev", link);
    await ip("link", "set", link, "up");
    await ip("route", "add", `${this.#address(0)}/24`, "via", router);
    await this.#attachToRouter(CLIENTS);
  }

  async #addHost(host: string): Promise<void> {
    const [namespace, router] = [this.#namespace(host), this.#address(ROUTER_OCTET)];
    this.#changes.undoWith("ip", "netns", "del", namespace);
    this.#changes.undoWith("sh", "-c", 'ip netns pids "$0" | xargs -r kill -KILL', namespace);
    await this.#changes.run("ip", "netns", "add", namespace);
    await this.#ip("router", "link", "add", host, "type", "veth", "peer", "name", "eth0", "netns", namespace);
    await this.#ip(host, "address", "add", this.address(host), "peer", router, "dev", "eth0");
    for (const link of ["lo", "eth0"]) await this.#ip(host, "link", "set", link, "up");
    await this.#ip(host, "route", "add", `${this.#address(0)}/24`, "via", router);
    await this.#attachToRouter(host);
  }

  async #attachToRouter(host: string): Promise<void> {
    await this.#ip("router", "address", "add", this.#address(ROUTER_OCTET), "peer", this.address(host), "dev", host);
    await this.#ip("router", "link", "set", host, "up");
  }

  #ip(host: string, ...args: readonly string[]): Promise<string> {
    return this.#changes.run(...this.#enter(host), "ip", ...args);
  }

  /** Unlike `ip netns exec`, nsenter makes no mount namespace, which would keep other runs' disks mounted. */
  #enter(host: string): readonly [program: string, ...args: string[]] {
    return ["nsenter", `--net=/run/netns/${this.#namespace(host)}`];
  }

  #namespace(host: string): string {
    return namespaceName(this.#subnet, host);
  }

  #address(octet: number): string {
    return `198.18.${String(this.#subnet)}.${String(octet)}`;
  }
}

/** Creates the router's namespace, whose name reserves the subnet: only one process can create it. */
async function claimSubnet(changes: MachineChanges): Promise<number> {
  for (let attempt = 1; ; attempt++) {
    const subnet = randomInt(SUBNETS);
    try {
      await changes.run("ip", "netns", "add", namespaceName(subnet, "router"));
      changes.undoWith("ip", "netns", "del", namespaceName(subnet, "router"));
      return subnet;
    } catch (error) {
      if (!String(error).includes("File exists") || attempt === MAX_CLAIM_ATTEMPTS) throw error;
    }
  }
}

function namespaceName(subnet: number, host: string): string {
  return `kvorum-faults-${String(subnet)}-${host}`;
}

/** Keeps this process and its children from sending the hosts' traffic to an HTTP proxy that the environment names. */
function bypassProxy(addresses: readonly string[]): void {
  for (const name of ["no_proxy", "NO_PROXY"])
    process.env[name] = [process.env[name], ...addresses].filter(Boolean).join(",");
}
