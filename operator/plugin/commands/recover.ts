import type { Command } from "commander";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { followsPartner } from "../../types/cluster/partner-state.ts";
import { canRollBack } from "../../types/cluster/seeding-schema.ts";
import { findCondition } from "../../types/condition.ts";
import { addChangeFlags, makeChange, type Change } from "../change.ts";
import { chooseStore, STORE_HELP } from "../choose-store.ts";
import { requireActive, type Progress } from "../follow.ts";
import { PluginError } from "../plugin-error.ts";
import { chooseSurvivor, INSTEAD_OF_HELP, recoveryChange, type RecoveryFlags } from "../recovery-request.ts";
import { printAftermath, standbyConsequence } from "../replaced-data.ts";
import type { OpenSession, Session } from "../session.ts";
import { ownFlags } from "../standby/failover-advice.ts";
import { unseenPartner } from "../standby/unseen-partner.ts";
import { warnIfStale } from "../status/stale-status.ts";

const NEWER_DATA_ADVICE =
  "If other members have newer data, repeat this command without --member to keep that data, or name all of them in --instead-of";

/** Registers `kubectl kvorum recover CLUSTER`. */
export function addRecover(program: Command, open: OpenSession): void {
  const command = program
    .command("recover")
    .description("rebuild a cluster that has lost its quorum for good, from the newest data that survives")
    .argument("<cluster>")
    .option(
      "--member <pod>",
      "the survivor whose data is kept (default: the one with the newest data, even if it is down)",
    )
    .option("--instead-of <pods>", INSTEAD_OF_HELP)
    .option("--store <name>", STORE_HELP);
  addChangeFlags(command).action(async (name: string, flags: RecoveryFlags) => {
    const session = await open();
    const cluster = await session.cluster(name);
    const isStopped = isBlockedAfterStop(cluster);
    if (!isStopped) refuseStandby(session, cluster);
    await warnIfStale(session, cluster);
    requireActive(cluster);
    const change = await (isStopped ? amendment : newRequest)(session, cluster, flags);
    await makeChange(session, flags, { ...change, progress: () => withAdvice(session, name, change, flags) });
  });
}

/** Checks whether a recovery has stopped the members, and waits for a change of its request. */
function isBlockedAfterStop({ spec, status }: EtcdCluster): boolean {
  const { cause, source, phase } = status?.seeding ?? {};
  const isAmendable = source === "Volume" ? cause === "Recovery" && canRollBack(status?.seeding) : phase === "Preserve";
  return spec.recovery !== undefined && cause !== "Restore" && isAmendable && isBlocked(status);
}

function isBlocked(status: EtcdCluster["status"]): boolean {
  return findCondition(status?.conditions, "Ready")?.reason === "RecoveryBlocked";
}

async function newRequest(session: Session, cluster: EtcdCluster, flags: RecoveryFlags): Promise<Change> {
  const { name } = cluster.metadata;
  const survivor = chooseSurvivor(cluster, flags.member);
  // A survivor without a running member is a copy that a failover has kept.
  const isCopy = cluster.status?.members?.some((row) => row.name === survivor.member && row.phase === "Waiting");
  const isInPlace = isCopy === true && flags.store === undefined;
  const store = isInPlace ? undefined : await chooseStore(session, name, flags.store);
  const choice = isInPlace ? { ...flags, member: survivor.member } : flags;
  const unseen = unseenPartner(cluster);
  const lines = [
    `This rebuilds ${name} from one member${store === undefined ? "" : `, and deletes the other members' volumes after a backup to ${store}`}.`,
    ...(isInPlace ? [] : [describeChoice(flags)]),
    `${choice.member === undefined ? "The newest data so far: " : ""}${survivor.message}.`,
    "Acknowledged writes can be among them.",
    "Continue only if the other members cannot return.",
    ...(unseen === undefined ? standbyConsequence(session, cluster) : [unseen]),
  ];
  return { ...recoveryChange(session, cluster, choice, store), dataLossWarning: lines.join("\n") };
}

async function amendment(session: Session, cluster: EtcdCluster, flags: RecoveryFlags): Promise<Change> {
  const { metadata, spec, status } = cluster;
  const isPromotion = status?.seeding?.source === "Volume";
  if (isPromotion && flags.member === undefined)
    throw new PluginError("the promotion of a kept copy is blocked: name the pod of another copy with --member");
  const storeName = flags.store ?? spec.recovery?.storeRef?.name;
  const store = isPromotion ? undefined : await chooseStore(session, metadata.name, storeName);
  const lines = [
    `The recovery of ${metadata.name} is blocked: ${findCondition(status?.conditions, "Ready")?.message ?? ""}`,
    store === undefined
      ? `This promotes the kept copy of ${flags.member ?? ""} instead.`
      : `This continues it, with backups in ${store}. ${describeChoice(flags)}`,
  ];
  return { ...recoveryChange(session, cluster, flags, store), dataLossWarning: lines.join("\n") };
}

function describeChoice({ member, insteadOf }: RecoveryFlags): string {
  const newest = "It reads the volumes of stopped members too, and keeps the newest data";
  if (member === undefined) return `${newest}${insteadOf === undefined ? "" : `, even if it cannot use ${insteadOf}`}.`;
  if (insteadOf === undefined) return `It stops if another member has newer data than ${member}.`;
  return `It keeps the data of ${member}. The newer writes of ${insteadOf} stay only in a backup, or on its kept volume.`;
}

async function withAdvice(
  session: Session,
  name: string,
  change: Change,
  { member }: RecoveryFlags,
): Promise<Progress> {
  const progress = await change.progress();
  const { state, message } = progress;
  if (state === "Running") return progress;
  const cluster = await session.cluster(name);
  if (state === "Done") printAftermath(session, cluster);
  const needsAdvice = member !== undefined && isBlocked(cluster.status) && cluster.status?.seeding?.source !== "Volume";
  return { state, message: needsAdvice ? `${message}. ${NEWER_DATA_ADVICE}` : message };
}

/** Only `failover` fences the old primary. */
function refuseStandby(session: Session, cluster: EtcdCluster): void {
  if (!followsPartner(cluster)) return;
  const { name } = cluster.metadata;
  const command = `kubectl kvorum failover ${name}${ownFlags(session)} --partner-context OLD_CONTEXT`;
  throw new PluginError(`cannot recover ${name}, because it is a standby: to make it the primary, run "${command}"`);
}
