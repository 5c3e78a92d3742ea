import { setTimeout as sleep } from "node:timers/promises";
import { isFault } from "../kube/kube-error.ts";
import type { KubeObject } from "../kube/kube-object.ts";
import { clusterKind } from "../kube/kvorum-kinds.ts";
import type { ResourceKind } from "../kube/resource-kind.ts";
import type { ClusterReason } from "../types/cluster/condition-reason.ts";
import { findCondition } from "../types/condition.ts";
import type { EtcdCluster } from "../types/cluster/etcd-cluster.ts";
import { clusterStage } from "./cluster-stage.ts";
import { PluginError } from "./plugin-error.ts";
import { ProgressPrinter, type Stage } from "./progress-printer.ts";
import type { Session } from "./session.ts";

const POLL_MS = 1000;

/**
 * The reasons of the Ready condition that the operator reports only after it has finished its work on the members and
 * their volumes. They can persist indefinitely.
 */
const LOW_PRIORITY_REASONS: readonly string[] = [
  "AuthStale",
  "ExpandingVolumes",
  "ExpansionStalled",
  "RolloutBlocked",
] satisfies readonly ClusterReason[];

/** The state of a change that the operator is making. */
export interface Progress {
  readonly state: "Running" | "Done" | "Failed";
  readonly message: string;
  /** What to print while the change runs. Without it, each message is a phase. */
  readonly stage?: Stage;
}

/** The progress of an object that has no current status yet. */
export const WAITING_FOR_OPERATOR = heldUp(
  "waiting for the operator, which must be running and watching this namespace",
);

/** Returns the progress of a wait that is printed only if it lasts. */
export function heldUp(message: string): Progress {
  return { state: "Running", message, stage: { obstacle: message } };
}

/** Puts the name of an object before each text of its progress. */
export function labeled(label: string, { state, message, stage }: Progress): Progress {
  const { phase, obstacle } = stage ?? {};
  const texts = { phase: phase && `${label}: ${phase}`, obstacle: obstacle && `${label}: ${obstacle}` };
  return { state, message: `${label}: ${message}`, ...(stage && { stage: { ...stage, ...texts } }) };
}

/**
 * Polls a change and prints its progress. Returns the final message, or throws if the change fails or the timeout
 * expires.
 */
export async function follow(session: Session, poll: () => Promise<Progress>, timeoutMs = 0): Promise<string> {
  const startMs = performance.now();
  const printer = new ProgressPrinter((line) => session.printNote(line));
  for (;;) {
    const { state, message, stage } = await poll().catch((error: unknown): Progress => {
      if (!isFault(error, "Unavailable", "Timeout", "TooManyRequests")) throw error;
      return heldUp(`retrying: ${error.message}`);
    });
    if (state === "Done") return message;
    if (state === "Failed") throw new PluginError(message);
    const elapsedMs = performance.now() - startMs;
    if (timeoutMs > 0 && elapsedMs >= timeoutMs)
      throw new PluginError(`timed out, and the change continues: ${message}`);
    printer.update(stage ?? { phase: message }, message, elapsedMs);
    await sleep(POLL_MS);
  }
}

/** Reads an object again. Throws if it has been deleted, even if another object now has its name. */
export async function reread<T extends KubeObject>(
  session: Session,
  kind: ResourceKind<T>,
  { metadata: { name, uid } }: KubeObject,
): Promise<T> {
  const object = await session.client.find(kind, session.key(name));
  if (object !== undefined && object.metadata.uid === uid && object.metadata.deletionTimestamp === undefined)
    return object;
  throw new PluginError(
    `${kind.kind} ${name} was deleted before the change had finished: run the command again if you still need it`,
  );
}

/**
 * Reads a cluster again while a change is in progress. Throws if the cluster has been deleted, paused or hibernated.
 */
export async function rereadCluster(session: Session, original: EtcdCluster): Promise<EtcdCluster> {
  const cluster = await reread(session, clusterKind, original);
  requireActive(cluster, " before the change can finish");
  return cluster;
}

/**
 * Returns the failed progress for a change whose request was withdrawn. `cause` describes what happened to the request.
 */
export function canceledProgress({ metadata: { name } }: EtcdCluster, cause: string): Progress {
  return { state: "Failed", message: `${cause}: "kubectl kvorum status ${name}" shows the cluster's state` };
}

/**
 * Returns the progress of a change to a cluster. The caller sets `result` once the change has taken effect. The change
 * is then done when the cluster is Ready. It is also done if all members are healthy and the cluster is not Ready only
 * because of one of `LOW_PRIORITY_REASONS`.
 */
export function clusterProgress(
  cluster: EtcdCluster,
  failureReasons: readonly ClusterReason[],
  result: string | undefined,
): Progress {
  const { metadata, status } = cluster;
  const ready = findCondition(status?.conditions, "Ready");
  if (!ready || status?.observedGeneration !== metadata.generation) return WAITING_FOR_OPERATOR;
  const { reason, message } = ready;
  if (failureReasons.some((failure) => failure === reason))
    return { state: "Failed", message: `${reason}: ${message}` };
  const isOtherwiseHealthy =
    LOW_PRIORITY_REASONS.includes(reason) && status?.members?.every(({ healthy }) => healthy) === true;
  if (isOtherwiseHealthy && result !== undefined)
    return { state: "Done", message: `${result}; the cluster is not Ready, because of ${reason}` };
  if (ready.status !== "True") return { state: "Running", message, stage: clusterStage(cluster) };
  return result === undefined ? heldUp("waiting for the operator's next step") : { state: "Done", message: result };
}

/** Throws if the cluster is paused or hibernated (scaled to zero), because the operator would not act on the change. */
export function requireActive({ metadata: { name }, spec }: EtcdCluster, adviceSuffix = " first"): void {
  if (spec.paused) throw new PluginError(`${name} is paused: set spec.paused to false${adviceSuffix}`);
  if (spec.replicas === 0) throw new PluginError(`${name} is hibernated: scale it up${adviceSuffix}`);
}
