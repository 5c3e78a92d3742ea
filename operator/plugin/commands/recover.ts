import type { Command } from "commander";
import { covers } from "../../kube/covers.ts";
import { clusterKind } from "../../kube/kvorum-kinds.ts";
import { findCondition } from "../../types/condition.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { addChangeFlags, makeChange, type ChangeFlags } from "../change.ts";
import { chooseStore, STORE_HELP } from "../choose-store.ts";
import { clusterProgress, requireActive, rereadCluster, canceledProgress, type Progress } from "../follow.ts";
import { PluginError } from "../plugin-error.ts";
import type { OpenSession } from "../session.ts";
import { warnIfStale } from "../status/stale-status.ts";
import { followsPartner } from "../../types/cluster/partner-state.ts";
import { relativeTime } from "../output.ts";

interface Flags extends ChangeFlags {
  readonly member?: string;
  readonly store?: string;
}

/** Registers `kubectl kvorum recover CLUSTER`. */
export function addRecover(program: Command, open: OpenSession): void {
  const command = program
    .command("recover")
    .description(
      "rebuild a cluster that has lost its quorum for good, from one surviving member; or fail over to a standby",
    )
    .argument("<cluster>")
    .option("--member <pod>", "the survivor whose data is kept (default: the most recent intact one)")
    .option("--store <name>", STORE_HELP);
  addChangeFlags(command).action(async (name: string, flags: Flags) => {
    const session = await open();
    const cluster = await session.cluster(name);
    await warnIfStale(session, cluster);
    requireActive(cluster);
    const { member, description } = chooseSurvivor(cluster, flags.member);
    const store = await chooseStore(session, name, flags.store);
    const { quorumLostAt } = cluster.status ?? {};
    const previous = cluster.spec.recovery;
    // A higher attempt number makes the operator take new snapshots.
    const attempt = previous && previous.quorumLostAt === quorumLostAt ? previous.attempt + 1 : 1;
    const recovery = { member, quorumLostAt, storeRef: { name: store }, attempt };
    const object = { ...cluster, spec: { ...cluster.spec, recovery } };
    await makeChange(session, flags, {
      writes: [{ kind: clusterKind, object, patch: { spec: { recovery } } }],
      dataLossWarning:
        `This rebuilds ${name} from one member, and deletes the other members' volumes after a backup to ${store}.\n` +
        `${description}.\nAcknowledged writes can be among them. ${precondition(cluster)}`,
      progress: async () => recoveryProgress(cluster, await rereadCluster(session, cluster), recovery),
    });
  });
}

function precondition(cluster: EtcdCluster): string {
  if (!followsPartner(cluster)) return "Continue only if the other members cannot return.";
  const { name, lastSyncTime } = cluster.status?.partner ?? {};
  const age = lastSyncTime === undefined ? "at an unknown time" : relativeTime(lastSyncTime, Date.now());
  return (
    `This is a failover, and the standby was last level ${age}.\n` +
    `${String(name)} may only be cut off, and still accept writes. Fence it first: see docs/runbooks/partner-unreachable.md.`
  );
}

interface Survivor {
  readonly member: string;
  readonly description: string;
}

/** Chooses the surviving member to recover from: the requested one, or else the one with the most recent data. */
function chooseSurvivor({ metadata: { name }, status }: EtcdCluster, requestedMember: string | undefined): Survivor {
  const condition = findCondition(status?.conditions, "RecoveryPossible");
  if (condition?.status !== "True")
    throw new PluginError(`cannot recover ${name}: ${condition?.message ?? "the operator has not seen it yet"}`);
  const ranked = (status?.members ?? [])
    .flatMap(({ name: member, survivor }) =>
      survivor ? [{ member, description: survivor.message, rank: survivor.rank }] : [],
    )
    .toSorted((a, b) => a.rank - b.rank);
  const survivors = ranked.length > 0 ? ranked : survivorsInMessage(condition.message);
  const chosen = survivors.find(({ member }) => member === (requestedMember ?? member));
  if (chosen) return chosen;
  const names = survivors.map(({ member }) => member).join(", ");
  throw new PluginError(`${requestedMember ?? "it"} is not a survivor: set --member to one of ${names}`);
}

/**
 * The fallback for an operator or a CRD that predates `status.members[].survivor`. The message of RecoveryPossible has
 * one sentence for each survivor, with the best candidate first.
 */
function survivorsInMessage(message: string): readonly Survivor[] {
  return message.split(". ").flatMap((description) => {
    const member = /^(\S+) has revision /.exec(description)?.[1];
    return member === undefined ? [] : [{ member, description }];
  });
}

function recoveryProgress(original: EtcdCluster, current: EtcdCluster, recovery: object): Progress {
  const { name } = current.metadata;
  const isRebuilt = current.status?.clusterID !== original.status?.clusterID;
  if (!isRebuilt && current.status?.quorumLostAt !== undefined && !covers(current.spec.recovery, recovery))
    return canceledProgress(current, "spec.recovery was removed, or replaced by another recovery");
  const result = !isRebuilt
    ? `the quorum of ${name} has returned, so nothing was rebuilt`
    : `${name} is recovered, with the cluster ID ${current.status?.clusterID ?? ""}`;
  return clusterProgress(current, ["RecoveryBlocked"], current.status?.quorumLostAt === undefined ? result : undefined);
}
