import type { Claim } from "../../../plan/cluster/observation.ts";
import type { Expansion } from "../../../plan/cluster/storage/claim-state.ts";
import { desiredVolumeSize } from "../../../resources/storage/volume-size.ts";
import type { EtcdCluster } from "../../../types/cluster/etcd-cluster.ts";
import { ANNOTATIONS } from "../../../types/names.ts";
import { quantityValue } from "../../../types/schema/quantity.ts";
import type { ControllerDependencies } from "../../controller-dependencies.ts";
import { observedClaim, type ClusterObjects, type StoredClaim } from "../cluster-objects.ts";
import { eventText, objectEvents, type StoredEvent } from "./object-events.ts";
import { claimRenewal } from "./observe-storage.ts";

/** Matches the condition types and event reasons that concern an unfinished expansion of a claim. */
const EXPANSION_REGEXP = /^(?!.*Successful).*(Resiz|Expand)/;

/** Observes a cluster's claims. It reads their events only while a claim is unbound or too small. */
export async function observeClaims(
  { client }: Pick<ControllerDependencies, "client">,
  cluster: EtcdCluster,
  { claims }: Pick<ClusterObjects, "claims">,
): Promise<readonly Claim[]> {
  const needsEvents = claims.some(({ claim }) => isUnbound(claim) || isTooSmall(cluster, claim));
  const events = needsEvents ? await objectEvents(client, cluster.metadata.namespace, "PersistentVolumeClaim") : [];
  return claims.map(({ ordinal, claim }) => {
    const claimEvents = events.filter(({ regarding }) => regarding?.uid === claim.metadata.uid);
    return {
      ...observedClaim(ordinal, claim, cluster),
      ...claimRenewal(cluster, claim),
      ...(isUnbound(claim) && unboundState(claim, claimEvents)),
      ...(isTooSmall(cluster, claim) && { expansion: observeExpansion(cluster, claim, claimEvents) }),
    };
  });
}

function isUnbound({ status }: StoredClaim): boolean {
  return status?.phase === "Pending" || status?.phase === "Lost";
}

function isTooSmall(cluster: EtcdCluster, { status }: StoredClaim): boolean {
  const capacity = status?.capacity?.["storage"];
  return capacity !== undefined && toBytes(capacity) < toBytes(desiredVolumeSize(cluster));
}

function unboundState({ spec, status }: StoredClaim, events: readonly StoredEvent[]): Pick<Claim, "unbound"> {
  const [className, report] = [spec?.storageClassName, eventReport(events)];
  const hasSource = [spec?.volumeName, spec?.dataSource, spec?.dataSourceRef].some(Boolean);
  const details = { ...(className && { className }), ...(hasSource && { hasSource }), ...(report && { report }) };
  const { reason } = reportedEvent(events) ?? {};
  const cause = {
    ...(reason === "ProvisioningFailed" && { hasProvisioningFailed: true }),
    ...((reason === "WaitForFirstConsumer" || reason === "WaitForPodScheduled") && { isWaitingForPod: true }),
  };
  return { unbound: { phase: status?.phase ?? "", ...details, ...cause } };
}

function observeExpansion(cluster: EtcdCluster, claim: StoredClaim, events: readonly StoredEvent[]): Expansion {
  const { spec, status } = claim;
  const desiredSize = desiredVolumeSize(cluster);
  if (toBytes(spec?.resources?.requests?.["storage"]) <= toBytes(status?.capacity?.["storage"]))
    return { desiredSize, stage: "Unrequested" };
  const conditions = (status?.conditions ?? []).filter(
    (condition) => condition.status === "True" && EXPANSION_REGEXP.test(condition.type),
  );
  const error = conditions.find(({ type }) => type.endsWith("Error"));
  const pending = conditions.find(({ type }) => type === "FileSystemResizePending");
  const relevant = error ?? pending;
  const report = relevant
    ? eventText(relevant.type, relevant.message)
    : eventReport(events.filter(({ reason = "" }) => EXPANSION_REGEXP.test(reason)));
  const requestedAt = claim.metadata.annotations?.[ANNOTATIONS.expansionRequestedAt];
  const times = [requestedAt, ...conditions.map(({ lastTransitionTime }) => lastTransitionTime)]
    .map((time) => new Date(time ?? 0).getTime())
    .filter((timeMs) => timeMs > 0);
  return {
    desiredSize,
    stage: error ? "Failed" : pending ? "FileSystemPending" : "Requested",
    ...(times.length > 0 && { sinceMs: Math.max(...times) }),
    ...(report && { report }),
  };
}

function eventReport(events: readonly StoredEvent[]): string | undefined {
  const event = reportedEvent(events);
  return event && eventText(event.reason ?? "", event.note);
}

/**
 * Returns the latest warning, or else the latest event. A provider that retries alternates between a normal event and a
 * warning, and only the warning has the cause.
 */
function reportedEvent(events: readonly StoredEvent[]): StoredEvent | undefined {
  return events.findLast(({ type }) => type === "Warning") ?? events.at(-1);
}

function toBytes(size: string | undefined): number {
  return Math.ceil(quantityValue(size ?? 0) ?? 0);
}
