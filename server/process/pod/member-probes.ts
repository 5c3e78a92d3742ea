import type { CheckResult } from "../../api/services/admin/health-checks.ts";
import type { HttpSources } from "../../api/gateway/http-handler.ts";
import type { ScrapableMetrics } from "../../observability/metrics/prometheus-metrics.ts";
import type { PeerServer } from "../listeners/peer-server.ts";
import { nodeHttpSources } from "../lifecycle/node-services.ts";
import type { Phase } from "../operator-endpoints/phase.ts";
import type { ServicePresence } from "./service-presence.ts";

/**
 * Returns the data sources for the health, version and metrics endpoints of an operator-managed member, in every phase.
 *
 * Until the member is running, the readiness check fails and the liveness check passes. Restarting the pod would not
 * help a member that is waiting for a quorum or for the operator's permission to start.
 */
export function memberHttpSources(
  currentPhase: () => Phase,
  metrics: ScrapableMetrics,
  etcdVersion: string,
  links: Links,
): HttpSources {
  const sources = (): HttpSources => {
    const phase = currentPhase();
    return phase.kind === "running"
      ? nodeHttpSources(phase.node, metrics)
      : waitingSources(phase.message, metrics, etcdVersion);
  };
  return {
    version: () => sources().version(),
    health: (options) => sources().health(options),
    check: (name, probe) => sources().check(name, probe),
    isStopping: () => sources().isStopping(),
    checkPeerLinks: () => checkPeerLinks(currentPhase(), links),
    metrics: () => metrics.text(),
  };
}

interface Links {
  readonly peerServer: Pick<PeerServer, "unlinkedPeers">;
  readonly presence: ServicePresence;
}

function checkPeerLinks(phase: Phase, { peerServer, presence }: Links): CheckResult {
  if (phase.kind !== "running") return { isHealthy: false, reason: phase.message };
  if (phase.node.isLearner) return { isHealthy: false, reason: "the member is not a voter yet" };
  const voters = phase.node.machine.membership.members.filter(({ isLearner }) => !isLearner);
  return presence.checkLinks(peerServer.unlinkedPeers(voters.map(({ id }) => id)));
}

function waitingSources(message: string, metrics: ScrapableMetrics, etcdVersion: string): HttpSources {
  const unhealthy = { isHealthy: false, reason: message };
  return {
    version: () => ({ etcdserver: etcdVersion, etcdcluster: "not_decided", storage: "unknown" }),
    health: async () => unhealthy,
    // This is the only check of /livez. It passes, because having no data to read yet is not a failure.
    check: async (name) => (name === "serializable_read" ? { isHealthy: true, reason: "" } : unhealthy),
    isStopping: () => false,
    metrics: () => metrics.text(),
  };
}
