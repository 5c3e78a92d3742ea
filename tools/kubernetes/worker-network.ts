import { execFileSync } from "node:child_process";
import { addresses, firstNode, WORKERS, type NodeLayout, type Worker } from "./layout.ts";
import { machinePid, runInMachine } from "./machine.ts";

/**
 * The workers hang on a bridge inside the first node, so the host gets no further link or route. Every node knows the
 * others' MAC addresses for good. A packet for a dead node therefore vanishes on the bridge, and no ICMP error tells the
 * sender, as in a cloud's network.
 */
const BRIDGE = "workers";

/** Creates the bridge, unless it exists. */
export function createBridge(): void {
  if (runInMachine(firstNode, "ip", "link", "show", "type", "bridge").includes(BRIDGE)) return;
  ip(firstNode, [
    `link add ${BRIDGE} address 02:00:00:00:01:01 type bridge`,
    `address add ${addresses.bridge}/24 dev ${BRIDGE}`,
    `link set ${BRIDGE} up`,
    // Without a live port, the bridge would lose its carrier.
    `link add spare0 master ${BRIDGE} up type veth peer name spare1`,
    "link set spare1 up",
    `route add blackhole ${firstNode.pods}`,
    ...routesToWorkers(firstNode, BRIDGE),
  ]);
  // The first node's Service rules must not see the frames between two workers.
  const setting = "/proc/sys/net/bridge/bridge-nf-call-iptables";
  runInMachine(firstNode, "sh", "-c", `[ ! -e ${setting} ] || echo 0 > ${setting}`);
  // No packet for an address that has gone may leave the namespaces.
  // The rule exempts the subnet of the link, which contains the host and the tests' load balancers.
  const leavesForOtherHost = ["-o", "eth0", "!", "-d", `${addresses.host}/${String(addresses.linkPrefixLength)}`];
  runInMachine(firstNode, "iptables", "-w", "-t", "mangle", "-A", "POSTROUTING", ...leavesForOtherHost, "-j", "DROP");
}

/** Plugs a worker's new machine, whose init process has this PID on the host, into the bridge. */
export function plugIn(worker: Worker, pid: number): void {
  // The kernel removes the link of an earlier machine only after a delay.
  runInMachine(firstNode, "sh", "-c", `ip link delete ${worker.name} 2>/dev/null; true`);
  createLink(worker, pid);
  ip(worker, [
    `address add ${worker.address}/24 dev eth0`,
    "link set eth0 up",
    `route add default via ${addresses.bridge}`,
    `route add blackhole ${worker.pods}`,
    ...routesToWorkers(worker, "eth0"),
  ]);
  reconnect(worker);
}

/** Drops all traffic from and to a worker. Its programs keep running. */
export function cutOff({ name }: Worker): void {
  ip(firstNode, [`link set ${name} nomaster`]);
}

/** Ends `cutOff`. */
export function reconnect({ name }: Worker): void {
  ip(firstNode, [`link set ${name} master ${BRIDGE} up`]);
}

/** Runs with the host's PIDs, which the first node's own PID namespace would hide. */
function createLink({ name, macAddress }: Worker, pid: number): void {
  const peer = ["peer", "name", "eth0", "address", macAddress, "netns", String(pid)];
  const command = ["ip", "link", "add", name, "type", "veth", ...peer];
  execFileSync("nsenter", ["--target", String(machinePid()), "--net", "--", ...command]);
}

function routesToWorkers(from: NodeLayout, device: string): readonly string[] {
  return WORKERS.filter((worker) => worker !== from).flatMap(({ address, macAddress, pods }) => [
    `neighbour replace ${address} lladdr ${macAddress} dev ${device} nud permanent`,
    `route replace ${pods} via ${address}`,
  ]);
}

function ip(node: NodeLayout, commands: readonly string[]): void {
  runInMachine(node, "sh", "-c", 'printf "%s\\n" "$@" | ip -batch -', "sh", ...commands);
}
