import { sendOperatorReport } from "../../etcd/identity.ts";
import type { Decision } from "../../plan/cluster/decision.ts";
import { operatorReport } from "../../plan/cluster/partner/operator-report.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import type { ControllerDependencies } from "../controller-dependencies.ts";
import { clusterPeers } from "./cluster-clients.ts";
import type { Observed } from "./observe/observe-cluster.ts";
import { peerEndpoint } from "./observe/probe-members.ts";

/**
 * Leaves the report for the partner's operator with each pod that has just responded. A failed delivery needs no
 * handling: every reconcile repeats it, and the partner reports a missing or an old one.
 */
export async function publishReport(
  dependencies: Pick<ControllerDependencies, "requestPeer" | "informers">,
  cluster: EtcdCluster,
  { observation, objects }: Observed,
  decision: Decision,
): Promise<void> {
  const report = operatorReport(observation, decision);
  if (!report) return;
  const responding = observation.pods.filter(({ process }) => process.kind !== "Unreachable");
  const urls = objects.pods
    .filter(({ pod }) => responding.some(({ uid }) => uid === pod.metadata.uid))
    .flatMap(({ pod }) => peerEndpoint(pod) ?? []);
  await Promise.all(urls.map((url) => sendOperatorReport(url, report, clusterPeers(dependencies, cluster))));
}
