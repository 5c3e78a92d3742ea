import type { Registry } from "prom-client";
import { registerCallbackMetric } from "./callback-metric.ts";

const METRICS = [
  ["os_fd_used", "The number of used file descriptors.", "process_open_fds"],
  ["os_fd_limit", "The file descriptor limit.", "process_max_fds"],
] as const;

/**
 * Exports the number of open file descriptors and their limit under etcd's metric names. The values come from the
 * standard Prometheus process metrics.
 */
export function collectFileDescriptors(registry: Registry): void {
  for (const [name, help, source] of METRICS) {
    registerCallbackMetric(registry, {
      name,
      help,
      type: "gauge",
      read: async () =>
        (await registry.getSingleMetric(source)?.get())?.values.map(({ value }) => ({ labels: {}, value })) ?? [],
    });
  }
}
