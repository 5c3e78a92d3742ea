import type { Command } from "commander";
import type { CallLimits } from "../../kube/api-call.ts";
import { clusterKind } from "../../kube/kvorum-kinds.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import type { ClusterAddress } from "../../types/names.ts";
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

/** A site whose EtcdCluster need not exist. */
export interface NamedSite {
  readonly session: Session;
  readonly name: string;
}

/** Adds the flag of `PartnerFlags` to a command. */
export function addPartnerContext(command: Command): Command {
  return command.requiredOption("--partner-context <name>", "the kubeconfig context of the other site");
}

/** The flags of the commands whose partner need not exist yet. */
export interface NewPartnerFlags extends PartnerFlags {
  readonly partner?: string;
  readonly partnerNamespace?: string;
}

/** Adds the flags of `NewPartnerFlags` to a command. */
export function addNewPartner(command: Command): Command {
  return addPartnerContext(command)
    .option("--partner <name>", "the other site's EtcdCluster, which need not exist (default: spec.partner.name)")
    .option("--partner-namespace <name>", "its namespace (default: from spec.partner, --namespace or its context)");
}

/** Opens a session in the site that the flags name, or else the `spec.partner` of the cluster `name`. */
export async function openNewPartner(
  open: OpenSession,
  name: string,
  cluster: EtcdCluster | undefined,
  flags: NewPartnerFlags,
): Promise<NamedSite> {
  const partnerName = flags.partner ?? cluster?.spec.partner?.name;
  if (partnerName === undefined || partnerName === name)
    throw new PluginError(`set --partner to the other site's EtcdCluster, whose name must differ from ${name}`);
  const namespace = flags.partnerNamespace ?? cluster?.spec.partner?.namespace;
  const session = await open({ context: flags.partnerContext, ...(namespace !== undefined && { namespace }) });
  return { session, name: partnerName };
}

/** Opens a session in the namespace that the cluster's `spec.partner` names. */
export function openPartner(open: OpenSession, cluster: EtcdCluster, flags: PartnerFlags): Promise<Session> {
  return open({ context: flags.partnerContext, namespace: requirePartner(cluster).namespace });
}

/** Reads a cluster's partner. Throws unless the two name each other. */
export async function readPartner(session: Session, cluster: EtcdCluster, limits?: CallLimits): Promise<Site> {
  const key = session.key(requirePartner(cluster).name);
  const partner = await session.client.find(clusterKind, key, limits);
  if (!partner)
    throw new PluginError(`the other site has no EtcdCluster ${key.namespace}/${key.name}: check --partner-context`);
  requireNaming(partner, cluster.metadata);
  return { session, cluster: partner };
}

/** Throws unless a cluster's `spec.partner` has this address. */
export function requireNaming({ metadata, spec }: EtcdCluster, { name, namespace }: ClusterAddress, advice = ""): void {
  if (spec.partner?.name !== name || spec.partner.namespace !== namespace)
    throw new PluginError(`spec.partner of ${metadata.name} does not name ${namespace}/${name}${advice}`);
}

function requirePartner({ metadata, spec }: EtcdCluster): NonNullable<EtcdCluster["spec"]["partner"]> {
  if (!spec.partner) throw new PluginError(`${metadata.name} has no spec.partner: see docs/operator/standby.md`);
  return spec.partner;
}
