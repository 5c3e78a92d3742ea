import type { RunningMember } from "../../../types/cluster/running-member.ts";
import { formatBytes } from "../../../../server/lib/base/format-bytes.ts";
import type { Observation } from "../observation.ts";
import { dependsOnPartner, respondingPartners } from "./observed-partner.ts";
import { runningProcesses } from "../running-processes.ts";

/** Returns the running members of the other site, except those of another cluster or history. */
export function partnerRunning({ partner, recorded: { clusterId } }: Observation): readonly RunningMember[] {
  const running = partner?.diverged.length === 0 ? respondingPartners(partner) : [];
  return running.filter((member) => member.clusterId === (clusterId ?? member.clusterId));
}

/** Checks whether the sites are known to have different histories. */
export function hasDiverged(observation: Observation): boolean {
  return isOtherCluster(observation) || (observation.partner?.diverged.length ?? 0) > 0;
}

/** Returns the running members of each site. A second primary is no standby. */
export function membersByRole(observation: Observation): Record<"primary" | "standby", readonly RunningMember[]> {
  const [own, other] = [runningProcesses(observation.pods), partnerRunning(observation)];
  if (dependsOnPartner(observation)) return { primary: other, standby: own };
  return { primary: own, standby: other.filter(({ isLearner, site }) => isLearner || site?.role !== "Primary") };
}

/** Checks whether a member has just served a linearizable read. For a standby's, that proves a common history. */
export function isLevel({ healthy, isLearner }: RunningMember): boolean {
  return healthy && !isLearner;
}

/** Checks whether a site has a partner, and no evidence that both have one history. */
export function isHistoryUnknown(observation: Observation): boolean {
  return observation.partner !== undefined && !membersByRole(observation).standby.some(isLevel);
}

function isOtherCluster({ partner, recorded: { clusterId } }: Observation): boolean {
  return clusterId !== undefined && respondingPartners(partner).some((member) => member.clusterId !== clusterId);
}

/** Returns the highest number that a switchover has used. */
export function switchoverCount(observation: Observation): number {
  const counts = [...runningProcesses(observation.pods), ...partnerRunning(observation)].flatMap(
    ({ site }) => site?.switchovers ?? [],
  );
  return Math.max(observation.partner?.usedSwitchover ?? 0, ...counts);
}

/** Describes why no member of the other site serves. */
export function partnerProblem(observation: Observation): string {
  const { name = "", pods = [], diverged = [] } = observation.partner ?? {};
  if (isOtherCluster(observation)) return `${name} has another cluster ID, so the sites exchange no data`;
  if (diverged.length > 0) {
    const own = observation.cluster.name;
    const [primary, standby] = dependsOnPartner(observation) ? [name, own] : [own, name];
    const cause = `${standby} has newer data in ${diverged.join(", ")}, which ${primary} lacks, as after its return from older volumes`;
    return `${cause}: to keep those writes, stop ${primary} and fail over to ${standby}`;
  }
  if (partnerRunning(observation).length > 0) return `${name} responds, but has no quorum`;
  return `the operator reaches no member of ${name} (${pods[0]?.problem ?? "it has none"})`;
}

/** Describes a standby that would upgrade its primary's data, or could not hold all of it. */
export function fitProblem(observation: Observation): string | undefined {
  const releases = partnerRunning(observation).map(({ etcdVersion }) => `v${etcdVersion.split(".", 2).join(".")}`);
  const release = releases.find((other) => other !== observation.partner?.release);
  if (release !== undefined) return `the primary runs as etcd ${release}: set spec.server.compatibility to ${release}`;
  const own = observation.partner?.quotaBytes ?? Infinity;
  const needed = Math.max(0, ...partnerRunning(observation).map(({ dbSizeQuota = 0 }) => dbSizeQuota));
  if (own >= needed) return undefined;
  const remedy = `set spec.server.quotaBackendBytes to ${String(needed)}, with a spec.storage.size of twice that`;
  return `the quota of ${formatBytes(own)} is below the primary's ${formatBytes(needed)}: ${remedy}`;
}
