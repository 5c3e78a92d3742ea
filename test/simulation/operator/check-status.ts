import type { clusterConditions } from "#/operator/plan/cluster/status/cluster-conditions.ts";
import type { Decision } from "#/operator/plan/cluster/decision.ts";
import type { Observation } from "#/operator/plan/cluster/observation.ts";
import { isKnownDamaged } from "./damage-model.ts";
import { isServing } from "./raft-model.ts";
import { mustHold } from "./violation.ts";
import type { World } from "./world.ts";

/** The function that computes the conditions. */
export type Conditions = typeof clusterConditions;

/**
 * Checks the status against the actual state. The operator writes the status in every reconcile, so these rules hold as
 * soon as it has observed the cluster.
 */
export function checkStatus(
  world: World,
  observation: Observation,
  decision: Decision,
  conditionsOf: Conditions,
): void {
  const conditions = (): ReturnType<Conditions> => conditionsOf(observation, decision);
  checkObjectsReported(world, conditions);
  if (world.slots.some(({ isHidden }) => isHidden)) checkNoFalseAlarm(world, conditions);
  if (world.replacesDamaged !== undefined) checkDamageReported(world, conditions);
}

/** Checks that an operator that cannot reach a serving cluster neither reports a lost quorum nor advises losing data. */
function checkNoFalseAlarm(world: World, conditions: () => ReturnType<Conditions>): void {
  if (!world.recorded.hasClusterId || !isServing(world)) return;
  for (const { type, status, reason, message } of conditions()) {
    mustHold(reason !== "QuorumLost", `${type} reports a lost quorum, although the cluster serves`);
    const isAdvice =
      (type === "RecoveryPossible" && status === "True") || /restore a backup|spec\.recovery:/.test(message);
    mustHold(!isAdvice, `${type} advises replacing the data of a cluster that serves`);
  }
}

/** Checks that the message that `kubectl get -o wide` prints names each damaged member, also a silent one. */
function checkDamageReported(world: World, conditions: () => ReturnType<Conditions>): void {
  const damaged = world.members.filter(
    (member) => isKnownDamaged(world, member) && member.ordinal < (world.replicas ?? 0),
  );
  if (damaged.length === 0) return;
  const { message = "" } = conditions().find(({ type }) => type === "Ready") ?? {};
  for (const { ordinal } of damaged)
    mustHold(
      new RegExp(`x-${ordinal}(, x-\\d)* (has|have) damaged data`).test(message),
      `Ready omits the damage of member ${ordinal}`,
    );
}

/** Checks that the status reports objects that differ from their desired state, and rejected writes. */
function checkObjectsReported(world: World, conditions: () => ReturnType<Conditions>): void {
  const { isDrifted, template, appliedTemplate, replicas, backedOff } = world;
  const isDifferent = isDrifted || (replicas !== undefined && template !== appliedTemplate);
  if (!isDifferent && backedOff.length === 0) return;
  const progressing = conditions().find(({ type }) => type === "Progressing");
  mustHold(!isDifferent || progressing?.reason !== "AsWanted", "the status says AsWanted of a cluster that is not");
  const isRefusalReported = progressing?.status === "False" && progressing.reason === "ObjectRefused";
  mustHold(
    backedOff.length === 0 || isRefusalReported,
    `the status does not report that ${backedOff.join()} is refused`,
  );
}
