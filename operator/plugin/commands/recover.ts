import type { Command } from "commander";
import { clusterKind } from "../../kube/kvorum-kinds.ts";
import { findCondition } from "../../types/condition.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { addChangeFlags, makeChange, type ChangeFlags } from "../change.ts";
import { chooseStore, STORE_HELP } from "../choose-store.ts";
import { requireActive } from "../follow.ts";
import { PluginError } from "../plugin-error.ts";
import type { OpenSession } from "../session.ts";
import { warnIfStale } from "../status/stale-status.ts";
import { followsPartner } from "../../types/cluster/partner-state.ts";
import { relativeTime } from "../output.ts";
import { recoveryProgress } from "../recovery-progress.ts";
import { unseenPartner } from "../standby/unseen-partner.ts";
import { userAgreement } from "../standby/user-agreement.ts";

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
    .option("--store <name>", `${STORE_HELP}; without it, a standby fails over in place`);
  addChangeFlags(command).action(async (name: string, flags: Flags) => {
    const session = await open();
    const cluster = await session.cluster(name);
    await warnIfStale(session, cluster);
    requireActive(cluster);
    const { member, description } = chooseSurvivor(cluster, flags.member);
    const isInPlace = followsPartner(cluster) && flags.store === undefined;
    const store = isInPlace ? undefined : await chooseStore(session, name, flags.store);
    const { quorumLostAt } = cluster.status ?? {};
    const previous = cluster.spec.recovery;
    // A higher attempt number makes the operator take new snapshots.
    const attempt = previous && previous.quorumLostAt === quorumLostAt ? previous.attempt + 1 : 1;
    const recovery = { member, quorumLostAt, ...(store !== undefined && { storeRef: { name: store } }), attempt };
    const object = { ...cluster, spec: { ...cluster.spec, recovery } };
    const backup = store === undefined ? "without a backup" : `after a backup to ${store}`;
    await makeChange(session, flags, {
      // The null removes the store of an earlier request.
      writes: [{ kind: clusterKind, object, patch: { spec: { recovery: { storeRef: null, ...recovery } } } }],
      dataLossWarning: [
        `This rebuilds ${name} from one member, and deletes the other members' volumes ${backup}.`,
        `${description}.`,
        "Acknowledged writes can be among them.",
        ...(followsPartner(cluster) ? await userAgreement(session, cluster) : []),
        ...preconditions(cluster),
      ].join("\n"),
      progress: () => recoveryProgress(session, cluster, recovery),
    });
  });
}

function preconditions(cluster: EtcdCluster): readonly string[] {
  const unseen = unseenPartner(cluster);
  if (!followsPartner(cluster))
    return ["Continue only if the other members cannot return.", ...(unseen === undefined ? [] : [unseen])];
  const { name, lastSyncTime } = cluster.status?.partner ?? {};
  const age = lastSyncTime === undefined ? "at an unknown time" : relativeTime(lastSyncTime, Date.now());
  const possible = findCondition(cluster.status?.conditions, "FailoverPossible");
  return [
    `This is a failover, and the standby was last level ${age}.`,
    ...(possible ? [`FailoverPossible is ${possible.status}: ${possible.message}.`] : []),
    unseen ?? `Fence ${String(name)} first: see docs/runbooks/partner-unreachable.md.`,
  ];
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
