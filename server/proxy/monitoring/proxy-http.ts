import type { IncomingMessage, ServerResponse } from "node:http";
import type { Logger } from "../../ports/logger.ts";
import type { Health } from "./proxy-health.ts";

/** Metrics in the Prometheus text format, and their content type. */
export interface MetricsText {
  readonly contentType: string;
  readonly text: string;
}

/** The data sources for a proxy's plain HTTP endpoints. */
export interface ProxyHttpSources {
  /** Checks the health of the cluster. */
  readonly health: () => Promise<Health>;
  /** Checks the health of the proxy itself. */
  readonly proxyHealth: () => Promise<Health>;
  /** Returns the metrics of a member of the cluster. */
  readonly memberMetrics: () => Promise<MetricsText>;
  /** Returns the metrics of the proxy. */
  readonly proxyMetrics: () => Promise<MetricsText>;
  readonly logger: Logger;
}

/**
 * Serves `/health` and `/metrics` for the cluster, and `/proxy/health` and `/proxy/metrics` for the proxy, as etcd
 * does.
 */
export function proxyHttp(sources: ProxyHttpSources) {
  return (request: IncomingMessage, response: ServerResponse): Promise<void> =>
    route(sources, request, response).catch((error: unknown) => {
      sources.logger.warn("failed to serve an HTTP request", { url: request.url, error: String(error) });
      send(response, 500, TEXT_CONTENT_TYPE, "Internal server error\n");
    });
}

const TEXT_CONTENT_TYPE = "text/plain; charset=utf-8";

async function route(sources: ProxyHttpSources, request: IncomingMessage, response: ServerResponse): Promise<void> {
  switch ((request.url ?? "/").split("?", 1)[0] ?? "") {
    case "/health":
      await serveHealth(sources, sources.health, request, response);
      return;
    case "/proxy/health":
      await serveHealth(sources, sources.proxyHealth, request, response);
      return;
    case "/metrics":
      return serveMetrics(await sources.memberMetrics(), response);
    case "/proxy/metrics":
      return serveMetrics(await sources.proxyMetrics(), response);
    default:
      send(response, 404, TEXT_CONTENT_TYPE, "404 page not found\n");
  }
}

async function serveHealth(
  { logger }: ProxyHttpSources,
  checkHealth: () => Promise<Health>,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  if (request.method !== "GET") {
    response.setHeader("Allow", "GET");
    send(response, 405, TEXT_CONTENT_TYPE, "Method Not Allowed\n");
    return;
  }
  const health = await checkHealth();
  const output = JSON.stringify(health);
  if (health.health === "true") return send(response, 200, TEXT_CONTENT_TYPE, output);
  logger.warn("/health error", { output, "status-code": 503 });
  send(response, 503, TEXT_CONTENT_TYPE, `${output}\n`);
}

function serveMetrics({ contentType, text }: MetricsText, response: ServerResponse): void {
  send(response, 200, contentType, text);
}

function send(response: ServerResponse, code: number, contentType: string, body: string): void {
  response.writeHead(code, { "Content-Type": contentType, "Content-Length": Buffer.byteLength(body) });
  response.end(body);
}
