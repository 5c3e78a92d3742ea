import type { RunningMember } from "../../../types/cluster/running-member.ts";
import { SHARED_SETTINGS, type SharedSetting } from "../../../types/cluster/shared-settings.ts";
import type { Decision } from "../decision.ts";
import { act, RETRY_MS, wait } from "../make-decision.ts";
import { damagedVoters } from "../known-damage.ts";
import { memberName } from "../member-pod.ts";
import type { Observation } from "../observation.ts";
import { isLevel, partnerRunning, fitProblem, switchoverCount } from "./site-members.ts";
import { runningProcesses } from "../running-processes.ts";

/** For each shared setting, describes how the sites differ in it. */
const SETTING_PROBLEMS: Readonly<Record<SharedSetting, (observation: Observation) => string | undefined>> = {
  "server.autoCompaction": (observation) =>
    difference(observation, "spec.server.autoCompaction", ({ site }) => site?.autoCompaction),
  limits: policyProblem,
  audit: policyProblem,
  "server.compatibility": fitProblem,
  auth: authProblem,
};

/** Plans the requested switchover of a standby that otherwise matches its spec. The members check that they are level. */
export function switchOver(observation: Observation): Decision | undefined {
  const number = observation.partner?.requestedSwitchover ?? 0;
  const next = switchoverCount(observation) + 1;
  if (number < next) return undefined;
  const obstacle = number > next ? `spec.partner.switchover must be ${String(next)}` : switchoverObstacle(observation);
  if (obstacle !== undefined) return wait("SwitchoverBlocked", `cannot switch over: ${obstacle}`, RETRY_MS.pod);
  return act({ kind: "Switchover", number }, "SwitchingOver", `making ${observation.cluster.name} the primary`);
}

/** Describes what keeps a standby whose members are healthy from becoming the primary. */
export function switchoverObstacle(observation: Observation): string | undefined {
  const failing = failingPartnerPod(observation);
  if (failing) return `${failing.name} is not a healthy voter (${failing.cause})`;
  const [damaged] = damagedVoters(observation);
  if (damaged) return `${memberName(observation, damaged)} has damaged data: replace that member first`;
  const own = runningProcesses(observation.pods);
  if (own.some(({ space }) => space?.isMemoryFull))
    return "the key index does not fit in this site's memory: raise spec.resources.limits.memory";
  if (own.some(({ dbSize, dbSizeQuota = Infinity }) => dbSize >= dbSizeQuota))
    return "a member of this site has reached its quota: defragment it, or raise the quota";
  const [problem] = SHARED_SETTINGS.flatMap((setting) => SETTING_PROBLEMS[setting](observation) ?? []);
  return problem ?? hashProblem(observation);
}

/** Finds a pod of the other site whose member does not serve a linearizable read. */
export function failingPartnerPod({
  partner,
}: Observation): { readonly name: string; readonly cause: string } | undefined {
  const pod = partner?.pods.find(({ running }) => !running || !isLevel(running));
  return pod && { name: pod.name, cause: pod.running?.errors[0] ?? pod.problem };
}

function policyProblem(observation: Observation): string | undefined {
  return difference(observation, "spec.limits and spec.audit", ({ policy }) => policy?.checksum);
}

function difference(
  observation: Observation,
  fields: string,
  read: (member: RunningMember) => unknown,
): string | undefined {
  const values = new Set([...runningProcesses(observation.pods), ...partnerRunning(observation)].map(read));
  return values.size > 1 ? `the members run with different settings: give both sites the same ${fields}` : undefined;
}

/** The members compare these hashes themselves, but only when they get the request. */
function hashProblem({ pods, partner }: Observation): string | undefined {
  const hashes = [
    ...(partner?.pods ?? []),
    ...pods.map(({ name, process }) => ({ name, running: process.kind === "Running" ? process : undefined })),
  ].flatMap(({ name, running }) => (running?.site?.compactionHash ? [{ name, ...running.site.compactionHash }] : []));
  for (const { name, range, hash } of hashes) {
    const other = hashes.find((candidate) => candidate.range === range && candidate.hash !== hash);
    if (other)
      return `${name} and ${other.name} have other data: find the wrong member with "etcdctl endpoint hashkv", and replace it`;
  }
  return undefined;
}

/** The new primary would apply its own spec, and thereby lock clients out or let everyone in. */
function authProblem({ cluster: { auth } }: Observation): string | undefined {
  if (auth?.desired !== undefined && auth.desired !== auth.isEnabled)
    return "spec.auth.enabled does not match the cluster: give both sites the same value";
  return auth?.unreadyUser === undefined ? undefined : `EtcdUser ${auth.unreadyUser} is not ready: see its status`;
}
