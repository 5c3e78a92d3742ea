import type { IncomingMessage, ServerResponse } from "node:http";
import { CHECK_NAMES, type CheckName, type CheckResult } from "../services/admin/health-checks.ts";
import { scrapeResponse, type MetricsText } from "../../observability/metrics/scrape-response.ts";
import { requestWork } from "../../lib/scheduling/request-work.ts";
import type { HttpHandler } from "./access-control.ts";

/** URLs are limited because Node takes seconds to parse a one-megabyte query. */
const MAX_URL_LENGTH = 8 * 1024;

const PEER_LINKS_CHECK = "peer_links";
const THREADS_CHECK = "io_threads";
const SHUTDOWN_CHECK = "shutdown";
const STOPPING: CheckResult = { isHealthy: false, reason: "this member is stopping" };

/** The data sources for health probes and metrics scrapes. */
export interface ProbeSources {
  readonly health: (options: {
    readonly isSerializable: boolean;
    readonly excludedAlarms: ReadonlySet<string>;
  }) => Promise<CheckResult>;
  readonly check: (name: CheckName, probe: "livez" | "readyz") => Promise<CheckResult>;
  /** Whether the member has begun its stop. /readyz and /health then fail, and /livez does not. */
  readonly isStopping: () => boolean;
  /** An additional check of /readyz, which only a member in a pod has. */
  readonly checkPeerLinks?: (() => CheckResult) | undefined;
  /** An additional check of all three probes, which only a member with I/O threads has. */
  readonly checkThreads?: (() => Promise<CheckResult>) | undefined;
  /** The Prometheus text and its content type. */
  readonly metrics: () => Promise<MetricsText>;
}

/** The data sources for the plain HTTP endpoints on the client port. */
export interface HttpSources extends ProbeSources {
  readonly version: () => { readonly etcdserver: string; readonly etcdcluster: string; readonly storage: string };
  /** The process and Raft variables for /debug/vars. Undefined if they are not available yet. */
  readonly debugVariables?: () => Readonly<Record<string, unknown>>;
}

/** The data sources, some of which are optional. An endpoint whose source is missing returns 404. */
type Sources = Omit<ProbeSources, "metrics"> & Partial<HttpSources>;

/**
 * Serves `/health`, `/livez`, `/readyz`, `/metrics`, `/version` and `/debug/vars`, with etcd's bodies and status codes.
 */
export function httpHandler(sources: Sources): HttpHandler {
  return (request, response) => route(sources, request, response);
}

async function route(sources: Sources, request: IncomingMessage, response: ServerResponse): Promise<void> {
  const { url = "/" } = request;
  if (url.length > MAX_URL_LENGTH) return send(response, 414, "text/plain; charset=utf-8", "Request URI Too Long\n");
  const [path = ""] = url.split("?", 1);
  const query = new URLSearchParams(url.slice(path.length));
  const [, endpoint = "", subpath] = path.split("/");
  if (subpath === "") return notFound(response);
  switch (endpoint) {
    case "version":
      if (!sources.version) return notFound(response);
      if (requireGet(request, response)) send(response, 200, "application/json", JSON.stringify(sources.version()));
      return;
    case "health":
      if (requireGet(request, response)) await serveHealth(sources, query, response);
      return;
    case "livez":
    case "readyz":
      if (requireGet(request, response)) await serveProbe(sources, endpoint, subpath, query, response);
      return;
    case "metrics": {
      if (!sources.metrics) return notFound(response);
      if (!requireGet(request, response)) return;
      const { headers, body } = await scrapeResponse(await sources.metrics(), request.headers);
      // Concurrent scrapes all receive the result at the same time, so spread their responses over event-loop
      // iterations.
      await requestWork.next();
      response.writeHead(200, headers).end(body);
      return;
    }
    case "debug": {
      if (subpath !== "vars" || !sources.debugVariables) return notFound(response);
      if (!requireGet(request, response)) return;
      send(response, 200, "application/json; charset=utf-8", `${variablesText(sources.debugVariables())}\n`);
      return;
    }
    default:
      notFound(response);
  }
}

function notFound(response: ServerResponse): void {
  send(response, 404, "text/plain; charset=utf-8", "404 page not found\n");
}

/** Formats one variable per line, as Go's expvar does. */
function variablesText(variables: Readonly<Record<string, unknown>>): string {
  const lines = Object.entries(variables).map(([name, value]) => `${JSON.stringify(name)}: ${JSON.stringify(value)}`);
  return `{\n${lines.join(",\n")}\n}`;
}

async function serveHealth(sources: Sources, query: URLSearchParams, response: ServerResponse): Promise<void> {
  const options = {
    isSerializable: query.get("serializable") === "true",
    excludedAlarms: new Set(query.getAll("exclude")),
  };
  const own = sources.isStopping() ? STOPPING : await sources.checkThreads?.();
  const { isHealthy, reason } = own?.isHealthy === false ? own : await sources.health(options);
  const body = JSON.stringify({ health: String(isHealthy), reason });
  send(response, isHealthy ? 200 : 503, "application/json", body);
}

async function serveProbe(
  sources: Sources,
  probe: "livez" | "readyz",
  requestedCheck: string | undefined,
  query: URLSearchParams,
  response: ServerResponse,
): Promise<void> {
  const checks = new Map<string, () => CheckResult | Promise<CheckResult>>(
    CHECK_NAMES[probe].map((name) => [name, () => sources.check(name, probe)]),
  );
  if (probe === "readyz" && sources.checkPeerLinks) checks.set(PEER_LINKS_CHECK, sources.checkPeerLinks);
  if (sources.checkThreads) checks.set(THREADS_CHECK, sources.checkThreads);
  if (probe === "readyz" && sources.isStopping()) checks.set(SHUTDOWN_CHECK, () => STOPPING);
  const excluded = new Set(query.getAll("exclude"));
  const selected = [...checks].filter(([name]) =>
    requestedCheck === undefined ? !excluded.has(name) : name === requestedCheck,
  );
  if (selected.length === 0 && requestedCheck !== undefined) {
    send(response, 404, "text/plain; charset=utf-8", "404 page not found\n");
    return;
  }
  const lines: string[] = [];
  let isHealthy = true;
  for (const [name, check] of selected) {
    const result = await check();
    isHealthy &&= result.isHealthy;
    lines.push(result.isHealthy ? `[+]${name} ok\n` : `[-]${name} failed: ${result.reason}\n`);
  }
  const isVerbose = query.has("verbose") || !isHealthy;
  const body = `${isVerbose ? lines.join("") : ""}${isHealthy ? "ok\n" : ""}`;
  send(response, isHealthy ? 200 : 503, "text/plain; charset=utf-8", body);
}

function requireGet(request: IncomingMessage, response: ServerResponse): boolean {
  if (request.method === "GET" || request.method === "HEAD") return true;
  response.setHeader("Allow", "GET");
  send(response, 405, "text/plain; charset=utf-8", "Method Not Allowed\n");
  return false;
}

function send(response: ServerResponse, code: number, contentType: string, body: string): void {
  response.writeHead(code, { "Content-Type": contentType, "Content-Length": Buffer.byteLength(body) });
  response.end(body);
}
