import type { HexId } from "../../../types/hex-id.ts";
import type { Observation } from "../observation.ts";
import { partnerPrimary } from "./observed-partner.ts";
import { successorOf } from "./successor.ts";

/** Describes a site whose members a person or the operator has stopped, so that the other site can be the primary. */
export function fenceMessage(observation: Observation): string | undefined {
  const { cluster, partner, recorded, statefulSet } = observation;
  if ((statefulSet?.replicas ?? 0) > 0 || cluster.desired === 0 || recorded.clusterId === undefined) return undefined;
  const successor = successorOf(observation);
  if (successor !== undefined) return `${cluster.name} is fenced: ${replacedMessage(observation, successor)}`;
  if (!cluster.paused || !partner) return undefined;
  const remedies = `after a failover, run "kubectl kvorum rejoin ${cluster.name}"; to lift the fence instead, set spec.paused to false`;
  return `${cluster.name} is fenced, and its members are stopped: ${remedies}`;
}

/** Says that a failover has replaced this site, and how to continue. */
export function replacedMessage(observation: Observation, successor: HexId): string {
  const { cluster, partner } = observation;
  const other = partner?.name ?? "its standby";
  const cause = `a failover has made ${other} the primary, as the cluster ${successor}, so this site does not start as one again`;
  const rejoin = `rejoin as the standby on empty volumes with "kubectl kvorum rejoin ${cluster.name}"`;
  const condition = partnerPrimary(observation) ? `stop ${other} for good` : `make sure that ${other} is lost for good`;
  return `${cause}: ${rejoin}; to continue with this site's data instead, ${condition}, and set spec.ignoreSuccessor to "${successor}"`;
}
