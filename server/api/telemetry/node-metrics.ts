import type { Node } from "../../node/node.ts";
import type { Metrics } from "../../ports/metrics.ts";
import { observeConsensus } from "./consensus-metrics.ts";
import { observeDisk } from "./disk-metrics.ts";
import { observeHealth } from "./health-metrics.ts";
import { observeIdentity, type NodeIdentity } from "./identity-metrics.ts";
import { observeKeyValues } from "./key-value-metrics.ts";
import { observeLatencies } from "./latency-metrics.ts";
import { observeLeases } from "./lease-metrics.ts";
import { observeLegacyStore } from "./legacy-store-metrics.ts";
import { observeProxyNames } from "./proxy-metrics.ts";

/** What etcd's alerts and dashboards ask of a member, under etcd's names. */
export function observeNode(node: Node, metrics: Metrics, identity: NodeIdentity): void {
  observeIdentity(node, metrics, identity);
  observeConsensus(node, metrics);
  observeKeyValues(node, metrics);
  observeLeases(node, metrics);
  if (node.machine.compatibility.hasLatencyMetrics) observeLatencies(node, metrics);
  observeDisk(node, metrics);
  observeHealth(node, metrics);
  observeLegacyStore(metrics, node.machine.compatibility);
  observeProxyNames(metrics);
}
