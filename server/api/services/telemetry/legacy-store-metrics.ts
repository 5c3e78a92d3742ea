import type { Compatibility } from "../../../lib/base/compatibility.ts";
import type { Metrics } from "../../../lib/ports/metrics.ts";
import { registerRows } from "./metric-rows.ts";

const NO_STORE = "Always 0, because Kvorum has no v2 store.";

/**
 * Registers the metrics of etcd's v2 store, in which etcd still keeps its members. Kvorum has no such store, so they
 * are always 0.
 */
export function registerLegacyStoreMetrics(metrics: Metrics, { hasV2StoreMetrics }: Compatibility): void {
  if (hasV2StoreMetrics) {
    registerRows(metrics, {
      counters: [
        ["etcd_debugging_store_reads_total", NO_STORE, zeroSeries("getRecursive")],
        ["etcd_debugging_store_writes_total", NO_STORE, zeroSeries("set")],
      ],
    });
  }
  registerRows(metrics, {
    counters: [
      ["etcd_debugging_store_expires_total", NO_STORE, () => 0],
      ["etcd_debugging_store_watch_requests_total", NO_STORE, () => 0],
    ],
    gauges: [["etcd_debugging_store_watchers", NO_STORE, () => 0]],
  });
}

function zeroSeries(action: string) {
  return () => [{ labels: { action }, value: 0 }];
}
