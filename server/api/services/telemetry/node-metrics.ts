import type { Node } from "../../../member/assembly/node.ts";
import type { Metrics } from "../../../lib/ports/metrics.ts";
import { registerConsensusMetrics } from "./consensus-metrics.ts";
import { registerDiskMetrics } from "./disk-metrics.ts";
import { registerHealthMetrics } from "./health-metrics.ts";
import { registerIdentityMetrics, type NodeIdentity } from "./identity-metrics.ts";
import { registerKeyValueMetrics } from "./key-value-metrics.ts";
import { registerLatencyMetrics } from "./latency-metrics.ts";
import { registerLeaseMetrics } from "./lease-metrics.ts";
import { registerLegacyStoreMetrics } from "./legacy-store-metrics.ts";
import { registerProxyMetrics } from "./proxy-metrics.ts";

/** Registers a member's metrics under etcd's names, so that etcd's alerts and dashboards work unchanged. */
export function registerNodeMetrics(node: Node, metrics: Metrics, identity: NodeIdentity): void {
  registerIdentityMetrics(node, metrics, identity);
  registerConsensusMetrics(node, metrics);
  registerKeyValueMetrics(node, metrics);
  registerLeaseMetrics(node, metrics);
  if (node.machine.compatibility.hasLatencyMetrics) registerLatencyMetrics(node, metrics);
  registerDiskMetrics(node, metrics);
  registerHealthMetrics(node, metrics);
  registerLegacyStoreMetrics(metrics, node.machine.compatibility);
  registerProxyMetrics(metrics);
}
