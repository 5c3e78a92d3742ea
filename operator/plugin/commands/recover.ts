import type { Command } from "commander";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { followsPartner } from "../../types/cluster/partner-state.ts";
import { addChangeFlags, makeChange } from "../change.ts";
import { chooseStore, STORE_HELP } from "../choose-store.ts";
import { requireActive } from "../follow.ts";
import { chooseSurvivor, recoveryChange, type RecoveryFlags, type Survivor } from "../recovery-request.ts";
import type { OpenSession, Session } from "../session.ts";
import { failoverWarning } from "../standby/failover-warning.ts";
import { unseenPartner } from "../standby/unseen-partner.ts";
import { warnIfStale } from "../status/stale-status.ts";

/** Registers `kubectl kvorum recover CLUSTER`. */
export function addRecover(program: Command, open: OpenSession): void {
  const command = program
    .command("recover")
    .description("rebuild a cluster that has lost its quorum for good, from one surviving member")
    .argument("<cluster>")
    .option("--member <pod>", "the survivor whose data is kept (default: the most recent intact one)")
    .option("--store <name>", `${STORE_HELP}; without it, a standby fails over in place`);
  addChangeFlags(command).action(async (name: string, flags: RecoveryFlags) => {
    const session = await open();
    const cluster = await session.cluster(name);
    await warnIfStale(session, cluster);
    requireActive(cluster);
    const survivor = chooseSurvivor(cluster, flags.member);
    // A survivor without a running member is a copy that a failover has kept.
    const isCopy = cluster.status?.members?.some((row) => row.name === survivor.member && row.phase === "Waiting");
    const isInPlace = (followsPartner(cluster) || isCopy === true) && flags.store === undefined;
    const store = isInPlace ? undefined : await chooseStore(session, name, flags.store);
    await makeChange(session, flags, {
      ...recoveryChange(session, cluster, survivor, store),
      dataLossWarning: (await warning(session, cluster, survivor, store)).join("\n"),
    });
  });
}

async function warning(
  session: Session,
  cluster: EtcdCluster,
  { member, description }: Survivor,
  store: string | undefined,
): Promise<readonly string[]> {
  const { name } = cluster.metadata;
  const unseen = unseenPartner(cluster);
  if (followsPartner(cluster))
    return [
      `This is a failover, which makes ${name} the primary with the data of ${member}.`,
      ...(await failoverWarning(session, cluster, store)),
      unseen ?? `Fence ${String(cluster.status?.partner?.name)} first: see docs/operator/failover.md.`,
    ];
  const others = store === undefined ? "" : `, and deletes the other members' volumes after a backup to ${store}`;
  return [
    `This rebuilds ${name} from one member${others}.`,
    `${description}.`,
    "Acknowledged writes can be among them.",
    "Continue only if the other members cannot return.",
    ...(unseen === undefined ? [] : [unseen]),
  ];
}
