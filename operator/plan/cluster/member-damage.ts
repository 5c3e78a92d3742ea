import { MAX_FINDINGS, type MemberDamage } from "../../types/cluster/etcd-cluster-status.ts";
import { timestamp } from "../../types/condition.ts";
import { podName } from "../../types/names.ts";
import { faultsOf, hasFreshVolume, podAt, volumeMemberId } from "./member-pod.ts";
import type { Observation } from "./observation.ts";

/**
 * Returns the known damage in the data of the member at an ordinal. A member reports nothing while it is down, so the
 * recorded damage stays until the member runs without a finding, or until the pod has another volume.
 */
export function memberDamage(observation: Observation, ordinal: number | undefined): MemberDamage | undefined {
  if (ordinal === undefined) return undefined;
  const pod = podAt(observation, ordinal);
  const recorded = recordedDamage(observation, ordinal);
  const { damage = [], refusesToStart } = faultsOf(pod);
  if (damage.length > 0) {
    const since = recorded?.since ?? timestamp(observation.nowMs);
    return { since, ...(refusesToStart && { refusesToStart }), findings: damage.slice(0, MAX_FINDINGS) };
  }
  return pod && ("healthy" in pod.process || hasFreshVolume(pod)) ? undefined : recorded;
}

/** Returns the damage that the status records, unless it belongs to an earlier member at this ordinal. */
function recordedDamage(observation: Observation, ordinal: number): MemberDamage | undefined {
  const { recorded, cluster, members } = observation;
  const row = recorded.members?.find(({ name }) => name === podName(cluster.name, ordinal));
  if (!row?.damage) return undefined;
  const pod = podAt(observation, ordinal);
  const id = (pod && volumeMemberId(pod)) ?? members?.findLast((member) => member.ordinal === ordinal)?.id;
  return id === undefined || id === row.id ? row.damage : undefined;
}
