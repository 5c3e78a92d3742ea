import type { Decision } from "#/operator/plan/cluster/decision.ts";
import { refusalKey } from "#/operator/plan/cluster/refusal-backoff.ts";
import { hasServingQuorum } from "#/operator/plan/cluster/quorum.ts";
import type { ApplyObject, BackUpSurvivor, Step } from "#/operator/plan/cluster/step.ts";
import { beginPass } from "./damage-model.ts";
import { executeRestoreInPlace, replaceDisk } from "./execute-restore-in-place.ts";
import { fillVolume } from "./fill-volume.ts";
import { observeWorld } from "./observe-world.ts";
import { type MemberStep, changeMembers, hasPreparedRestore } from "./raft-model.ts";
import { setMemberBackup, setVolumeBackup, cancelRecovery } from "./recovery-model.ts";
import { checkQuorumKept, checkBootstrap, checkJoin } from "./safety.ts";
import { type Disk, type ModelPod, type Slot, type World, copyWorld, slotAt } from "./world.ts";

/** The possible outcomes of executing a decision. */
export interface Execution {
  /** The state after the step has run to completion. */
  readonly done: World;
  /** The states after a crash between two effects: after the first effect, after the second, and so on. */
  readonly crashes: readonly World[];
  /** The state in which a membership change was proposed and got no response, but may still take effect. */
  readonly late: World | undefined;
  /**
   * The state in which the API server rejects the step's write and keeps rejecting it. Undefined if the model never
   * rejects this kind of step, or if the step is already being rejected.
   */
  readonly refused: World | undefined;
}

/** One effect of a step. Returns false if it failed, in which case the remaining effects are skipped. */
type Effect = (world: World) => boolean;

/**
 * Executes a decision as a controller does: records the operation in the status, then acts. `cached` holds the
 * EtcdCluster as the operator read it.
 */
export function executeStep(world: World, { step, operation }: Decision, cached: World = world): Execution {
  const hasConflict = cached !== world && isConflict(cached, world);
  const effects: Effect[] = [];
  const isOutageOver = world.recovery?.isCurrent === true && hasServingQuorum(observeWorld(world, "Tell", cached));
  if (isOutageOver || JSON.stringify(world.recorded.operation) !== JSON.stringify(operation)) {
    effects.push((next) => {
      if (isOutageOver) cancelRecovery(next);
      next.recorded.operation = operation;
      return !hasConflict;
    });
  }
  effects.push(...effectsOf(step, cached, hasConflict));
  const key = refusalKey(step);
  if (world.refused.includes(key)) {
    return { done: withBackoff(world, operation, key), crashes: [], late: undefined, refused: undefined };
  }
  const crashes: World[] = [];
  let current = world;
  for (const [index, effect] of effects.entries()) {
    const next = copyWorld(current);
    if (!effect(next)) break;
    current = next;
    if (index < effects.length - 1) crashes.push(current);
  }
  return {
    done: current,
    crashes,
    late: isMemberStep(step) ? withPendingChange(world, operation, step) : undefined,
    refused: startRefusing(world, operation, step),
  };
}

const REFUSABLE_STEPS: readonly Step["kind"][] = [
  "ApplyObject",
  "ScaleStatefulSet",
  "DeletePod",
  "DeleteClaim",
  "BackUpSurvivor",
  "CreateSeedClaim",
  "CreateRestoreJob",
  "MarkFilled",
  "DeleteRestoreJob",
  "TakeClaim",
];

function startRefusing(world: World, operation: Decision["operation"], step: Step): World | undefined {
  if (!REFUSABLE_STEPS.includes(step.kind)) return undefined;
  const next = withBackoff(world, operation, refusalKey(step));
  next.refused = next.backedOff;
  return next;
}

/** Returns the state in which the operation is recorded and its write is then rejected. */
function withBackoff(world: World, operation: Decision["operation"], key: string): World {
  const next = copyWorld(world);
  next.recorded.operation = operation;
  next.backedOff = [...new Set([...next.backedOff, key])].toSorted();
  return next;
}

function withPendingChange(world: World, operation: Decision["operation"], step: MemberStep): World | undefined {
  if (world.pending) return undefined;
  const late = copyWorld(world);
  late.recorded.operation = operation;
  late.pending = step;
  return late;
}

function isMemberStep(step: Step): step is MemberStep {
  const changes: readonly Step["kind"][] = [
    "AddLearner",
    "StartReplace",
    "Promote",
    "FinishReplace",
    "RemoveMember",
    "MoveLeader",
  ];
  return changes.includes(step.kind);
}

function effectsOf(step: Step, cached: World, hasConflict: boolean): readonly Effect[] {
  const write = (change: (world: World) => void): Effect => {
    return (world) => {
      if (!hasConflict) change(world);
      return !hasConflict;
    };
  };
  switch (step.kind) {
    case "None":
    case "Wait":
      return [];
    case "BeginTakeOver":
    case "ResetPeerUrl":
    case "EndTakeOver":
      throw new Error("takeovers are simulated in controllers/takeover.test.ts");
    case "Switchover":
      throw new Error("standbys are simulated in controllers/standby.test.ts");
    case "ApplyObject":
      return [(world) => applyObject(world, step, cached.recorded.incarnation)];
    case "ScaleStatefulSet":
      return [
        (world) => {
          // A new StatefulSet is created from the current template.
          if (world.replicas === undefined) {
            applyTemplate(world, cached.recorded.incarnation);
            world.appliedStorage = cached.storage;
          }
          world.replicas = step.replicas;
          return true;
        },
      ];
    case "DeleteStatefulSet":
      return [(world) => deleteStatefulSet(world, cached)];
    case "BackUpSurvivor":
      return [(world) => backUp(world, step)];
    case "GrantAdopt":
      return [(world) => adopt(world, step.podUid)];
    case "TakeClaim":
      return [(world) => adoptClaim(world, step.uid)];
    case "GrantSeed":
      return [
        write((world) => (world.recorded.seed = { podUid: step.podUid, started: false })),
        (world) => grantPermit(world, step.podUid, { incarnation: cached.recorded.incarnation, memberId: undefined }),
      ];
    case "PromoteVolume":
    case "ForgetSeed":
      throw new Error("the explorer has no standby");
    case "BeginReplacement":
    case "ChooseSource":
    case "AbandonReplacement":
    case "EndReplacement":
      return [
        write((world) => {
          executeRestoreInPlace(world, step, cached);
        }),
      ];
    case "CreateSeedClaim":
    case "CreateRestoreJob":
    case "MarkFilled":
    case "DeleteRestoreJob":
      return [(world) => fillVolume(world, step, cached.recorded.incarnation)];
    case "LatchSeedStarted":
      return [write(recordSeedStarted)];
    case "LatchCluster":
      return [
        write((world) => {
          recordSeedStarted(world);
          world.recorded.hasClusterId = true;
        }),
      ];
    case "GrantJoin":
      return [
        (world) =>
          grantPermit(world, step.podUid, { incarnation: cached.recorded.incarnation, memberId: step.memberId }),
      ];
    case "VerifyData":
      return [(world) => beginPass(world, step.podUid, step.request)];
    case "DeletePod":
    // The model has no kept copies, so a person releases each one at once.
    case "MarkClaim":
    case "DeleteClaim":
      return [(world) => deleteObject(world, step.uid)];
    case "AddLearner":
    case "Promote":
    case "MoveLeader":
    case "RemoveMember":
    case "StartReplace":
    case "FinishReplace":
      return [(world) => runWithQuorumCheck(world, step, () => changeMembers(world, step))];
    case "AddFinalizer":
    case "TakeObjects":
    case "FinalBackup":
    case "DeleteBackup":
    case "RemoveFinalizer":
    case "AdmitClients":
    case "EnableAuth":
    case "DisableAuth":
    case "Defragment":
    case "DisarmNoSpace":
    case "DisarmCorrupt":
      throw new Error(
        `the model does not cover cluster setup, deletion, authentication or maintenance, but got the step ${step.kind}`,
      );
  }
}

/** Deletes the StatefulSet that the operator observed, and leaves its pods running. */
function deleteStatefulSet(world: World, cached: World): boolean {
  if (world.appliedStorage !== cached.appliedStorage) return false;
  world.replicas = undefined;
  return true;
}

function backUp(world: World, { ordinal, purpose }: BackUpSurvivor): boolean {
  const fromVolume = purpose === "Replacement";
  if (fromVolume && world.recovery?.volumes[ordinal] === "None") setVolumeBackup(world, ordinal, "Pending");
  if (!fromVolume && world.recovery?.backups[ordinal] === "None") setMemberBackup(world, ordinal, "Pending");
  return true;
}

function applyObject(world: World, { object }: ApplyObject, incarnation: number): boolean {
  if (object === "StatefulSet") applyTemplate(world, incarnation);
  else world.isDrifted = false;
  return true;
}

function applyTemplate(world: World, incarnation: number): void {
  world.appliedTemplate = world.template;
  world.appliedIncarnation = incarnation;
}

function recordSeedStarted({ recorded }: World): void {
  if (recorded.seed) recorded.seed = { ...recorded.seed, started: true };
}

/** The member that a permit is for. A permit is the operator's single-use permission for a pod to start a member. */
interface PermitTarget {
  /** The generation of the cluster's data. Each in-place restore starts a new incarnation. */
  readonly incarnation: number;
  /** Undefined for the seed, which is the first member and bootstraps the cluster. */
  readonly memberId: string | undefined;
}

/**
 * Models how the server accepts a permit, and returns whether it did. The pod must be running and belong to the
 * permit's incarnation. Its volume must hold restored data that is prepared for the seed, or pass `canAcceptPermit`.
 */
function grantPermit(world: World, podUid: string, { incarnation, memberId }: PermitTarget): boolean {
  const ordinal = ordinalOfPod(world, podUid);
  const { pod, claim, isDown } = world.slots[ordinal] ?? {};
  if (!pod?.isUp || !claim || isDown || pod.incarnation !== incarnation) return false;
  if (hasPreparedRestore(pod, claim)) {
    if (memberId === undefined) replaceDisk(world, ordinal, podUid);
    return memberId === undefined;
  }
  if (!canAcceptPermit(claim.disk, podUid, { incarnation, memberId })) return false;
  const slot = slotAt(world, ordinal);
  if (memberId === undefined) checkBootstrap(world, slot);
  else checkJoin(world, slot, memberId);
  claim.disk = { kind: "Granted", incarnation, memberId, podUid };
  return true;
}

/**
 * Assigns a non-empty disk to the incarnation of its running pod, regardless of whose data the disk holds. Returns
 * whether the disk changed.
 */
function adopt(world: World, podUid: string): boolean {
  const { pod, claim, isDown } = world.slots[ordinalOfPod(world, podUid)] ?? {};
  if (!pod?.isUp || isDown || !claim || claim.disk.kind === "Empty" || claim.disk.incarnation === pod.incarnation)
    return false;
  claim.disk = { ...claim.disk, incarnation: pod.incarnation };
  return true;
}

function adoptClaim(world: World, uid: string): boolean {
  const claim = world.slots.find((slot) => slot.claim?.uid === uid)?.claim;
  if (claim) claim.isOwned = true;
  return claim !== undefined;
}

function canAcceptPermit(disk: Disk, podUid: string, { incarnation, memberId }: PermitTarget): boolean {
  // The seed of a later incarnation starts from restored data, which an empty disk lacks.
  if (disk.kind === "Empty") return memberId !== undefined || incarnation === 0;
  if (disk.kind === "Owned" || disk.incarnation !== incarnation) return false;
  if (disk.kind === "Granted") return disk.podUid !== podUid;
  return memberId !== undefined && disk.memberId !== memberId;
}

function deleteObject(world: World, uid: string): boolean {
  return runWithQuorumCheck(world, { kind: "DeletePod", name: "", uid }, () => {
    const objects = world.slots.flatMap(({ pod, claim }: Slot): (ModelPod | Slot["claim"])[] => [pod, claim]);
    const found = objects.find((object) => object?.uid === uid);
    if (!found || found.isTerminating) return false;
    found.isTerminating = true;
    return true;
  });
}

function runWithQuorumCheck(world: World, step: Step, action: () => boolean): boolean {
  const before = copyWorld(world);
  const isDone = action();
  checkQuorumKept(before, step, world);
  return isDone;
}

/** Checks whether the operator's copy of the EtcdCluster is stale, so that its writes are rejected. */
export function isConflict(cached: World, world: World): boolean {
  if (cached.recovery?.isCurrent !== world.recovery?.isCurrent) return true;
  if (cached.storage !== world.storage) return true;
  return cached.desiredSize !== world.desiredSize || JSON.stringify(cached.recorded) !== JSON.stringify(world.recorded);
}

/** Returns the ordinal of the slot whose current pod has that UID, or -1. */
export function ordinalOfPod(world: World, uid: string): number {
  return world.slots.findIndex((_, ordinal) => slotAt(world, ordinal).pod?.uid === uid);
}
