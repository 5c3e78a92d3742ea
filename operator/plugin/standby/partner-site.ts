import type { Command } from "commander";
import type { CallLimits } from "../../kube/api-call.ts";
import { clusterKind } from "../../kube/kvorum-kinds.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { PluginError } from "../plugin-error.ts";
import type { OpenSession, Session } from "../session.ts";

/** The flag of every command that works in both sites. */
export interface PartnerFlags {
  readonly partnerContext: string;
}

/** An EtcdCluster, and a session in its Kubernetes and namespace. */
export interface Site {
  readonly session: Session;
  readonly cluster: EtcdCluster;
}

/** Adds the flag of `PartnerFlags` to a command. */
export function addPartnerContext(command: Command): Command {
  return command.requiredOption("--partner-context <name>", "the kubeconfig context of the other site");
}

/** Opens a session in the namespace that the cluster's `spec.partner` names. */
export function openPartner(open: OpenSession, cluster: EtcdCluster, flags: PartnerFlags): Promise<Session> {
  return open({ context: flags.partnerContext, namespace: requirePartner(cluster).namespace });
}

/** Reads a cluster's partner. Throws unless the two name each other. */
export async function readPartner(session: Session, cluster: EtcdCluster, limits?: CallLimits): Promise<Site> {
  const { name, namespace } = cluster.metadata;
  const key = session.key(requirePartner(cluster).name);
  const partner = await session.client.find(clusterKind, key, limits);
  if (!partner)
    throw new PluginError(`the other site has no EtcdCluster ${key.namespace}/${key.name}: check --partner-context`);
  if (partner.spec.partner?.name !== name || partner.spec.partner.namespace !== namespace)
    throw new PluginError(`spec.partner of ${key.name} does not name ${namespace}/${name}`);
  return { session, cluster: partner };
}

function requirePartner({ metadata, spec }: EtcdCluster): NonNullable<EtcdCluster["spec"]["partner"]> {
  if (!spec.partner) throw new PluginError(`${metadata.name} has no spec.partner: see docs/operator/standby.md`);
  return spec.partner;
}
