import { clusterConditions } from "../../../operator/plan/cluster/status/cluster-conditions.ts";
import type { Decision } from "../../../operator/plan/cluster/decision.ts";
import type { Observation } from "../../../operator/plan/cluster/observation.ts";
import { mustHold } from "./violation.ts";
import type { World } from "./world.ts";

/**
 * Checks that the status reports objects that differ from their desired state, and rejected writes. The operator writes
 * the status in every reconcile, so these rules hold as soon as it has observed the cluster.
 */
export function checkStatus(world: World, observation: Observation, decision: Decision): void {
  const { isDrifted, template, appliedTemplate, replicas, backedOff } = world;
  const isDifferent = isDrifted || (replicas !== undefined && template !== appliedTemplate);
  if (!isDifferent && backedOff.length === 0) return;
  const progressing = clusterConditions(observation, decision).find(({ type }) => type === "Progressing");
  mustHold(!isDifferent || progressing?.reason !== "AsWanted", "the status says AsWanted of a cluster that is not");
  const isRefusalReported = progressing?.status === "False" && progressing.reason === "ObjectRefused";
  mustHold(
    backedOff.length === 0 || isRefusalReported,
    `the status does not report that ${backedOff.join()} is refused`,
  );
}
