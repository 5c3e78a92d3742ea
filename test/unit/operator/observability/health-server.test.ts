import { afterEach, expect, test } from "vitest";
import { HealthServer, type HealthCheck, type HealthServerOptions } from "#/operator/observability/health-server.ts";
import { Registry } from "#/operator/observability/registry.ts";

const anyPort = { host: "127.0.0.1", port: 0 };
const servers: HealthServer[] = [];
afterEach(async () => {
  await Promise.all(servers.splice(0).map((server) => server.stop()));
});

async function serve(options: Partial<HealthServerOptions>): Promise<readonly string[]> {
  const registry = new Registry();
  registry.counter("seen_total", "Seen.").add(2);
  const server = new HealthServer({
    metricsAddress: anyPort,
    healthAddress: anyPort,
    registry,
    livenessChecks: [],
    readinessChecks: [],
    ...options,
  });
  servers.push(server);
  const addresses = await server.start();
  return addresses.map(({ port }) => `http://127.0.0.1:${String(port)}`);
}

async function get(url: string, method = "GET"): Promise<string> {
  const response = await fetch(url, { method });
  return `${String(response.status)} ${await response.text()}`;
}

const passingCheck: HealthCheck = { name: "ping", check: () => undefined };

test("serves metrics and health checks on separate addresses", async () => {
  const [metrics, health] = await serve({ livenessChecks: [passingCheck] });
  expect(await get(`${metrics!}/metrics`)).toContain("seen_total 2");
  expect(await get(`${health!}/healthz`)).toBe("200 [+]ping ok\nok\n");
  expect(await get(`${health!}/readyz?verbose`)).toBe("200 ok\n");
  expect(await get(`${health!}/metrics`)).toBe("404 not found; available paths: /healthz, /readyz\n");
  expect(await get(`${health!}/constructor`)).toMatch(/^404/);
  expect(await get(`${health!}/healthz`, "POST")).toMatch(/^405/);
});

test("responds with 503 and the problem while a check fails, and with 200 once it passes", async () => {
  let problem: string | undefined = "pods are not listed yet";
  const [, health] = await serve({
    livenessChecks: [passingCheck],
    readinessChecks: [passingCheck, { name: "informers", check: () => problem }],
  });
  expect(await get(`${health!}/readyz`)).toBe("503 [+]ping ok\n[-]informers: pods are not listed yet\nfailed\n");
  expect(await get(`${health!}/healthz`)).toMatch(/^200/);
  problem = undefined;
  expect(await get(`${health!}/readyz`)).toBe("200 [+]ping ok\n[+]informers ok\nok\n");
});

test("serves metrics and health checks on a shared address, and does not listen if no address is set", async () => {
  const [healthUrl] = await serve({ metricsAddress: undefined });
  expect(await get(`${healthUrl!}/healthz`)).toMatch(/^200/);
  const { port } = new URL(healthUrl!);
  await servers.pop()!.stop();
  const shared = { host: "127.0.0.1", port: Number(port) };
  const addresses = await serve({ metricsAddress: shared, healthAddress: shared });
  expect(addresses.length).toBe(1);
  expect(await get(`${addresses[0]!}/healthz`)).toMatch(/^200/);
  expect(await get(`${addresses[0]!}/metrics`)).toMatch(/^200/);
  expect(await serve({ metricsAddress: undefined, healthAddress: undefined })).toEqual([]);
});

test("names the flag in the error for an address that is in use", async () => {
  const [usedUrl] = await serve({});
  const { port } = new URL(usedUrl!);
  await expect(serve({ healthAddress: { host: "127.0.0.1", port: Number(port) } })).rejects.toThrow(
    `cannot listen on --health-addr 127.0.0.1:${port}`,
  );
});

test("compresses the metrics for a scraper that accepts gzip", async () => {
  const [metrics] = await serve({});
  const response = await fetch(`${metrics!}/metrics`, { headers: { "Accept-Encoding": "gzip" } });
  expect(response.headers.get("content-encoding")).toBe("gzip");
  expect(await response.text()).toContain("seen_total 2");
});
