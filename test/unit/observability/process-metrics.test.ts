import { once } from "node:events";
import { connect, createServer, type AddressInfo } from "node:net";
import { Registry } from "@prometheus-io/client";
import { expect, test } from "vitest";
import { seriesValue } from "../../../operator/types/metrics-text.ts";
import { collectProcessMetrics } from "../../../server/observability/process-metrics.ts";

const BYTES = 1_000_000;

test.runIf(process.platform === "linux")(
  "the network counters grow with the traffic, as in Go's collector",
  async () => {
    const registry = new Registry();
    collectProcessMetrics(registry);
    const before = await registry.metrics();
    const server = createServer((socket) => socket.resume()).listen(0, "127.0.0.1");
    await once(server, "listening");
    await once(
      connect((server.address() as AddressInfo).port, "127.0.0.1")
        .end(Buffer.alloc(BYTES))
        .resume(),
      "close",
    );
    server.close();
    const after = await registry.metrics();
    for (const name of ["process_network_receive_bytes_total", "process_network_transmit_bytes_total"])
      expect(seriesValue(after, name)! - seriesValue(before, name)!).toBeGreaterThan(BYTES);
    expect(seriesValue(after, "process_virtual_memory_max_bytes")).toBeGreaterThan(process.memoryUsage.rss());
  },
);
