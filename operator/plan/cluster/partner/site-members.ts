import type { RunningMember } from "../../../types/cluster/running-member.ts";
import { formatBytes } from "../../../types/format-bytes.ts";
import type { Observation } from "../observation.ts";
import type { PartnerPod } from "./observed-partner.ts";
import { runningProcesses } from "../running-processes.ts";

/** Returns the running members of the other site, except those of another cluster. */
export function partnerRunning({ partner, recorded: { clusterId } }: Observation): readonly RunningMember[] {
  const running = partner?.pods.flatMap((pod) => pod.running ?? []) ?? [];
  return running.filter((member) => member.clusterId === (clusterId ?? member.clusterId));
}

/** Finds a pod of the other site that runs a member of another cluster. */
export function divergedPod({ partner, recorded: { clusterId } }: Observation): PartnerPod | undefined {
  return partner?.pods.find(({ running }) => running && clusterId !== undefined && running.clusterId !== clusterId);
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
  const { name = "", pods = [] } = observation.partner ?? {};
  if (divergedPod(observation)) return `${name} has another cluster ID, so the sites exchange no data`;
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
