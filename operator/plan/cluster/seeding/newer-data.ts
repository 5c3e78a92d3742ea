import { hasOwnCorruptAlarm } from "../../../types/cluster/corrupt-alarm.ts";
import { givenUpPods } from "../../../types/cluster/given-up-pods.ts";
import { isAhead, runningMembers, type Survivor } from "../lifecycle/survivors.ts";
import { memberDamage } from "../member-damage.ts";
import { claimAt } from "../member-pod.ts";
import type { Observation } from "../observation.ts";
import type { Recovery } from "./replacement.ts";

/** A pod, and the revision of its data. */
export type MemberData = { readonly name: string; readonly revision: number };

/** Lists the running members with newer data than `chosen` that a request has to name in `insteadOf`. */
export function membersToGiveUp(
  observation: Observation,
  { member, isInPlace }: Pick<Recovery, "member" | "isInPlace">,
  chosen: Survivor,
): readonly Survivor[] {
  return runningMembers(observation).filter(({ ordinal, process }) => {
    if (!isAhead(process, chosen.process)) return false;
    // A person who deletes the claim gives it up.
    if (memberDamage(observation, ordinal)) return claimAt(observation, ordinal)?.terminating === false;
    // A promotion keeps the volumes that it cannot promote. Through a store, the newest intact data wins by itself.
    if (hasOwnCorruptAlarm(process)) return !isInPlace;
    return isInPlace ? !process.isLearner : member !== undefined;
  });
}

/** Checks whether a request gives up the data of a pod. */
export function isGivenUp(recovery: Recovery | undefined, pod: string): boolean {
  return givenUpPods(recovery?.insteadOf).includes(pod);
}

/** Says how to give up the data of these pods too. */
export function giveUpAdvice(recovery: Recovery | undefined, pods: readonly { readonly name: string }[]): string {
  return `set spec.recovery.insteadOf to ${[...new Set([...givenUpPods(recovery?.insteadOf), ...pods.map(({ name }) => name)])].join(",")}`;
}

/** Shows a person the newer members that a request has not given up, and how to choose. Returns undefined if there is none. */
export function newerDataMessage(
  recovery: Recovery,
  newer: readonly MemberData[],
  named: MemberData,
): string | undefined {
  const open = newer.filter(({ name }) => !isGivenUp(recovery, name));
  if (open.length === 0) return undefined;
  const text = ({ name, revision }: MemberData): string => `${name} (revision ${String(revision)})`;
  const cause = `${open.map(text).join(" and ")} ${open.length > 1 ? "have" : "has"} newer data than ${text(named)}`;
  return `${cause}: remove spec.recovery.member to continue with the newest data; to continue with ${named.name} anyway, ${giveUpAdvice(recovery, open)}`;
}
