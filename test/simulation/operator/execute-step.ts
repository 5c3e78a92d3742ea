import type { Decision } from "../../../operator/plan/cluster/decision.ts";
import { refusalKey } from "../../../operator/plan/cluster/refusal-backoff.ts";
import { hasServingQuorum } from "../../../operator/plan/cluster/quorum.ts";
import type { ApplyObject, BackUpSurvivor, Step } from "../../../operator/plan/cluster/step.ts";
import { executeRestoreInPlace, replaceDisk } from "./execute-restore-in-place.ts";
import { fillVolume } from "./fill-volume.ts";
import { observeWorld } from "./observe-world.ts";
import { type MemberStep, changeMembers, isPrepared } from "./raft-model.ts";
import { setBackup, setVolume, cancelRecovery } from "./recovery-model.ts";
import { checkQuorumKept, checkBootstrap, checkJoin } from "./safety.ts";
import { type Disk, type ModelPod, type Slot, type World, copyWorld, slotAt } from "./world.ts";

/** How the execution of a decision may end. */
export interface Execution {
  /** All of it was done. */
  readonly done: World;
  /** The operator ended between two effects: after the first, after the second … */
  readonly crashes: readonly World[];
  /** The change of members was proposed, the answer never came, and it is still on its way. */
  readonly late: World | undefined;
  /** The API server did not take it, and goes on so; undefined for what goes elsewhere, or is refused already. */
  readonly refused: World | undefined;
}

/** One effect; false: it failed, and what comes after it is not done. */
type Effect = (world: World) => boolean;

/** Executes as a controller does: write what is latched, then act. `cached`: the EtcdCluster as the operator has read it. */
export function executeStep(world: World, { step, operation }: Decision, cached: World = world): Execution {
  const isRefused = cached !== world && isConflict(cached, world);
  const effects: Effect[] = [];
  const isOutageOver = world.recovery?.isCurrent === true && hasServingQuorum(observeWorld(world, "Tell", cached));
  if (isOutageOver || JSON.stringify(world.recorded.operation) !== JSON.stringify(operation)) {
    effects.push((next) => {
      if (isOutageOver) cancelRecovery(next);
      next.recorded.operation = operation;
      return !isRefused;
    });
  }
  effects.push(...effectsOf(step, cached, isRefused));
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

const REFUSABLE: readonly Step["kind"][] = [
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
  if (!REFUSABLE.includes(step.kind)) return undefined;
  const next = withBackoff(world, operation, refusalKey(step));
  next.refused = next.backedOff;
  return next;
}

/** It is written down, then refused. */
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

function effectsOf(step: Step, cached: World, isRefused: boolean): readonly Effect[] {
  const write = (change: (world: World) => void): Effect => {
    return (world) => {
      if (!isRefused) change(world);
      return !isRefused;
    };
  };
  switch (step.kind) {
    case "None":
    case "Wait":
      return [];
    case "BeginTakeOver":
    case "EndTakeOver":
      throw new Error("takeovers are simulated in controllers/takeover.test.ts");
    case "ApplyObject":
      return [(world) => applyObject(world, step, cached.recorded.incarnation)];
    case "ScaleStatefulSet":
      return [
        (world) => {
          // A new one is made from the template of now.
          if (world.replicas === undefined) applyTemplate(world, cached.recorded.incarnation);
          world.replicas = step.replicas;
          return true;
        },
      ];
    case "BackUpSurvivor":
      return [(world) => backUp(world, step)];
    case "GrantAdopt":
      return [(world) => adopt(world, step.podUid)];
    case "TakeClaim":
      return [(world) => adoptClaim(world, step.uid)];
    case "GrantSeed":
      return [
        write((world) => (world.recorded.seed = { podUid: step.podUid, started: false })),
        (world) => grant(world, step.podUid, { incarnation: cached.recorded.incarnation, memberId: undefined }),
      ];
    case "BeginReplacement":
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
          world.recorded.clusterId = true;
        }),
      ];
    case "GrantJoin":
      return [
        (world) => grant(world, step.podUid, { incarnation: cached.recorded.incarnation, memberId: step.memberId }),
      ];
    case "DeletePod":
    case "DeleteClaim":
      return [(world) => deleteObject(world, step.uid)];
    case "AddLearner":
    case "Promote":
    case "MoveLeader":
    case "RemoveMember":
    case "StartReplace":
    case "FinishReplace":
      return [(world) => runChecked(world, step, () => changeMembers(world, step))];
    case "AddFinalizer":
    case "TakeObjects":
    case "FinalBackup":
    case "DeleteBackup":
    case "RemoveFinalizer":
    case "EnableAuth":
    case "DisableAuth":
    case "DeleteStatefulSet":
    case "Defragment":
    case "DisarmNoSpace":
      throw new Error(
        `the model neither begins nor deletes clusters, nor asks who calls, but was told to do ${step.kind}`,
      );
  }
}

function backUp(world: World, { ordinal, fromVolume }: BackUpSurvivor): boolean {
  if (fromVolume && world.recovery?.volumes[ordinal] === "None") setVolume(world, ordinal, "Pending");
  if (!fromVolume && world.recovery?.backups[ordinal] === "None") setBackup(world, ordinal, "Pending");
  return true;
}

function applyObject(world: World, { object }: ApplyObject, incarnation: number): boolean {
  if (object === "StatefulSet") applyTemplate(world, incarnation);
  else world.isDrifted = false;
  return true;
}

function applyTemplate(world: World, incarnation: number): void {
  world.applied = world.template;
  world.appliedIncarnation = incarnation;
}

function recordSeedStarted({ recorded }: World): void {
  if (recorded.seed) recorded.seed = { ...recorded.seed, started: true };
}

/** Whom a permit is for. */
interface Grantee {
  readonly incarnation: number;
  /** Undefined: whoever founds the cluster. */
  readonly memberId: string | undefined;
}

/** What the server does with a permit: it is for that pod, and for a volume without data of its life. */
function grant(world: World, podUid: string, { incarnation, memberId }: Grantee): boolean {
  const ordinal = ordinalOfPod(world, podUid);
  const { pod, claim, isDown } = world.slots[ordinal] ?? {};
  if (!pod?.isUp || !claim || isDown || pod.incarnation !== incarnation) return false;
  if (isPrepared(pod, claim)) {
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

/** What is on the disk is this life's from now on, whatever it is. */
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

function canAcceptPermit(disk: Disk, podUid: string, { incarnation, memberId }: Grantee): boolean {
  // Whoever founds another life does so with restored data, and these are not there.
  if (disk.kind === "Empty") return memberId !== undefined || incarnation === 0;
  if (disk.kind === "Owned" || disk.incarnation !== incarnation) return false;
  if (disk.kind === "Granted") return disk.podUid !== podUid;
  return memberId !== undefined && disk.memberId !== memberId;
}

function deleteObject(world: World, uid: string): boolean {
  return runChecked(world, { kind: "DeletePod", name: "", uid }, () => {
    const objects = world.slots.flatMap(({ pod, claim }: Slot): (ModelPod | Slot["claim"])[] => [pod, claim]);
    const found = objects.find((object) => object?.uid === uid);
    if (!found || found.isTerminating) return false;
    found.isTerminating = true;
    return true;
  });
}

function runChecked(world: World, step: Step, action: () => boolean): boolean {
  const before = copyWorld(world);
  const isDone = action();
  checkQuorumKept(before, step, world);
  return isDone;
}

/** Whether what the operator read of the EtcdCluster is out of date, so that its writes are refused. */
export function isConflict(cached: World, world: World): boolean {
  if (cached.recovery?.isCurrent !== world.recovery?.isCurrent) return true;
  return cached.desiredSize !== world.desiredSize || JSON.stringify(cached.recorded) !== JSON.stringify(world.recorded);
}

/** The slot whose pod has that UID, now. */
export function ordinalOfPod(world: World, uid: string): number {
  return world.slots.findIndex((_, ordinal) => slotAt(world, ordinal).pod?.uid === uid);
}
