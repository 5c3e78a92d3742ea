import { shellQuote } from "../../../server/cli/io/shell-quote.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { admittedPartner, followsPartner } from "../../types/cluster/partner-state.ts";
import type { Session } from "../session.ts";
import type { PartnerFlags, Site } from "./partner-site.ts";

type Flags = Partial<PartnerFlags>;

/** The old site, or the reason why the command cannot fence it. */
export type OldSite = Site | string;

/** The old site's Kubernetes is often down, and must not delay the failover. */
export const OLD_SITE_LIMITS = { timeoutMs: 10_000, attemptsMax: 1 };

/** Says what the failover does about the old site, and what the person must do. */
export function fencePlan(site: Site, old: OldSite, flags: Flags): string {
  const other = partnerName(site.cluster);
  const clients = `Remove ${other} from every client's endpoints, and suspend any GitOps tool in both sites.`;
  if (typeof old !== "string")
    return `This first fences ${other} in the context ${String(flags.partnerContext)}: it pauses that site, and stops its members.\n${clients}`;
  return [
    `This cannot fence ${other}, because ${old}.`,
    `Make sure that it accepts no writes: keep its machines off or isolated. ${clients}`,
    // Only `spec.partner` has the namespace in which a later command would look for the old site.
    ...(site.cluster.spec.partner ? [laterFence(site, flags)] : []),
  ].join("\n");
}

/** Names the command that fences the old site after the failover. */
export function laterFence(site: Site, flags: Flags): string {
  const command = `kubectl kvorum failover ${site.cluster.metadata.name}${ownFlags(site.session)} --partner-context ${oldContext(flags)}`;
  return `As soon as the Kubernetes of ${partnerName(site.cluster)} responds, fence it with "${command}".`;
}

/** Says how to go back after a failure. The fence must stay once this site has become the primary, or while it still may. */
export async function liftAdvice({ session, cluster }: Site, old: Site, flags: Flags): Promise<string> {
  const [name, other] = [cluster.metadata.name, partnerName(cluster)];
  const current = await session.cluster(name).catch(() => cluster);
  if (!followsPartner(current)) return `${other} stays fenced, because ${name} has become the primary.`;
  return [
    `${other} is still fenced. To go back to it, withdraw the failover, wait until ${name} has its old cluster ID, and lift the fence:`,
    patchCommand(name, ownFlags(session), "recovery: null"),
    `  kubectl wait etcdcluster ${name}${ownFlags(session)} --timeout=5m --for=jsonpath={.status.clusterID}=${String(cluster.status?.clusterID)}`,
    patchCommand(other, ` --context ${oldContext(flags)} -n ${old.session.namespace}`, "paused: false"),
  ].join("\n");
}

function patchCommand(site: string, flags: string, spec: string): string {
  return `  kubectl patch etcdcluster ${site}${flags} --type=merge --patch 'spec: { ${spec} }'`;
}

/** Names the command that brings the old site back. */
export function rejoinAdvice({ session, cluster }: Site, flags: Flags): string {
  const { name, namespace } = cluster.spec.partner ?? {};
  const own = shellQuote(session.context ?? "CONTEXT");
  const command = `kubectl kvorum rejoin ${String(name)} -n ${String(namespace)} --context ${oldContext(flags)} --partner-context ${own}`;
  return `Later, make ${partnerName(cluster)} the standby with "${command}".`;
}

/** Returns the name of the other site's EtcdCluster. */
export function partnerName(cluster: EtcdCluster): string {
  return admittedPartner(cluster)?.name ?? "";
}

/** Returns the flags that select a session's context and namespace, with a leading space. */
export function ownFlags({ context, namespace }: Session): string {
  return `${context === undefined ? "" : ` --context ${shellQuote(context)}`} -n ${namespace}`;
}

function oldContext({ partnerContext = "OLD_CONTEXT" }: Flags): string {
  return shellQuote(partnerContext);
}
