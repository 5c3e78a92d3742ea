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

/** One direction of the link between two hosts. */
export type Direction = readonly [from: string, to: string];

/**
 * Hosts in network namespaces, joined to each other and to this process's namespace by a router in one more namespace.
 * The router drops the packets of a cut link, so neither end gets an error.
 */
export class RoutedNetwork {
  readonly #changes: MachineChanges;
  readonly #subnet: number;
  readonly #hosts: readonly string[];
  readonly #dropRules = new Set<string>();
  readonly #refusals: Direction[] = [];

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
    await this.drop(
      others.flatMap((other): Direction[] => [
        [host, other],
        [other, host],
      ]),
    );
  }

  /** Drops the packets in these directions, and then lets those in the directions of `restored` pass again. */
  async drop(directions: readonly Direction[], restored: readonly Direction[] = []): Promise<void> {
    const rule = ([from, to]: Direction): string => `from ${this.address(from)} to ${this.address(to)} blackhole`;
    const added = [...new Set(directions.map(rule))].filter((each) => !this.#dropRules.has(each));
    const deleted = restored.map(rule).filter((each) => this.#dropRules.delete(each));
    for (const each of added) this.#dropRules.add(each);
    await this.#changeRules([...added.map((each) => `add ${each}`), ...deleted.map((each) => `del ${each}`)]);
  }

  /**
   * Acts as a refusing firewall: the other hosts lose their connections with a host, and their new ones are refused. Each
   * of them treats the host's address as its own, on which nothing listens.
   */
  async refuse(host: string, others: readonly string[]): Promise<void> {
    const address = this.address(host);
    await Promise.all(
      others.map(async (other) => {
        await this.#ip(other, "route", "add", "local", address, "dev", "lo");
        this.#refusals.push([other, host]);
        await this.#killConnections(other, "dst", address);
      }),
    );
  }

  /** Makes the router a stateful firewall, which silently drops a connection's packets once it has been idle this long. */
  async forgetIdleFlows(seconds: number): Promise<void> {
    const run = (...command: readonly string[]): Promise<string> =>
      this.#changes.run(...this.#enter("router"), ...command);
    await run("iptables", "-A", "FORWARD", "-m", "conntrack", "--ctstate", "INVALID", "-j", "DROP");
    // Without the second setting, any packet would make the router track its connection again.
    const settings = [`timeout_established=${String(seconds)}`, "loose=0"];
    await run("sysctl", ...settings.map((setting) => `net.netfilter.nf_conntrack_tcp_${setting}`));
  }

  /** Restores all links. */
  async reconnect(): Promise<void> {
    const rules = [...this.#dropRules];
    this.#dropRules.clear();
    await Promise.all([
      this.#changeRules(rules.map((rule) => `del ${rule}`)),
      ...this.#refusals
        .splice(0)
        .map(([from, to]) => this.#ip(from, "route", "del", "local", this.address(to), "dev", "lo")),
    ]);
  }

  /** Resets the TCP connections between a host and all other hosts. Rejects if it has reset none. */
  async resetConnections(host: string): Promise<void> {
    await this.#killConnections(host, "not", "dst", this.address(CLIENTS));
  }

  async #killConnections(host: string, ...filter: readonly string[]): Promise<void> {
    const closed = await this.#changes.run(
      ...this.#enter(host),
      "ss",
      "--kill",
      "-Htn",
      "state",
      "established",
      ...filter,
    );
    if (closed.trim() === "") throw new Error(`ss reset no connection of ${host}; it needs CONFIG_INET_DIAG_DESTROY`);
  }

  /** Changes all rules in one process, so that a short cut begins and ends on all its links at the same time. */
  async #changeRules(changes: readonly string[]): Promise<void> {
    if (changes.length === 0) return;
    await this.#changes.run(
      ...this.#enter("router"),
      "sh",
      "-c",
      'printf "rule %s\\n" "$@" | ip -batch -',
      "sh",
      ...changes,
    );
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
    await this.#ip("router", "link", "add", "name", host, "type", "veth", "peer", "name", "eth0", "netns", namespace);
    await this.#ip(host, "address", "add", this.address(host), "peer", router, "dev", "eth0");
    for (const link of ["lo", "eth0"]) await this.#ip(host, "link", "set", link, "up");
    await this.#ip(host, "route", "add", `${this.#address(0)}/24`, "via", router);
    await this.#attachToRouter(host);
  }

  async #attachToRouter(host: string): Promise<void> {
    await this.#ip("router", "address", "add", this.#address(ROUTER_OCTET), "peer", this.address(host), "dev", host);
    await this.#ip("router", "link", "set", "dev", host, "up");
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
