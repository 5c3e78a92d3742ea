import type { Metrics } from "../../../lib/ports/metrics.ts";
import type { CacheCounts } from "../services/kv-proxy.ts";
import type { WatchRanges } from "../watch/watch-ranges.ts";

/**
 * Registers the metrics for caching and watch coalescing. The names and metric types are etcd's, which is why some
 * gauges end in `_total`. Coalescing means that several watchers share one watch on the cluster.
 */
export function registerProxyMetrics(metrics: Metrics, cache: CacheCounts, watches: WatchRanges): void {
  metrics.gaugeFunc("etcd_grpc_proxy_cache_hits_total", "Total number of cache hits", () => cache.hits);
  metrics.gaugeFunc("etcd_grpc_proxy_cache_misses_total", "Total number of cache misses", () => cache.misses);
  metrics.gaugeFunc("etcd_grpc_proxy_cache_keys_total", "Total number of keys/ranges cached", () => cache.keys);
  metrics.gaugeFunc(
    "etcd_grpc_proxy_watchers_coalescing_total",
    "Total number of current watchers coalescing",
    () => watches.coalescedWatchers,
  );
  metrics.counterFunc("etcd_grpc_proxy_events_coalescing_total", "Total number of events coalescing", () => [
    { labels: {}, value: watches.coalescedEvents },
  ]);
}
