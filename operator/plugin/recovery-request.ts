import { clusterKind } from "../kube/kvorum-kinds.ts";
import type { EtcdCluster } from "../types/cluster/etcd-cluster.ts";
import { findCondition } from "../types/condition.ts";
import type { Change, ChangeFlags } from "./change.ts";
import { PluginError } from "./plugin-error.ts";
import { recoveryProgress } from "./recovery-progress.ts";
import type { Session } from "./session.ts";

/** The flags of the commands that write `spec.recovery`. */
export interface RecoveryFlags extends ChangeFlags {
  readonly member?: string;
  readonly store?: string;
}

/** Returns the change that requests a recovery. Without a store, the member is promoted on its volume. */
export function recoveryChange(
  session: Session,
  cluster: EtcdCluster,
  { member }: Survivor,
  store: string | undefined,
): Change {
  const { quorumLostAt } = cluster.status ?? {};
  const previous = cluster.spec.recovery;
  // A higher attempt number makes the operator take new snapshots.
  const attempt = previous && previous.quorumLostAt === quorumLostAt ? previous.attempt + 1 : 1;
  const recovery = { member, quorumLostAt, ...(store !== undefined && { storeRef: { name: store } }), attempt };
  const object = { ...cluster, spec: { ...cluster.spec, recovery } };
  return {
    // The null removes the store of an earlier request.
    writes: [{ kind: clusterKind, object, patch: { spec: { recovery: { storeRef: null, ...recovery } } } }],
    progress: () => recoveryProgress(session, cluster, recovery),
  };
}

/** A member that a recovery can rebuild the cluster from. */
export interface Survivor {
  readonly member: string;
  readonly description: string;
}

/** Chooses the surviving member to recover from: the requested one, or else the one with the most recent data. */
export function chooseSurvivor(
  { metadata: { name }, status }: EtcdCluster,
  requestedMember: string | undefined,
): Survivor {
  const condition = findCondition(status?.conditions, "RecoveryPossible");
  if (condition?.status !== "True")
    throw new PluginError(`cannot recover ${name}: ${condition?.message ?? "the operator has not seen it yet"}`);
  const survivors = (status?.members ?? [])
    .flatMap(({ name: member, survivor }) =>
      survivor ? [{ member, description: survivor.message, rank: survivor.rank }] : [],
    )
    .toSorted((a, b) => a.rank - b.rank);
  const chosen = survivors.find(({ member }) => member === (requestedMember ?? member));
  if (chosen) return chosen;
  const names = survivors.map(({ member }) => member).join(", ");
  throw new PluginError(`${requestedMember ?? "it"} is not a survivor: set --member to one of ${names}`);
}
