import { once } from "node:events";
import { connect, createServer, type AddressInfo } from "node:net";
import { expect, test } from "vitest";
import { seriesValue } from "#/operator/types/metrics-text.ts";
import { registerKernelMetrics } from "#/server/observability/metrics/kernel-metrics.ts";
import { prometheusMetrics } from "#/server/observability/metrics/prometheus-metrics.ts";

const BYTES = 1_000_000;

test("the network counters grow with the traffic, as in Go's collector", async () => {
  const metrics = prometheusMetrics();
  registerKernelMetrics(metrics);
  const before = (await metrics.text()).text;
  const server = createServer((socket) => socket.resume()).listen(0, "127.0.0.1");
  await once(server, "listening");
  await once(
    connect((server.address() as AddressInfo).port, "127.0.0.1")
      .end(Buffer.alloc(BYTES))
      .resume(),
    "close",
  );
  server.close();
  const after = (await metrics.text()).text;
  for (const name of ["process_network_receive_bytes_total", "process_network_transmit_bytes_total"])
    expect(seriesValue(after, name)! - seriesValue(before, name)!).toBeGreaterThan(BYTES);
  expect(seriesValue(after, "process_virtual_memory_max_bytes")).toBeGreaterThan(process.memoryUsage.rss());
});
