import { execFileSync, spawn } from "node:child_process";
import { closeSync, existsSync, mkdirSync, openSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { PAUSE_COMMAND } from "./packages.ts";
import { addresses, firstNode, linkName, type NodeLayout } from "./layout.ts";
import { pidIfRunning, processIdentity } from "./process-identity.ts";
import { pollUntil } from "./poll-until.ts";

/**
 * Each node runs in a "machine": a set of Linux namespaces with their own processes, mounts, network and host name. When
 * the machine's init process exits, even in a crash, all of its processes, mounts, bridges, addresses and packet filter
 * rules disappear.
 */
const COMMAND_TIMEOUT_MS = 60_000;
const START_TIMEOUT_MS = 60_000;
const pidFile = ({ folder }: NodeLayout): string => join(folder, "machine.pid");
const logFile = ({ folder }: NodeLayout): string => join(folder, "log", "machine.log");

/** Folders in which programs leave files. The machine mounts a private tmpfs on each. */
export const PRIVATE_FOLDERS = [
  "/run",
  "/var/lib/cni",
  "/var/lib/kubelet",
  "/var/log/containers",
  "/var/log/pods",
] as const;

const SETUP_SCRIPT = `set -e
mount --make-rshared /
for folder in ${PRIVATE_FOLDERS.join(" ")}; do mount -t tmpfs tmpfs "$folder"; done
hostname "$0"
ip link set lo up
echo 1 > /proc/sys/net/ipv4/ip_forward
exec "$@"
`;

/** An overlay on the parent folder provides the mount point, so that none is created on the host. */
const OWN_FOLDER_SCRIPT = `set -e
parent=$(dirname "$1") layers=$(mktemp -d -p /run)
mkdir -p "$0" "$layers/upper" "$layers/work"
mount -t overlay overlay -o "lowerdir=$parent,upperdir=$layers/upper,workdir=$layers/work" "$parent"
mkdir -p "$1"
mount --bind "$0" "$1"
`;

/** Returns the host PID of the machine's init process, or undefined if no machine is running. */
export function machinePid(node = firstNode): number | undefined {
  const parent = unsharePid(node);
  return parent === undefined ? undefined : onlyChildPid(parent);
}

/** Creates the first node's machine, and connects it to the host with a veth pair. */
export async function startFirstMachine(): Promise<void> {
  requireFreeAddressRange();
  connectToHost(await startMachine(firstNode));
}

/** Creates a machine without a network. Returns the host PID of its init process. */
export async function startMachine(node: NodeLayout): Promise<number> {
  for (const folder of [...PRIVATE_FOLDERS, dirname(logFile(node))]) mkdirSync(folder, { recursive: true });
  const namespaces = ["--pid", "--net", "--mount", "--uts", "--ipc", "--mount-proc", "--propagation", "slave"];
  const log = openSync(logFile(node), "a");
  const parent = spawn(
    "unshare",
    [...namespaces, "--fork", "--kill-child", "--", "sh", "-c", SETUP_SCRIPT, node.name, ...PAUSE_COMMAND],
    {
      detached: true,
      stdio: ["ignore", log, log],
    },
  );
  closeSync(log);
  parent.unref();
  if (parent.pid === undefined) throw new Error("unshare, of Debian's package util-linux, does not start");
  writeFileSync(pidFile(node), processIdentity(parent.pid) ?? "");
  return pollUntil("the machine's init process is running", START_TIMEOUT_MS, () => readyInitPid(node));
}

/** Kills the machine and all its processes. Returns whether a machine was running. */
export async function stopMachine(node: NodeLayout): Promise<boolean> {
  const parent = unsharePid(node);
  if (parent === undefined) return false;
  const pid = onlyChildPid(parent);
  process.kill(pid ?? parent, "SIGKILL");
  await pollUntil("the machine has stopped", COMMAND_TIMEOUT_MS, () =>
    unsharePid(node) === undefined && (pid === undefined || processIdentity(pid) === undefined) ? true : undefined,
  );
  return true;
}

/** Returns the command line that runs a command inside the machine. */
export function inMachine(node: NodeLayout, command: readonly string[]): readonly [program: string, ...args: string[]] {
  const pid = machinePid(node);
  if (pid === undefined && node !== firstNode) throw new Error(`${node.name} is not running`);
  if (pid === undefined) throw new Error("no cluster is running: start one with `node tools/kubernetes/main.ts up`");
  return ["nsenter", "--target", String(pid), "--pid", "--net", "--mount", "--uts", "--ipc", "--", ...command];
}

/** Runs a short command inside the machine and returns its standard output. */
export function runInMachine(node: NodeLayout, ...command: readonly string[]): string {
  const [program, ...args] = inMachine(node, command);
  return run(program, ...args);
}

/** Gives a running machine its own folder at this path. The files are stored in the node's folder. */
export function mountOwnFolder(node: NodeLayout, path: string): void {
  runInMachine(node, "sh", "-c", OWN_FOLDER_SCRIPT, join(node.folder, "root", path), path);
}

function run(program: string, ...args: readonly string[]): string {
  return execFileSync(program, args, {
    encoding: "utf8",
    timeout: COMMAND_TIMEOUT_MS,
    stdio: ["ignore", "pipe", "pipe"],
  });
}

function connectToHost(pid: number): void {
  const { host, node, linkPrefixLength, range } = addresses;
  run("ip", "link", "add", linkName, "type", "veth", "peer", "name", "eth0", "netns", String(pid));
  run("ip", "address", "add", `${host}/${String(linkPrefixLength)}`, "dev", linkName);
  run("ip", "link", "set", linkName, "up");
  runInMachine(firstNode, "ip", "address", "add", `${node}/${String(linkPrefixLength)}`, "dev", "eth0");
  runInMachine(firstNode, "ip", "link", "set", "eth0", "up");
  runInMachine(firstNode, "ip", "route", "add", "default", "via", host);
  run("ip", "route", "add", range, "via", node);
}

function requireFreeAddressRange(): void {
  const routes = run("ip", "-4", "route", "show").split("\n");
  const conflict = routes.find(
    (route) => route.startsWith(addresses.rangePrefix) && !route.includes(` dev ${linkName}`),
  );
  if (conflict !== undefined)
    throw new Error(
      `this machine has a route into ${addresses.range}, which the cluster needs for itself: ${conflict}`,
    );
}

/**
 * Returns the PID of the init process once it has executed the pause program, which means that the setup script has
 * finished.
 */
function readyInitPid(node: NodeLayout): number | undefined {
  const pid = machinePid(node);
  if (pid === undefined) throw new Error(`see ${logFile(node)}`);
  const command = readFileSync(`/proc/${String(pid)}/cmdline`, "utf8").split("\0")[0];
  return command === PAUSE_COMMAND[0] ? pid : undefined;
}

/** Returns the PID of the `unshare` process, which created the namespaces and waits for their init process. */
function unsharePid(node: NodeLayout): number | undefined {
  return existsSync(pidFile(node)) ? pidIfRunning(readFileSync(pidFile(node), "utf8")) : undefined;
}

function onlyChildPid(parent: number): number | undefined {
  const id = String(parent);
  const children = readFileSync(`/proc/${id}/task/${id}/children`, "utf8").trim();
  return children === "" ? undefined : Number(children);
}
