import type { MemberDamage } from "../../../types/cluster/etcd-cluster-status.ts";
import type { Finding } from "../../../types/cluster/fault-report.ts";
import type { ConditionUpdate } from "../../../types/condition.ts";
import { podName } from "../../../types/names.ts";
import { memberDamage } from "../member-damage.ts";
import { memberName, ordinalsWithoutPod } from "../member-pod.ts";
import { nextToReplace, replacementObstacle } from "../membership/replace-damaged.ts";
import type { Observation } from "../observation.ts";
import { hasQuorum, voters } from "../quorum.ts";

type Update = ConditionUpdate<"DataDamaged"> & { readonly reason: "DataDamaged" };

/**
 * Computes the condition DataDamaged, which exists only while it is True. It has a type of its own, because Degraded
 * reports the lost quorum if the only member refuses to start.
 */
export function damageCondition(observation: Observation): readonly Update[] {
  const messages = damagedPods(observation).map(
    ({ ordinal, name, damage }) => `${damageMessage(name, damage)}; ${outlook(observation, ordinal)}`,
  );
  if (messages.length === 0) return [];
  return [{ type: "DataDamaged", status: "True", reason: "DataDamaged", message: messages.join("; ") }];
}

/** Names the damaged members in a few words, or returns undefined if there are none. */
export function damagedMembersText(observation: Observation): string | undefined {
  const names = damagedPods(observation).map(({ name }) => name);
  return names.length === 0 ? undefined : `${names.join(", ")} ${names.length === 1 ? "has" : "have"} damaged data`;
}

function damagedPods(
  observation: Observation,
): readonly { readonly ordinal: number; readonly name: string; readonly damage: MemberDamage }[] {
  return [...observation.pods.map(({ ordinal }) => ordinal), ...ordinalsWithoutPod(observation)]
    .toSorted((a, b) => a - b)
    .flatMap((ordinal) => {
      const damage = memberDamage(observation, ordinal);
      return damage ? [{ ordinal, name: podName(observation.cluster.name, ordinal), damage }] : [];
    });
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
  const { cluster, recorded } = observation;
  if (!hasQuorum(observation)) return notReplaced("it sees no quorum");
  if (cluster.replacesDamaged !== true) return notReplaced("spec.autoReplace.damagedData is not true");
  if (cluster.paused) return notReplaced("spec.paused is true");
  const voter = voters(observation).find((candidate) => candidate.ordinal === ordinal);
  if (!voter) return notReplaced("it is not a voter");
  const next = nextToReplace(observation) ?? voter;
  if (next.id !== voter.id) return `it waits for the replacement of ${memberName(observation, next)}`;
  const obstacle = replacementObstacle(observation, voter);
  const { type, target } = recorded.operation ?? {};
  if (obstacle !== undefined && type === "Replace" && target !== memberName(observation, voter))
    return `it waits for the replacement of ${String(target)}`;
  return obstacle === undefined
    ? "the operator replaces it once the intact members have verified their data"
    : notReplaced(obstacle);
}

function notReplaced(obstacle: string): string {
  return `the operator does not replace it, because ${obstacle}`;
}
