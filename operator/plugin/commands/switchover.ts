import type { Command } from "commander";
import { clusterKind } from "../../kube/kvorum-kinds.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { findCondition } from "../../types/condition.ts";
import { addChangeFlags, makeChange, type ChangeFlags } from "../change.ts";
import { canceledProgress, clusterProgress, requireActive, rereadCluster, type Progress } from "../follow.ts";
import { PluginError } from "../plugin-error.ts";
import type { OpenSession } from "../session.ts";
import { warnIfStale } from "../status/stale-status.ts";

/** Registers `kubectl kvorum switchover STANDBY`. */
export function addSwitchover(program: Command, open: OpenSession): void {
  const command = program
    .command("switchover")
    .description("make a standby the primary, and its partner the standby, without losing a write")
    .argument("<standby>");
  addChangeFlags(command).action(async (name: string, flags: ChangeFlags) => {
    const session = await open();
    const cluster = await session.cluster(name);
    await warnIfStale(session, cluster);
    requireActive(cluster);
    const switchover = nextSwitchover(cluster);
    const missing = findCondition(cluster.status?.conditions, "UsersMissing");
    if (missing) session.printNote(`warning: ${missing.message}`);
    const object = { ...cluster, spec: { ...cluster.spec, partner: { ...cluster.spec.partner, switchover } } };
    await makeChange(session, flags, {
      writes: [{ kind: clusterKind, object, patch: { spec: { partner: { switchover } } } }],
      progress: async () => switchoverProgress(cluster, await rereadCluster(session, cluster), switchover),
    });
  });
}

function nextSwitchover({ metadata: { name }, spec, status }: EtcdCluster): number {
  if (!spec.partner) throw new PluginError(`${name} has no partner: see docs/operator/standby.md`);
  if (status?.partner?.role === "Primary")
    throw new PluginError(`${name} is the primary: run this command for ${spec.partner.name}, in its Kubernetes`);
  const condition = findCondition(status?.conditions, "SwitchoverPossible");
  if (condition?.status !== "True")
    throw new PluginError(`cannot switch over to ${name}: ${condition?.message ?? "it is not a standby yet"}`);
  return (status?.partner?.switchovers ?? 0) + 1;
}

function switchoverProgress(original: EtcdCluster, cluster: EtcdCluster, number: number): Progress {
  const { name, role, switchovers = 0 } = cluster.status?.partner ?? {};
  if (cluster.status?.clusterID !== original.status?.clusterID)
    return canceledProgress(cluster, "a failover or a restore has replaced the switchover");
  if (switchovers > number && role === "Standby")
    return canceledProgress(cluster, `a later switchover has made ${String(name)} the primary again`);
  if (switchovers >= number && role === "Primary") {
    // Until the other site's status shows its new role, a command to switch back would be refused.
    const possible = findCondition(cluster.status?.conditions, "SwitchoverPossible");
    if (possible?.reason === "SwitchingOver") return { state: "Running", message: possible.message };
    return { state: "Done", message: `${cluster.metadata.name} is the primary, and ${String(name)} is its standby` };
  }
  if (cluster.spec.partner?.switchover !== number)
    return canceledProgress(cluster, "spec.partner.switchover was changed");
  const progress = clusterProgress(cluster, ["SwitchoverBlocked", "StandbyBlocked", "PartnerUnreachable"], undefined);
  if (progress.state !== "Failed") return progress;
  return { ...progress, message: `${progress.message}\nThe request stays until you remove spec.partner.switchover.` };
}
