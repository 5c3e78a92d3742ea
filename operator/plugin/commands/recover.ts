import type { Command } from "commander";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { followsPartner } from "../../types/cluster/partner-state.ts";
import { addChangeFlags, makeChange } from "../change.ts";
import { chooseStore, STORE_HELP } from "../choose-store.ts";
import { requireActive } from "../follow.ts";
import { PluginError } from "../plugin-error.ts";
import { chooseSurvivor, recoveryChange, type RecoveryFlags, type Survivor } from "../recovery-request.ts";
import type { OpenSession, Session } from "../session.ts";
import { ownFlags } from "../standby/failover-advice.ts";
import { unseenPartner } from "../standby/unseen-partner.ts";
import { warnIfStale } from "../status/stale-status.ts";

/** Registers `kubectl kvorum recover CLUSTER`. */
export function addRecover(program: Command, open: OpenSession): void {
  const command = program
    .command("recover")
    .description("rebuild a cluster that has lost its quorum for good, from one surviving member")
    .argument("<cluster>")
    .option("--member <pod>", "the survivor whose data is kept (default: the most recent intact one)")
    .option("--store <name>", STORE_HELP);
  addChangeFlags(command).action(async (name: string, flags: RecoveryFlags) => {
    const session = await open();
    const cluster = await session.cluster(name);
    refuseStandby(session, cluster);
    await warnIfStale(session, cluster);
    requireActive(cluster);
    const survivor = chooseSurvivor(cluster, flags.member);
    // A survivor without a running member is a copy that a failover has kept.
    const isCopy = cluster.status?.members?.some((row) => row.name === survivor.member && row.phase === "Waiting");
    const isInPlace = isCopy === true && flags.store === undefined;
    const store = isInPlace ? undefined : await chooseStore(session, name, flags.store);
    await makeChange(session, flags, {
      ...recoveryChange(session, cluster, survivor, store),
      dataLossWarning: warning(cluster, survivor, store).join("\n"),
    });
  });
}

/** Only `failover` fences the old primary. */
function refuseStandby(session: Session, cluster: EtcdCluster): void {
  if (!followsPartner(cluster)) return;
  const { name } = cluster.metadata;
  const command = `kubectl kvorum failover ${name}${ownFlags(session)} --partner-context OLD_CONTEXT`;
  throw new PluginError(`cannot recover ${name}, because it is a standby: to make it the primary, run "${command}"`);
}

function warning(cluster: EtcdCluster, { description }: Survivor, store: string | undefined): readonly string[] {
  const { name } = cluster.metadata;
  const unseen = unseenPartner(cluster);
  const others = store === undefined ? "" : `, and deletes the other members' volumes after a backup to ${store}`;
  return [
    `This rebuilds ${name} from one member${others}.`,
    `${description}.`,
    "Acknowledged writes can be among them.",
    "Continue only if the other members cannot return.",
    ...(unseen === undefined ? [] : [unseen]),
  ];
}
