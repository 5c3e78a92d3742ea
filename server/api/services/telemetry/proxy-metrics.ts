import type { Metrics } from "../../../lib/ports/metrics.ts";
import { registerRows } from "./metric-rows.ts";

const NO_PROXY = "Always 0 on a member. Only `etcd grpc-proxy` sets this metric.";

/**
 * Registers the gRPC proxy's metrics, which are always 0 on a member. Every etcd member exposes them, because etcd's
 * server and proxy are one binary.
 */
export function registerProxyMetrics(metrics: Metrics): void {
  registerRows(metrics, {
    counters: [["etcd_grpc_proxy_events_coalescing_total", NO_PROXY, () => 0]],
    gauges: [
      ["etcd_grpc_proxy_cache_hits_total", NO_PROXY, () => 0],
      ["etcd_grpc_proxy_cache_keys_total", NO_PROXY, () => 0],
      ["etcd_grpc_proxy_cache_misses_total", NO_PROXY, () => 0],
      ["etcd_grpc_proxy_watchers_coalescing_total", NO_PROXY, () => 0],
    ],
  });
}
