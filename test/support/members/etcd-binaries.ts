import { execFileSync, spawn } from "node:child_process";
import { accessSync, constants } from "node:fs";
import { join } from "node:path";
import { must } from "../../../server/base/assert.ts";
import { cacheFolder } from "../../../tools/cache-folder.ts";
import { freePorts } from "../network/free-ports.ts";
import { atEnd } from "../harness/lifetime.ts";

/** The number of characters at the end of a server's log that are kept to explain a failed start. */
const LOG_TAIL_LENGTH = 4000;
/**
 * A timeout that only guards against a start that hangs. It is generous because startup time depends on the machine.
 */
const START_TIMEOUT_MS = 120_000;

/**
 * Returns the path of a real etcd binary, from $KVORUM_ETCD_BIN or the cache. Throws a clear error if it is missing.
 */
export function etcdBinary(name: "etcd" | "etcdctl" | "etcdutl"): string {
  const folder = process.env["KVORUM_ETCD_BIN"] ?? join(cacheFolder(), "bin");
  const path = join(folder, name);
  try {
    accessSync(path, constants.X_OK);
  } catch (error) {
    throw new Error(`real ${name} is needed at ${path}; set KVORUM_ETCD_BIN to the folder that holds it`, {
      cause: error,
    });
  }
  return path;
}

/** Runs a program to completion and returns its output. If it fails, the error includes its standard error. */
export function run(program: string, args: readonly string[], options: { readonly input?: string } = {}): string {
  return execFileSync(program, args, { encoding: "utf8", maxBuffer: 1 << 28, stdio: "pipe", ...options });
}

/** A running single-member etcd. */
export interface RunningEtcd {
  readonly endpoint: string;
  readonly peerUrl: string;
  readonly pid: number;
  etcdctl(...args: string[]): string;
  /** Sends the signal, SIGTERM by default, and waits for the process to exit. */
  stop(signal?: NodeJS.Signals): Promise<void>;
}

/**
 * Starts real etcd on free ports and waits until it is healthy. The peer port uses TLS if any flag starts with
 * `--peer-`. The server is stopped at the end of the test at the latest.
 */
export function startEtcd(dataDir: string, ...flags: string[]): Promise<RunningEtcd> {
  return startServer([etcdBinary("etcd")], dataDir, flags);
}

/** Like `startEtcd`, but runs Kvorum from source, in etcd 3.6 compatibility mode. */
export function startKvorum(dataDir: string, ...flags: string[]): Promise<RunningEtcd> {
  return startServer(
    [
      process.execPath,
      "--no-warnings",
      join(import.meta.dirname, "../../../server/cli/etcd-main.ts"),
      "--compatibility=3.6",
    ],
    dataDir,
    flags,
  );
}

/** Like `startEtcd`, but runs any server command. */
export async function startServer(
  command: readonly string[],
  dataDir: string,
  flags: readonly string[] = [],
): Promise<RunningEtcd> {
  const [program = "", ...args] = command;
  const peerScheme = flags.some((flag) => flag.startsWith("--peer-")) ? "https" : "http";
  const [clientPort, peerPort] = await freePorts(2);
  const [client, peer] = [`http://127.0.0.1:${String(clientPort)}`, `${peerScheme}://127.0.0.1:${String(peerPort)}`];
  const urls = ["--listen-client-urls", client, "--advertise-client-urls", client, "--listen-peer-urls", peer];
  const cluster = ["--initial-advertise-peer-urls", peer, "--initial-cluster", `default=${peer}`];
  const etcd = spawn(program, [...args, "--data-dir", dataDir, ...urls, ...cluster, ...flags], {
    stdio: ["ignore", "ignore", "pipe"],
  });
  let logTail = "";
  etcd.stderr.on("data", (chunk: Buffer) => (logTail = (logTail + chunk.toString()).slice(-LOG_TAIL_LENGTH)));
  let hasExited = false;
  const exited = new Promise<void>((resolve) =>
    etcd.once("close", () => {
      hasExited = true;
      resolve();
    }),
  );
  const stop = async (signal: NodeJS.Signals = "SIGTERM"): Promise<void> => {
    etcd.kill(signal);
    await exited;
  };
  atEnd(() => stop());
  const etcdctl = (...etcdctlArgs: string[]): string =>
    run(etcdBinary("etcdctl"), ["--endpoints", client, ...etcdctlArgs]);
  await waitUntilHealthy(client, () => (hasExited ? logTail : undefined));
  return { endpoint: client, peerUrl: peer, pid: must(etcd.pid), etcdctl, stop };
}

/** @param logTailIfExited Returns the end of the server's log once it has exited, and undefined while it runs. */
async function waitUntilHealthy(endpoint: string, logTailIfExited: () => string | undefined): Promise<void> {
  const deadline = Date.now() + START_TIMEOUT_MS;
  while (Date.now() < deadline) {
    const response = await fetch(`${endpoint}/health`, { signal: AbortSignal.timeout(5000) }).catch(() => undefined);
    if (response?.ok) return;
    const logTail = logTailIfExited();
    if (logTail !== undefined) throw new Error(`etcd at ${endpoint} exited before it became healthy:\n${logTail}`);
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
  throw new Error(`etcd at ${endpoint} did not become healthy`);
}
