import { clusterKind } from "../kube/kvorum-kinds.ts";
import type { EtcdCluster } from "../types/cluster/etcd-cluster.ts";
import type { MemberStatus } from "../types/cluster/etcd-cluster-status.ts";
import { givenUpPods } from "../types/cluster/given-up-pods.ts";
import { findCondition } from "../types/condition.ts";
import type { Change, ChangeFlags } from "./change.ts";
import { PluginError } from "./plugin-error.ts";
import { recoveryProgress } from "./recovery-progress.ts";
import type { Session } from "./session.ts";

/** The flags of the commands that write `spec.recovery`. */
export interface RecoveryFlags extends ChangeFlags {
  readonly member?: string;
  readonly insteadOf?: string;
  readonly store?: string;
}

export const INSTEAD_OF_HELP = "continue although these pods, separated by commas, may have newer data";

/** Whose data a recovery keeps. Without `member`, the operator takes the newest. */
export interface RecoveryChoice {
  readonly member?: string | undefined;
  readonly insteadOf?: string | undefined;
}

/** Returns the change that requests a recovery. Without a store, the member is promoted on its volume. */
export function recoveryChange(
  session: Session,
  cluster: EtcdCluster,
  { member, insteadOf }: RecoveryChoice,
  store: string | undefined,
): Change {
  const recovery = {
    ...(member !== undefined && { member }),
    ...(insteadOf !== undefined && { insteadOf }),
    quorumLostAt: cluster.status?.quorumLostAt,
    ...(store !== undefined && { storeRef: { name: store } }),
    attempt: nextAttempt(cluster, { member, insteadOf }, store),
  };
  const object = { ...cluster, spec: { ...cluster.spec, recovery } };
  // Each null removes a field of an earlier request.
  const patch = { spec: { recovery: { member: null, insteadOf: null, storeRef: null, ...recovery } } };
  return {
    writes: [{ kind: clusterKind, object, patch }],
    progress: () => recoveryProgress(session, cluster, recovery),
  };
}

/** A higher attempt makes the operator take new snapshots. An answer to its question about newer data needs none. */
function nextAttempt({ spec, status }: EtcdCluster, choice: RecoveryChoice, store: string | undefined): number {
  const previous = spec.recovery;
  if (!previous || previous.quorumLostAt !== status?.quorumLostAt) return 1;
  const isAnswer =
    choice.member === previous.member
      ? choice.insteadOf !== undefined && choice.insteadOf !== previous.insteadOf
      : choice.member === undefined;
  return isAnswer && store === previous.storeRef?.name ? previous.attempt : previous.attempt + 1;
}

/** A member that a recovery can rebuild the cluster from. */
export type Survivor = NonNullable<MemberStatus["survivor"]> & { readonly member: string };

/** Chooses the surviving member to recover from: the requested one, or else the one with the most recent data. */
export function chooseSurvivor(
  { metadata: { name }, status }: EtcdCluster,
  requestedMember: string | undefined,
): Survivor {
  const condition = findCondition(status?.conditions, "RecoveryPossible");
  if (condition?.status !== "True")
    throw new PluginError(`cannot recover ${name}: ${condition?.message ?? "the operator has not seen it yet"}`);
  const survivors = (status?.members ?? [])
    .flatMap(({ name: member, survivor }) => (survivor ? [{ member, ...survivor }] : []))
    .toSorted((a, b) => a.rank - b.rank);
  const chosen = survivors.find(({ member }) => member === (requestedMember ?? member));
  if (chosen) return chosen;
  const names = survivors.map(({ member }) => member).join(", ");
  throw new PluginError(`${requestedMember ?? "it"} is not a survivor: set --member to one of ${names}`);
}

/** Chooses the member that a failover names. Throws if the operator has said that it would refuse that request. */
export function failoverChoice(
  cluster: EtcdCluster,
  { member: requested, insteadOf, store }: RecoveryFlags,
): RecoveryChoice {
  const { member, message, needsStore, insteadOf: newer = "" } = chooseSurvivor(cluster, requested);
  if (needsStore && store === undefined)
    throw new PluginError(`${member} cannot be promoted on its volume (${message}): pass --store, or another --member`);
  if (givenUpPods(newer).some((pod) => !givenUpPods(insteadOf).includes(pod)))
    throw new PluginError(`${member} lacks writes of ${newer}: to continue without them, pass --instead-of ${newer}`);
  return { member, insteadOf };
}
