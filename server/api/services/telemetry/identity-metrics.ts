import { hexId } from "../../../lib/base/ids.ts";
import { KVORUM_VERSION } from "../../../lib/base/versions.ts";
import type { Node } from "../../../member/assembly/node.ts";
import type { Metrics } from "../../../lib/ports/metrics.ts";
import { registerRows } from "./metric-rows.ts";

/** The process information that the metrics report but that `Node` does not hold. */
export interface NodeIdentity {
  /** The runtime and its version, such as "node v26.0.0". */
  readonly runtime: string;
  readonly features: readonly { readonly name: string; readonly stage: string; readonly isEnabled: boolean }[];
}

/**
 * Registers the info metrics: versions, member ID, feature gates and known peers. Their labels carry the information.
 * The value is 1, or 0 for a disabled feature.
 */
export function registerIdentityMetrics(node: Node, metrics: Metrics, { runtime, features }: NodeIdentity): void {
  registerRows(metrics, {
    gauges: [
      [
        "etcd_server_version",
        "Which version is running. 1 for 'server_version' label with current version.",
        infoGauge({ server_version: node.machine.compatibility.version }),
      ],
      [
        "etcd_server_go_version",
        "The server's runtime, which is Node.js instead of Go. Always 1, with " +
          "the version in the 'server_go_version' label.",
        infoGauge({ server_go_version: runtime }),
      ],
      [
        "etcd_server_id",
        "Server or member ID in hexadecimal format. 1 for 'server_id' label with current ID.",
        infoGauge({ server_id: hexId(node.selfId) }),
      ],
      [
        "etcd_cluster_version",
        "Which version is running. 1 for 'cluster_version' label with current cluster version",
        () => clusterVersion(node),
      ],
      [
        "etcd_server_feature_enabled",
        "Whether or not a feature is enabled. 1 is enabled, 0 is not.",
        () => features.map(({ name, stage, isEnabled }) => ({ labels: { name, stage }, value: Number(isEnabled) })),
      ],
      ["etcd_network_known_peers", "The current number of known peers.", () => knownPeers(node)],
      ["kvorum_build_info", "The running release of Kvorum.", infoGauge({ version: KVORUM_VERSION })],
    ],
  });
}

function infoGauge(labels: Readonly<Record<string, string>>) {
  return () => [{ labels, value: 1 }];
}

function clusterVersion({ machine: { membership } }: Node) {
  if (membership.clusterVersion === undefined) return [];
  const version = membership.clusterVersion.split(".").slice(0, 2).join(".");
  return [{ labels: { cluster_version: version }, value: 1 }];
}

/** Returns a series for every member, including this one, as etcd does. */
function knownPeers({ selfId, machine: { membership } }: Node) {
  return membership.members.map(({ id }) => ({ labels: { Local: hexId(selfId), Remote: hexId(id) }, value: 1 }));
}
