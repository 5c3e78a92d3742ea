import type { MemberDamage } from "../../../types/cluster/etcd-cluster-status.ts";
import type { Finding } from "../../../types/cluster/fault-report.ts";
import type { ConditionUpdate } from "../../../types/condition.ts";
import { podName } from "../../../types/names.ts";
import { memberDamage } from "../member-damage.ts";
import { ordinalsWithoutPod } from "../member-pod.ts";
import { replacementObstacle } from "../membership/replace-damaged.ts";
import type { Observation } from "../observation.ts";
import { hasQuorum, voters } from "../quorum.ts";

type Update = ConditionUpdate<"DataDamaged"> & { readonly reason: "DataDamaged" };

/**
 * Computes the condition DataDamaged, which exists only while it is True. It has a type of its own, because Degraded
 * reports the lost quorum if the only member refuses to start.
 */
export function damageCondition(observation: Observation): readonly Update[] {
  const ordinals = [...observation.pods.map(({ ordinal }) => ordinal), ...ordinalsWithoutPod(observation)];
  const messages = ordinals
    .toSorted((a, b) => a - b)
    .flatMap((ordinal) => {
      const damage = memberDamage(observation, ordinal);
      if (!damage) return [];
      return `${damageMessage(podName(observation.cluster.name, ordinal), damage)}; ${outlook(observation, ordinal)}`;
    });
  if (messages.length === 0) return [];
  return [{ type: "DataDamaged", status: "True", reason: "DataDamaged", message: messages.join("; ") }];
}

/** Describes a member's damage by its first finding. */
export function damageMessage(name: string, { findings, refusesToStart }: MemberDamage): string {
  const subject = `${name} has damaged data${refusesToStart === true ? " and refuses to start" : ""}`;
  return [subject, ...findings.slice(0, 1).map(findingText)].join(": ") + (findings.length > 1 ? ", and more" : "");
}

function findingText({ file, reason, key, revision }: Finding): string {
  const details = [
    reason,
    ...(key === undefined ? [] : [`key "${key}"`]),
    ...(revision === undefined ? [] : [`revision ${String(revision)}`]),
  ];
  return `${file} (${details.join(", ")})`;
}

/** Says whether the operator replaces the member, and if not, why. */
function outlook(observation: Observation, ordinal: number): string {
  const obstacle = obstacleFor(observation, ordinal);
  return obstacle === undefined
    ? "the operator replaces it once the other members have verified their data"
    : `the operator does not replace it, because ${obstacle}`;
}

function obstacleFor(observation: Observation, ordinal: number): string | undefined {
  if (!hasQuorum(observation)) return "the cluster has no quorum";
  if (observation.cluster.replacesDamaged !== true) return "spec.autoReplace.damagedData is not true";
  if (observation.cluster.paused) return "spec.paused is true";
  const voter = voters(observation).find((candidate) => candidate.ordinal === ordinal);
  return voter ? replacementObstacle(observation, voter) : "it is not a voter";
}
