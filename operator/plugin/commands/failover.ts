import type { Command } from "commander";
import { ConnectionError, UnknownContextError } from "../../kube/connection.ts";
import { KubeError } from "../../kube/kube-error.ts";
import type { ClusterReason } from "../../types/cluster/condition-reason.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { admittedPartner, followsPartner } from "../../types/cluster/partner-state.ts";
import { findCondition, isTrue } from "../../types/condition.ts";
import { addChangeFlags, confirm, makeChange, type Change } from "../change.ts";
import { chooseStore, STORE_HELP } from "../choose-store.ts";
import { follow, requireActive, rereadCluster, type Progress } from "../follow.ts";
import { PluginError } from "../plugin-error.ts";
import { failoverChoice, INSTEAD_OF_HELP, recoveryChange, type RecoveryFlags } from "../recovery-request.ts";
import type { OpenSession } from "../session.ts";
import {
  fencePlan,
  laterFence,
  liftAdvice,
  OLD_SITE_LIMITS,
  ownFlags,
  partnerName,
  rejoinAdvice,
  type OldSite,
} from "../standby/failover-advice.ts";
import { failoverWarning } from "../standby/failover-warning.ts";
import { fence, markFenced, markReplaced } from "../standby/fence.ts";
import { lostWrites } from "../standby/lost-writes.ts";
import { openPartner, readPartner, type Site } from "../standby/partner-site.ts";
import { readAccess, type SiteAccess } from "../standby/read-access.ts";
import {
  confirmRevocations,
  copyPasswords,
  lateRevocations,
  recordRevocations,
  revocationPlan,
  withUsers,
} from "../standby/revocations.ts";
import { warnIfStale } from "../status/stale-status.ts";
import { replacementOf } from "../../types/cluster/seeding-schema.ts";

interface Flags extends RecoveryFlags {
  readonly partnerContext?: string;
  readonly keepLogins?: true;
  readonly revoke?: readonly string[];
}

/** How long the standby's operator gets to notice that the fenced primary is gone. */
const NOTICE_WAIT_MS = 120_000;

/** Registers `kubectl kvorum failover STANDBY`. */
export function addFailover(program: Command, open: OpenSession): void {
  const command = program
    .command("failover")
    .description("make a standby the primary after the loss of its partner, and fence that partner")
    .argument("<standby>")
    .option("--partner-context <name>", "the kubeconfig context of the old primary; without it, nothing is fenced")
    .option(
      "--keep-logins",
      "leave the users as the standby has them, even if the old primary has revoked their access",
    )
    .option(
      "--revoke <user>",
      "delete this user, although the old primary has no record of its deletion; may be repeated",
      (user: string, users: readonly string[] | undefined) => [...(users ?? []), user],
    )
    .option("--member <pod>", "the member to promote (default: the most recent intact one)")
    .option("--instead-of <pods>", INSTEAD_OF_HELP)
    .option("--store <name>", `${STORE_HELP}; without it, the member is promoted on its volume`);
  addChangeFlags(command).action(async (name: string, flags: Flags) => {
    const session = await open();
    const cluster = await session.cluster(name);
    if (!admittedPartner(cluster)) throw new PluginError(`${name} has no partner: see docs/operator/standby.md`);
    const old = await findOldSite(open, cluster, flags);
    await (followsPartner(cluster) ? failOver : fenceAfterwards)({ session, cluster }, old, flags);
  });
}

async function failOver(original: Site, old: OldSite, flags: Flags): Promise<void> {
  const { session } = original;
  await warnIfStale(session, original.cluster);
  requireActive(original.cluster);
  requireNeeded(original, flags);
  const cluster = await awaitOutage(original, flags, ["SurvivorFound", "PartnerIsPrimary"]);
  const site = { session, cluster };
  // Only the fence ends the operator's refusal to make a second primary.
  const isRefused = findCondition(cluster.status?.conditions, "RecoveryPossible")?.reason === "PartnerIsPrimary";
  if (typeof old === "string" && isRefused)
    throw new PluginError(`${partnerName(cluster)} still serves, and must be fenced first, but ${old}`);
  const { member } = isRefused ? flags : failoverChoice(cluster, flags);
  const store = flags.store === undefined ? undefined : await chooseStore(session, cluster.metadata.name, flags.store);
  const access = await readOldAccess(old, flags);
  const standby = await withUsers(site, access);
  const revocations = revocationPlan(standby, access);
  const lost = await lostWrites(site, old, member);
  const lines = [...(await failoverWarning(session, cluster, store)), ...revocations, ...lost.lines];
  session.printNote(
    [`This makes ${cluster.metadata.name} the primary.`, ...lines, fencePlan(site, old, flags)].join("\n"),
  );
  if (flags.dryRun && isRefused) return;
  const revoked = await confirmRevocations(standby, access, flags);
  if (lost.revisions === 0 && !flags.yes && !flags.dryRun) await requireNoNewLoss(site, old, member);
  const fenced = typeof old === "string" || flags.dryRun ? undefined : old;
  const hasStopped = fenced !== undefined && (await fence(fenced));
  try {
    const current = await awaitOutage(site, flags, ["SurvivorFound"]);
    const change = recoveryChange(session, current, failoverChoice(current, flags), store);
    if (fenced) {
      // The old site may have revoked more while the question was open.
      const last = await readOldAccess(fenced, flags);
      const allowed = typeof last === "string" ? access : last;
      await recordRevocations({ session, cluster: current }, allowed, revoked);
      if (typeof allowed !== "string") await copyPasswords(standby, allowed);
    }
    await makeChange(session, flags, fenced ? markingReplaced(change, site, fenced, hasStopped) : change);
  } catch (error) {
    if (fenced) session.printNote(await liftAdvice(site, fenced, flags));
    throw error;
  }
  if (flags.wait && !flags.dryRun) printNext({ session, cluster: await rereadCluster(session, cluster) }, old, flags);
}

/** A person who has seen both sites at the same revision has not agreed to lose the writes since then. */
async function requireNoNewLoss(site: Site, old: OldSite, member: string | undefined): Promise<void> {
  const { revisions = 0 } = await lostWrites(site, old, member);
  if (revisions === 0) return;
  const remedy = "stop its clients, and repeat the command";
  throw new PluginError(
    `${partnerName(site.cluster)} has accepted writes since the question, so nothing was changed: ${remedy}`,
  );
}

async function readOldAccess(old: OldSite, { keepLogins }: Flags): Promise<SiteAccess | string> {
  if (keepLogins) return "--keep-logins is set";
  return typeof old === "string" ? old : readAccess(old, { omitsStale: true, limits: OLD_SITE_LIMITS });
}

/** Marks the old site as soon as it has a successor. The new primary may take much longer to reach its size. */
function markingReplaced(change: Change, { session, cluster }: Site, old: Site, hasStopped: boolean): Change {
  let isMarked = false;
  const progress = async (): Promise<Progress> => {
    const result = await change.progress();
    if (isMarked) return result;
    const current = await rereadCluster(session, cluster);
    const { clusterID } = current.status ?? {};
    if (followsPartner(current) || clusterID === undefined || clusterID === cluster.status?.clusterID) return result;
    isMarked = true;
    await markReplaced(old, clusterID);
    if (hasStopped) await markFenced({ session, cluster }, old);
    return result;
  };
  return { ...change, progress };
}

/** Fences the old primary of a site that has failed over earlier. */
async function fenceAfterwards(site: Site, old: OldSite, flags: Flags): Promise<void> {
  const { session, cluster } = site;
  const [name, other] = [cluster.metadata.name, partnerName(cluster)];
  if (!cluster.status?.lastFailover || isTrue(cluster.status.conditions, "StandbyInSync"))
    throw new PluginError(
      `${name} is the primary: run this command for ${other}, in its Kubernetes. ` +
        "If both are primaries, fence the old one by hand, as in docs/operator/failover.md",
    );
  if (typeof old === "string")
    throw new PluginError(`${name} has failed over, and ${other} is not fenced, because ${old}`);
  if (!isTrue(cluster.status.conditions, "Available"))
    throw new PluginError(`${name} has failed over, but does not serve, so ${other} is not fenced: see its status`);
  session.printNote(`${name} has failed over.\n${fencePlan(site, old, flags)}`);
  if (flags.dryRun) return;
  if (!flags.yes) await confirm(session);
  if (await fence(old)) await markFenced(site, old);
  if (cluster.status.clusterID !== undefined) await markReplaced(old, cluster.status.clusterID);
  for (const line of await lateRevocations(site, await readOldAccess(old, flags))) session.printNote(line);
  printNext(site, old, flags);
}

/** Names alone could lead to another pair's site, such as a staging system, so the cluster ID must fit too. */
async function findOldSite(open: OpenSession, cluster: EtcdCluster, { partnerContext }: Flags): Promise<OldSite> {
  if (partnerContext === undefined) return "--partner-context is not set";
  try {
    const old = await readPartner(await openPartner(open, cluster, { partnerContext }), cluster, OLD_SITE_LIMITS);
    const { clusterID = "none" } = old.cluster.status ?? {};
    const expected = followsPartner(cluster)
      ? cluster.status?.clusterID
      : cluster.status?.lastFailover?.formerClusterID;
    return clusterID === expected ? old : `its cluster ID in that context is ${clusterID}, and not ${String(expected)}`;
  } catch (error) {
    // A typing error is no outage.
    if (error instanceof UnknownContextError) throw error;
    if (error instanceof PluginError || error instanceof KubeError || error instanceof ConnectionError)
      return error.message;
    throw error;
  }
}

function requireNeeded({ session, cluster }: Site, { member }: Flags): void {
  const { name } = cluster.metadata;
  const { conditions, members = [] } = cluster.status ?? {};
  if (replacementOf(cluster.status))
    throw new PluginError(`a failover is in progress: see "kubectl kvorum status ${name}${ownFlags(session)}"`);
  if (isTrue(conditions, "StandbyInSync")) {
    const possible = findCondition(conditions, "SwitchoverPossible");
    const obstacle = possible?.status === "False" ? `, once this is solved: ${possible.message}` : "";
    const advice = `to swap the roles without losing a write, run "kubectl kvorum switchover ${name}${ownFlags(session)}"`;
    const delay = "If it has only just failed, repeat this command in some seconds";
    throw new PluginError(
      `${partnerName(cluster)} serves, and ${name} is in sync with it: ${advice}${obstacle}. ${delay}`,
    );
  }
  if (!members.some((row) => row.phase === "Running" && row.name === (member ?? row.name)))
    throw new PluginError(
      `cannot fail over: ${member ?? "no member"} ${member === undefined ? "is" : "is not"} running`,
    );
}

/** Waits until RecoveryPossible has one of these reasons. The members stay ready for some seconds without their primary. */
async function awaitOutage(
  { session, cluster }: Site,
  flags: Flags,
  reasons: readonly ClusterReason[],
): Promise<EtcdCluster> {
  let current = cluster;
  const deadlineMs = performance.now() + (flags.timeout || NOTICE_WAIT_MS);
  await follow(session, async (): Promise<Progress> => {
    current = await rereadCluster(session, cluster);
    const { reason, message = "" } = findCondition(current.status?.conditions, "RecoveryPossible") ?? {};
    if (reasons.some((expected) => expected === reason)) return { state: "Done", message };
    return performance.now() < deadlineMs
      ? { state: "Running", message: `waiting for the operator to notice the loss of ${partnerName(cluster)}` }
      : { state: "Failed", message: `cannot fail over: ${message}` };
  });
  return current;
}

function printNext(site: Site, old: OldSite, flags: Flags): void {
  const { session, cluster } = site;
  const kept = findCondition(cluster.status?.conditions, "VolumesKept");
  if (kept) session.printNote(kept.message);
  if (!cluster.spec.partner) return;
  if (typeof old === "string") session.printNote(laterFence(site, flags));
  session.printNote(rejoinAdvice(site, flags));
}
