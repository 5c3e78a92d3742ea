import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { scrapeResponse } from "../../server/observability/metrics/scrape-response.ts";
import type { Registry } from "./registry.ts";

/** A named health check. `check` returns the reason for a failure, or undefined if it passes. */
export interface HealthCheck {
  readonly name: string;
  readonly check: () => string | undefined;
}

/** An address to listen on. Port 0 selects any free port. */
export interface ListenAddress {
  readonly host: string;
  readonly port: number;
}

/** The options of a `HealthServer`. An undefined address disables its endpoints. Equal addresses share a listener. */
export interface HealthServerOptions {
  readonly metricsAddress: ListenAddress | undefined;
  readonly healthAddress: ListenAddress | undefined;
  readonly registry: Registry;
  /** The checks for `/healthz`. A failure means that the process should be killed. */
  readonly livenessChecks: readonly HealthCheck[];
  /** The checks for `/readyz`. A failure means that the process is not ready yet. */
  readonly readinessChecks: readonly HealthCheck[];
}

/** Thrown if the server cannot listen on an address. The message is meant for the user who configured it. */
export class ListenError extends Error {
  override readonly name = "ListenError";
}

type Route = (response: ServerResponse) => void;
type Routes = Readonly<Record<string, Route>>;

/** Serves `/metrics`, `/healthz` and `/readyz`. */
export class HealthServer {
  readonly #options: HealthServerOptions;
  readonly #servers: Server[] = [];

  constructor(options: HealthServerOptions) {
    this.#options = options;
  }

  /** Starts listening. Returns the bound addresses, with the metrics address first. */
  async start(): Promise<readonly AddressInfo[]> {
    const { metricsAddress, healthAddress, registry, livenessChecks, readinessChecks } = this.#options;
    const metrics: Routes = { "/metrics": (response) => void scrape(registry, response) };
    const health: Routes = {
      "/healthz": (response) => respondWithChecks(livenessChecks, response),
      "/readyz": (response) => respondWithChecks(readinessChecks, response),
    };
    const isShared = isSameAddress(metricsAddress, healthAddress);
    if (metricsAddress)
      await this.#listen("--metrics-addr", metricsAddress, isShared ? { ...metrics, ...health } : metrics);
    if (healthAddress && !isShared) await this.#listen("--health-addr", healthAddress, health);
    return this.#servers.map((server) => server.address() as AddressInfo);
  }

  /** Stops listening and closes all connections. */
  async stop(): Promise<void> {
    await Promise.all(
      this.#servers.splice(0).map((server) => {
        const closed = new Promise<void>((resolve) => void server.close(() => resolve()));
        server.closeAllConnections();
        return closed;
      }),
    );
  }

  async #listen(flag: string, { host, port }: ListenAddress, routes: Routes): Promise<void> {
    const server = createServer((request, response) => route(routes, request, response));
    await new Promise<void>((resolve, reject) => {
      server.once("error", (cause) =>
        reject(new ListenError(`cannot listen on ${flag} ${host}:${String(port)}: ${cause.message}`, { cause })),
      );
      server.listen(port, host === "" ? undefined : host, resolve);
    });
    this.#servers.push(server);
  }
}

function route(routes: Routes, request: IncomingMessage, response: ServerResponse): void {
  const path = (request.url ?? "/").split("?")[0] ?? "/";
  const handler = Object.hasOwn(routes, path) ? routes[path] : undefined;
  if (!handler) {
    response
      .writeHead(404, { "Content-Type": "text/plain" })
      .end(`not found; available paths: ${Object.keys(routes).join(", ")}\n`);
  } else if (request.method !== "GET" && request.method !== "HEAD") {
    response.writeHead(405, { Allow: "GET, HEAD" }).end();
  } else {
    handler(response);
  }
}

async function scrape(registry: Registry, response: ServerResponse): Promise<void> {
  const { headers, body } = await scrapeResponse(await registry.text(), response.req.headers);
  response.writeHead(200, headers).end(body);
}

/** Runs the checks and responds with one line for each, in the format of Kubernetes' own components. */
function respondWithChecks(checks: readonly HealthCheck[], response: ServerResponse): void {
  const results = checks.map(({ name, check }) => ({ name, problem: check() }));
  const isHealthy = results.every(({ problem }) => problem === undefined);
  const lines = results.map(({ name, problem }) =>
    problem === undefined ? `[+]${name} ok` : `[-]${name}: ${problem}`,
  );
  const text = `${[...lines, isHealthy ? "ok" : "failed"].join("\n")}\n`;
  response.writeHead(isHealthy ? 200 : 503, { "Content-Type": "text/plain; charset=utf-8" }).end(text);
}

function isSameAddress(left: ListenAddress | undefined, right: ListenAddress | undefined): boolean {
  return left !== undefined && left.host === right?.host && left.port === right.port && left.port !== 0;
}
