import { sendOperatorReport } from "../../etcd/identity.ts";
import { isSame } from "../../kube/merge-patch.ts";
import type { Decision } from "../../plan/cluster/decision.ts";
import { operatorReport, REPORT_RENEWAL_MS } from "../../plan/cluster/partner/operator-report.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import type { OperatorReport, ReceivedReport } from "../../types/cluster/operator-report.ts";
import type { ControllerDependencies } from "../controller-dependencies.ts";
import { clusterPeers } from "./cluster-clients.ts";
import { archivedAtSite } from "./hold-compaction.ts";
import type { Observed } from "./observe/observe-cluster.ts";
import { peerEndpoint } from "./observe/probe-members.ts";

/**
 * Leaves the report for the partner's operator with each pod that has just responded without a recent copy of it. A
 * failed delivery needs no handling: the next reconcile repeats it, and the partner reports a missing or an old one.
 */
export async function publishReport(
  dependencies: Pick<ControllerDependencies, "requestPeer" | "informers">,
  cluster: EtcdCluster,
  { observation, probes }: Observed,
  decision: Decision,
): Promise<void> {
  const findings = operatorReport(observation, decision);
  if (!findings) return;
  const report = { ...findings, ...archiveReport(dependencies, cluster) };
  const urls = probes
    .filter(({ process, report: kept }) => process.kind !== "Unreachable" && !isRecentCopy(kept, report))
    .flatMap(({ pod }) => peerEndpoint(pod) ?? []);
  await Promise.all(urls.map((url) => sendOperatorReport(url, report, clusterPeers(dependencies, cluster))));
}

function archiveReport(
  dependencies: Pick<ControllerDependencies, "informers">,
  cluster: EtcdCluster,
): Pick<OperatorReport, "archived"> {
  const clusterId = cluster.status?.clusterID;
  if (clusterId === undefined) return {};
  const revision = archivedAtSite(dependencies, cluster, clusterId);
  return revision === undefined ? {} : { archived: { clusterId, revision } };
}

function isRecentCopy(kept: ReceivedReport | undefined, report: OperatorReport): boolean {
  return kept !== undefined && kept.ageMs < REPORT_RENEWAL_MS && isSame(kept, { ...report, ageMs: kept.ageMs });
}
