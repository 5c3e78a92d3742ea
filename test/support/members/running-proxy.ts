import { spawnSync } from "node:child_process";
import { seriesValue } from "#/operator/types/metrics-text.ts";
import { Client } from "#/server/client/client.ts";
import { etcdBinary } from "./etcd-binaries.ts";
import { serverBinary } from "./server-binary.ts";
import { freePorts } from "../network/free-ports.ts";
import { atEnd } from "../harness/lifetime.ts";
import { startProcess } from "../processes/start-process.ts";

/** The implementation of a proxy or a member. */
export type Implementation = "etcd" | "kvorum";

/** A proxy process. It is stopped when the test or fixture that started it finishes. */
export interface RunningProxy {
  readonly address: string;
  readonly client: Client;
  /** Returns the proxy's log output so far. */
  log(): string;
  /** Fetches a path over HTTP and returns the status and the body. */
  fetchPage(path: string): Promise<string>;
  /** Returns the value of one of the proxy's own metrics. */
  readMetric(name: string): Promise<number>;
  kill(): void;
}

/**
 * Returns the command that runs an implementation. Kvorum runs from source, unless $KVORUM_PROXY_BIN names a built
 * executable.
 */
export function proxyCommand(implementation: Implementation): readonly [string, ...string[]] {
  if (implementation === "etcd") return [etcdBinary("etcd")];
  return serverBinary(process.env["KVORUM_PROXY_BIN"] ?? "source-3.7").command;
}

/**
 * Starts `etcd gateway start` or `etcd grpc-proxy start` on a free port, and waits until the proxy logs that it is
 * ready.
 */
export async function startProxy(
  implementation: Implementation,
  name: "gateway" | "grpc-proxy",
  endpoints: readonly string[],
  ...flags: string[]
): Promise<RunningProxy> {
  const [port = 0] = await freePorts(1);
  const address = `127.0.0.1:${String(port)}`;
  const needsAdvertiseUrl = name === "grpc-proxy" && !flags.some((flag) => flag.startsWith("--advertise-client-url"));
  const advertiseFlags = needsAdvertiseUrl ? [`--advertise-client-url=${address}`] : [];
  const proxyArgs = [
    name,
    "start",
    `--listen-addr=${address}`,
    `--endpoints=${endpoints.join()}`,
    ...advertiseFlags,
    ...flags,
  ];
  const proxy = startProcess([...proxyCommand(implementation), ...proxyArgs]);
  await proxy.logged(name === "gateway" ? "ready to proxy client requests" : "started gRPC proxy");
  const client = new Client({ endpoints: [address] });
  atEnd(() => client.close());
  const fetchPage = async (path: string): Promise<string> => {
    const response = await fetch(`http://${address}${path}`);
    return `${String(response.status)} ${await response.text()}`;
  };
  const readMetric = async (metricName: string): Promise<number> => {
    const text = await fetchPage("/proxy/metrics");
    return seriesValue(text, metricName) ?? Number.NaN;
  };
  return { address, client, log: () => proxy.log, fetchPage, readMetric, kill: () => proxy.signal("SIGKILL") };
}

/** Runs a command that exits by itself, and returns its exit status and output. */
export function runToExit(implementation: Implementation, ...args: string[]) {
  const [program, ...commandArgs] = proxyCommand(implementation);
  const { status, stdout, stderr } = spawnSync(program, [...commandArgs, ...args], {
    encoding: "utf8",
    timeout: 20_000,
  });
  // Drop the JSON log lines, because they contain timestamps.
  const nonLogLines = stderr.split("\n").filter((line) => !line.startsWith("{"));
  // Some of etcd's messages lack a trailing newline.
  return { status, stdout: stdout.trimEnd(), stderr: nonLogLines.join("\n").trimEnd() };
}
