import type { RunningMember } from "../../../types/cluster/running-member.ts";
import type { HexId } from "../../../types/hex-id.ts";
import { REVISION_BUMP, SUCCESSOR_BUMP } from "../../../types/restore/restored-marker.ts";
import type { Claim, Observation } from "../observation.ts";
import { runningProcesses } from "../running-processes.ts";
import { isPaired, partnerPrimary, respondingPartners } from "./observed-partner.ts";
import { switchoverCount } from "./site-members.ts";

/**
 * Returns the role that the partner had when it was last seen as a standby, or as this site's primary. If it was a standby
 * and now serves as another cluster, it has failed over. If it was the primary, this site has.
 */
export function partnerRole(observation: Observation): Claim["partnerRole"] {
  const { partner, members, replacement, recorded } = observation;
  if (replacement?.cause === "Failover") return "Primary";
  if (!partner && members) return undefined;
  if (partner && recorded.clusterId !== undefined && isPaired(observation)) {
    // The claims change before a switchover, because this site may be lost the moment that it becomes the primary.
    if (partner.role === "Standby")
      return partner.requestedSwitchover > switchoverCount(observation) ? "Standby" : "Primary";
    // Either site can fail over in the middle of a switchover.
    if (partner.role === "Switching" || partner.pods.some(({ memberId }) => memberId !== undefined)) return "Standby";
    // So can the standby of another cluster or history, which the member list lacks.
    const running = respondingPartners(partner);
    if (running.length > 0 && running.every(({ site }) => site?.role === "Standby")) return "Standby";
  }
  const roles = stayingClaims(observation).map((claim) => claim.partnerRole);
  return roles.find((role) => role === "Primary") ?? roles.find((role) => role !== undefined);
}

/**
 * Returns the ID of the cluster that has replaced this site, if the operator sees it or has ever seen it. The claims keep
 * the ID until a person overrides it, or until the partner follows this site again.
 */
export function successorOf(observation: Observation): HexId | undefined {
  const rival = partnerPrimary(observation)?.running;
  const successor = rival && isSuccessor(observation, rival) ? rival.clusterId : markedSuccessor(observation);
  const isOver = successor === observation.cluster.ignoredSuccessor || (!rival && isFollowed(observation));
  return isOver ? undefined : successor;
}

/**
 * Returns the successor that a person has overridden, until this site has new data above that cluster's revisions. The
 * claims keep its ID meanwhile.
 */
export function overriddenSuccessor(observation: Observation): HexId | undefined {
  const { cluster, replacement, recorded } = observation;
  const hasJumped = replacement !== undefined && recorded.clusterId !== undefined;
  return !hasJumped && markedSuccessor(observation) === cluster.ignoredSuccessor ? cluster.ignoredSuccessor : undefined;
}

/**
 * Checks whether the successor serves, with a revision that has jumped above this site's. After restores, each site can take
 * the other for its successor. Only one of them can be that far behind, so they never stop each other.
 */
export function isBehindSuccessor(observation: Observation): boolean {
  const rival = partnerPrimary(observation)?.running;
  return rival?.healthy === true && rival.clusterId === successorOf(observation) && isFarAhead(observation, rival);
}

/** Returns the highest revision that this site's clients may have seen, here or on a successor. */
export function seenRevision(observation: Observation): number {
  const { highestRevision = 0 } = observation.recorded;
  return highestRevision + (overriddenSuccessor(observation) === undefined ? 0 : SUCCESSOR_BUMP);
}

function markedSuccessor(observation: Observation): HexId | undefined {
  return stayingClaims(observation).find(({ successor }) => successor !== undefined)?.successor;
}

function isSuccessor(observation: Observation, rival: RunningMember): boolean {
  const { recorded, replacement, partner } = observation;
  const ownId = recorded.clusterId ?? replacement?.wayBack?.clusterID;
  if (rival.clusterId === ownId) return false;
  const holdsVoters =
    ownId === undefined
      ? stayingClaims(observation).some(({ formerUid, isStandby }) => formerUid !== undefined && !isStandby)
      : partner?.role !== "Standby";
  const role = partnerRole(observation);
  // A claim may have no role, as one from before the pair. During an adoption, or a replacement of
  // the data, which raises this site's revision too, any serving partner then counts as the successor. In a running
  // site, only a failover explains a revision so far above this site's.
  const hasFailedOver = role ? role === "Standby" : recorded.clusterId === undefined || isFarAhead(observation, rival);
  return holdsVoters && hasFailedOver;
}

function isFarAhead({ recorded, pods }: Observation, rival: RunningMember): boolean {
  const own = Math.max(recorded.highestRevision ?? 0, ...runningProcesses(pods).map(({ revision }) => revision));
  return rival.revision > own + REVISION_BUMP / 2;
}

/** Checks whether a member in the other site has just served a read as part of this site's cluster. */
function isFollowed({ partner, members, recorded }: Observation): boolean {
  const running = respondingPartners(partner);
  const isOwn = ({ clusterId }: RunningMember): boolean => clusterId === recorded.clusterId;
  return members !== undefined && running.every(isOwn) && running.some(({ healthy }) => healthy);
}

function stayingClaims({ claims }: Observation): readonly Claim[] {
  return claims.filter(({ terminating }) => !terminating);
}
