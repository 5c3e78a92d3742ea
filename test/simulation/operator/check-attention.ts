import type { Decision } from "#/operator/plan/cluster/decision.ts";
import { isPassive } from "#/operator/plan/cluster/make-decision.ts";
import type { Observation } from "#/operator/plan/cluster/observation.ts";
import { clusterStatus } from "#/operator/plan/cluster/status/cluster-status.ts";
import { plan } from "#/operator/plan/plan.ts";
import type { Problem } from "#/operator/plugin/status/problem.ts";
import type { findProblems } from "#/operator/plugin/status/problems.ts";
import { etcdCluster } from "#/test/support/operator/operator-objects.ts";
import { isKnownDamaged } from "./damage-model.ts";
import { nextEnvironmentEvent } from "./environment.ts";
import { passTime } from "./faults.ts";
import { isHibernated, isInDesiredState, isRestoreDue } from "./liveness.ts";
import { observeWorld, type RemovedMemberBehavior } from "./observe-world.ts";
import { isAlive, isServing } from "./raft-model.ts";
import { mustHold } from "./violation.ts";
import { copyWorld, LOW_QUOTA_TEMPLATE, NOW_MS, type World } from "./world.ts";

/** The function with which `kubectl kvorum status` finds what needs attention. */
export type FindProblems = typeof findProblems;

const BACKUPS = { condition: { type: "BackupReady", status: "False", reason: "NoBackupYet", message: "" } };
const CLUSTER = etcdCluster();
const NO_SCRAPES = { texts: new Map(), failures: [] };
const QUARTER_HOUR_MS = 900_000;

/**
 * Checks what the plugin says in a state that lasts: neither the environment nor the operator acts, even after every
 * timeout. Such a state needs a person unless it is the desired one. The rules judge by the model, not by the conditions.
 */
export function checkAttention(current: World, removed: RemovedMemberBehavior, find: FindProblems): void {
  const world = copyWorld(current);
  passTime(world);
  for (const { pod } of world.slots) if (pod) pod.isOld = true;
  if (nextEnvironmentEvent(world)) return;
  const observation = observeWorld(world, removed);
  const decision = plan(observation);
  if (!isPassive(decision)) return;
  const problems = reportedProblems(observation, decision, find);
  const broken = brokenRule(world, problems);
  if (broken === undefined) return;
  const lines = problems.map(({ severity, reason, message }) => `\n  ${severity} ${reason}: ${message}`);
  mustHold(false, `the plugin ${broken}, while the operator says "${decision.message}":${lines.join("")}`);
}

function reportedProblems(observation: Observation, decision: Decision, find: FindProblems): readonly Problem[] {
  const cluster = {
    ...CLUSTER,
    metadata: { ...CLUSTER.metadata, generation: observation.cluster.generation },
    spec: { ...CLUSTER.spec, replicas: observation.cluster.desired },
  };
  const status = clusterStatus(observation, decision, cluster, { shouldRefreshStats: true, backups: BACKUPS });
  const inputs = { cluster: { ...cluster, status }, scrapes: NO_SCRAPES, nowMs: NOW_MS + QUARTER_HOUR_MS };
  // The model uses even sizes only to stay small.
  return find(inputs).filter(({ reason }) => reason !== "EvenSize");
}

function brokenRule(world: World, problems: readonly Problem[]): string | undefined {
  const { members, slots, desiredSize, recorded, backedOff } = world;
  const [worst] = problems;
  const isAsDesired = desiredSize === 0 ? isHibernated(world) : isInDesiredState(world) && !isRestoreDue(world);
  const isUndisturbed =
    world.template !== LOW_QUOTA_TEMPLATE &&
    backedOff.length === 0 &&
    slots.every(({ isHidden, isDown }) => !isHidden && !isDown);
  if (isAsDesired && isUndisturbed && worst) return "reports a problem of a healthy cluster";
  if (!isAsDesired && !worst && !isBeyondNotice(world)) return "is silent about a cluster that needs a person";
  if (hasRepetition(problems)) return "reports a problem twice";
  if (!recorded.hasClusterId || desiredSize === 0) return undefined;
  if (isServing(world) && worst?.severity === "Critical") return "calls a serving cluster critical";
  if (!isServing(world) && worst?.severity !== "Critical" && worst?.severity !== "Unknown")
    return "does not put the outage first";
  const failed = members.filter((member) => isServing(world) && !member.isLearner && !isAlive(world, member));
  const omitted = [...failed, ...members.filter((member) => isKnownDamaged(world, member))].find(
    ({ ordinal }) => !problems.some(({ message }) => message.includes(`x-${ordinal}`)),
  );
  return omitted && worst?.severity !== "Unknown" ? `does not name x-${omitted.ordinal}` : undefined;
}

/** Checks whether the cluster has damage that no member has found yet. */
function isBeyondNotice({ slots }: World): boolean {
  return slots.some(({ claim }) => claim?.damage === "Latent");
}

const BLOCKED_CHANGES = ["RecoveryBlocked", "RenewalBlocked", "RestoreBlocked"];

const repeats = ({ reason, message }: Problem, other: Problem): boolean =>
  message.includes(other.message) &&
  !message.includes(`because ${other.message}`) &&
  !(BLOCKED_CHANGES.includes(reason) && other.subject?.startsWith("pod/"));

/** Checks whether one line repeats another. A blocked change may quote its cause. */
export function hasRepetition(problems: readonly Problem[]): boolean {
  return problems.some((a) => problems.some((b) => a !== b && repeats(a, b)));
}
