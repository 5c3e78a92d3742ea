import type { Command } from "commander";
import { covers } from "../../kube/covers.ts";
import { clusterKind } from "../../kube/kvorum-kinds.ts";
import { findCondition } from "../../types/condition.ts";
import type { EtcdCluster } from "../../types/etcd-cluster.ts";
import { changeCommand, makeChange, type ChangeFlags } from "../change.ts";
import { chooseStore, STORE_HELP } from "../choose-store.ts";
import { clusterProgress, requireActive, rereadCluster, withdrawn, type Progress } from "../follow.ts";
import { PluginError } from "../plugin-error.ts";
import type { OpenSession } from "../session.ts";

interface Flags extends ChangeFlags {
  readonly member?: string;
  readonly store?: string;
}

/** `kubectl kvorum recover CLUSTER`. */
export function addRecover(program: Command, open: OpenSession): void {
  const command = program
    .command("recover")
    .description("rebuild a cluster that has lost its quorum for good, from one surviving member")
    .argument("<cluster>")
    .option("--member <pod>", "the survivor whose data is kept (default: the most recent)")
    .option("--store <name>", STORE_HELP);
  changeCommand(command).action(async (name: string, flags: Flags) => {
    const session = await open();
    const cluster = await session.cluster(name);
    requireActive(cluster);
    const { member, description } = survivorOf(cluster, flags.member);
    const store = await chooseStore(session, name, flags.store);
    const { quorumLostAt } = cluster.status ?? {};
    const earlier = cluster.spec.recovery;
    // Another attempt takes new snapshots.
    const attempt = earlier && earlier.quorumLostAt === quorumLostAt ? earlier.attempt + 1 : 1;
    const recovery = { member, quorumLostAt, storeRef: { name: store }, attempt };
    const object = { ...cluster, spec: { ...cluster.spec, recovery } };
    await makeChange(session, flags, {
      writes: [{ kind: clusterKind, object, patch: { spec: { recovery } } }],
      loss:
        `This rebuilds ${name} from one member, and deletes the other members' volumes after a backup to ${store}.\n` +
        `${description}.\nAcknowledged writes can be among them. Continue only if the other members cannot return.`,
      progress: async () => recoveryProgress(cluster, await rereadCluster(session, cluster), recovery),
    });
  });
}

/** The condition has a sentence for each survivor, the best one first. */
function survivorOf(
  { metadata: { name }, status }: EtcdCluster,
  wanted: string | undefined,
): { readonly member: string; readonly description: string } {
  const possible = findCondition(status?.conditions, "RecoveryPossible");
  if (possible?.status !== "True")
    throw new PluginError(`cannot recover ${name}: ${possible?.message ?? "the operator has not seen it yet"}`);
  const survivors = possible.message.split(". ").flatMap((description) => {
    const member = /^(\S+) has revision /.exec(description)?.[1];
    return member === undefined ? [] : [{ member, description }];
  });
  const chosen = survivors.find(({ member }) => member === (wanted ?? member));
  if (chosen) return chosen;
  const names = survivors.map(({ member }) => member).join(", ");
  throw new PluginError(`${wanted ?? "it"} is not a survivor: set --member to one of ${names}`);
}

function recoveryProgress(before: EtcdCluster, now: EtcdCluster, recovery: object): Progress {
  const { name } = now.metadata;
  const isRebuilt = now.status?.clusterID !== before.status?.clusterID;
  if (!isRebuilt && now.status?.quorumLostAt !== undefined && !covers(now.spec.recovery, recovery))
    return withdrawn(now, "spec.recovery was removed, or replaced by another recovery");
  const result = !isRebuilt
    ? `the quorum of ${name} has returned, so nothing was rebuilt`
    : `${name} is recovered, with the cluster ID ${now.status?.clusterID ?? ""}`;
  return clusterProgress(now, ["RecoveryBlocked"], now.status?.quorumLostAt === undefined ? result : undefined);
}
