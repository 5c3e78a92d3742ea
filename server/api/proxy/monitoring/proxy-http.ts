import type { IncomingMessage, ServerResponse } from "node:http";
import { scrapeResponse, type MetricsText } from "../../../observability/metrics/scrape-response.ts";
import type { Logger } from "../../../lib/ports/logger.ts";
import type { Health } from "./proxy-health.ts";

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
      return serveMetrics(await sources.memberMetrics(), request, response);
    case "/proxy/metrics":
      return serveMetrics(await sources.proxyMetrics(), request, response);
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

async function serveMetrics(metrics: MetricsText, request: IncomingMessage, response: ServerResponse): Promise<void> {
  const { headers, body } = await scrapeResponse(metrics, request.headers);
  response.writeHead(200, headers).end(body);
}

function send(response: ServerResponse, code: number, contentType: string, body: string): void {
  response.writeHead(code, { "Content-Type": contentType, "Content-Length": Buffer.byteLength(body) });
  response.end(body);
}
