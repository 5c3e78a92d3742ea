import { once } from "node:events";
import { globSync, readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { connect, type IncomingHttpHeaders } from "node:http2";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { sampleLines } from "#/operator/types/metrics-text.ts";
import { freePorts } from "#/test/support/network/free-ports.ts";
import { atEnd } from "#/test/support/harness/lifetime.ts";
import { tempFolder } from "#/test/support/harness/temp-folder.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import { startProcess } from "#/test/support/processes/start-process.ts";
import { bootstrapPod, startBuiltMember } from "./members.ts";

/** Routes that the sources do not spell out as one string. */
const COMPOSED_PATHS = ["/health", "/livez", "/readyz", "/livez/serializable_read", "/debug/vars", "/v3beta/kv/range"];
const ROUTE_TIMEOUT_MS = 30_000;
const UNIMPLEMENTED = "12";

/** Runs the programs of a built tree and lists the routes, gRPC methods and metrics that they serve. */
export async function servedInterfaces(root: string): Promise<readonly string[]> {
  const paths = findPaths(root);
  const [methods, routes] = [paths.filter(isMethod), paths.filter((path) => !isMethod(path))];
  const [member, pod, operator] = await Promise.all([startBuiltMember(root), bootstrapPod(root), startOperator(root)]);
  const proxy = await startProxy(root, member.clientUrl);
  await member.client.put("key", "value");
  return [
    ...(await metricLines("member", `${member.clientUrl}/metrics`)),
    ...(await metricLines("proxy", `${proxy}/proxy/metrics`)),
    ...(await metricLines("operator", `${operator}/metrics`)),
    ...(await methodLines(member.clientUrl, methods)),
    ...(await routeLines("client", member.clientUrl, routes)),
    ...(await routeLines("peer", member.listenPeerUrl, routes)),
    ...(await routeLines("pod-peer", pod.server.listenPeerUrl, routes)),
    ...(await routeLines("proxy", proxy, routes)),
    ...(await routeLines("operator", operator, routes)),
  ];
}

/**
 * Returns every string in the sources that looks like a path, plus `COMPOSED_PATHS`. The caller finds out which of them
 * are routes by requesting each one.
 */
function findPaths(root: string): readonly string[] {
  const sources = globSync(["server/**/*.ts", "operator/observability/*.ts"], { cwd: root });
  const found = sources.flatMap(
    (name) => readFileSync(join(root, name), "utf8").match(/(?<=")\/\w[\w./-]*(?=")/g) ?? [],
  );
  return [...new Set([...found, ...COMPOSED_PATHS])];
}

function isMethod(path: string): boolean {
  return /^\/[\w.]+\.[A-Z]\w*\/[A-Z]\w*$/.test(path);
}

/**
 * Lists the paths that a port serves. The request bodies are malformed, so that no route changes anything. The watch
 * route gets a valid body, because it does not respond otherwise.
 */
async function routeLines(port: string, url: string, paths: readonly string[]): Promise<readonly string[]> {
  const lines: string[] = [];
  for (const path of paths) {
    const body = path === "/v3/watch" ? '{"create_request":{"key":"AA=="}}' : "malformed";
    const request = path.startsWith("/v3") ? { method: "POST", body } : {};
    const signal = AbortSignal.timeout(ROUTE_TIMEOUT_MS);
    const response = await fetch(url + path, { ...request, signal, redirect: "manual" }).catch((cause: unknown) => {
      throw new Error(`no response for ${path} on the ${port} port`, { cause });
    });
    await response.body?.cancel();
    if (response.status !== 404) lines.push(`route ${port} ${path}`);
  }
  return lines;
}

async function methodLines(url: string, methods: readonly string[]): Promise<readonly string[]> {
  const session = connect(url);
  const lines: string[] = [];
  for (const method of methods) {
    const call = session.request({
      ":method": "POST",
      ":path": method,
      "content-type": "application/grpc",
      te: "trailers",
    });
    let status: unknown;
    const recordStatus = (headers: IncomingHttpHeaders): void => void (status ??= headers["grpc-status"]);
    // Send a one-byte message, which no decoder accepts.
    call
      .on("response", recordStatus)
      .on("trailers", recordStatus)
      .resume()
      .end(Buffer.of(0, 0, 0, 0, 1, 0xff));
    await once(call, "close");
    if (status !== UNIMPLEMENTED) lines.push(`rpc ${method}`);
  }
  session.close();
  return lines;
}

/**
 * Lists the names and types of the metrics, and the labels that appear in a short run. Labels of runtime metrics are
 * skipped, because those metrics have samples only by chance.
 */
async function metricLines(program: string, url: string): Promise<readonly string[]> {
  const text = await (await fetch(url)).text();
  const lines = Array.from(text.matchAll(/^# TYPE (.*)$/gm), ([, family]) => `metric ${program} ${String(family)}`);
  for (const { name, labels = "" } of sampleLines(text)) {
    if (/^(?:nodejs|go)_/.test(name)) continue;
    for (const [label] of labels.matchAll(/(?<=^|",)\w+(?==")/g)) lines.push(`label ${program} ${name} ${label}`);
  }
  return lines;
}

function startProxy(root: string, endpoint: string): Promise<string> {
  return startProgram((address, folder) => [
    join(root, "dist/bin/etcd"),
    "grpc-proxy",
    "start",
    `--endpoints=${endpoint}`,
    `--listen-addr=${address}`,
    `--data-dir=${folder}`,
  ]);
}

/**
 * Starts an operator against a stub API server that is never ready. The operator still serves its probes and metrics.
 */
async function startOperator(root: string): Promise<string> {
  const api = createServer((_, response) => response.writeHead(503).end()).listen(0, "127.0.0.1");
  atEnd(() => api.close());
  await once(api, "listening");
  const cluster = {
    server: `http://127.0.0.1:${String((api.address() as AddressInfo).port)}`,
    "insecure-skip-tls-verify": true,
  };
  const kubeconfig = join(tempFolder(), "kubeconfig");
  const config = {
    clusters: [{ name: "stub", cluster }],
    users: [{ name: "stub", user: {} }],
    contexts: [{ name: "stub", context: { cluster: "stub", user: "stub", namespace: "default" } }],
    "current-context": "stub",
  };
  writeFileSync(kubeconfig, JSON.stringify({ apiVersion: "v1", kind: "Config", ...config }));
  return startProgram((address) => [
    join(root, "dist/bin/kvorum-operator"),
    "run",
    "--image=kvorum",
    `--kubeconfig=${kubeconfig}`,
    `--metrics-addr=${address}`,
    `--health-addr=${address}`,
  ]);
}

/** Starts a program and resolves with its URL once it responds there. */
async function startProgram(command: (address: string, folder: string) => readonly string[]): Promise<string> {
  const [address, folder] = [`127.0.0.1:${String((await freePorts(1))[0])}`, tempFolder()];
  const url = `http://${address}`;
  const program = startProcess(command(address, folder));
  await waitUntil(`${address} answers`, async () => (program.isRunning ? fetch(url).catch(() => undefined) : "exited"));
  if (!program.isRunning) throw new Error(`${program.name} exited:\n${program.lastLog()}`);
  return url;
}
