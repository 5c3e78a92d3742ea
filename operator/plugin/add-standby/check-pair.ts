import { claimKind, secretKind } from "../../kube/kinds.ts";
import { isTakingOver } from "../../types/cluster-spec/takeover-schema.ts";
import { effectiveSettings } from "../../types/cluster/effective-settings.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { wasBootstrapped } from "../../types/cluster/incarnation.ts";
import { followsPartner, isAwaitingPartner } from "../../types/cluster/partner-state.ts";
import { findCondition, isTrue } from "../../types/condition.ts";
import { LABELS, type ClusterAddress } from "../../types/names.ts";
import { requireActive } from "../follow.ts";
import { PluginError } from "../plugin-error.ts";
import type { Session } from "../session.ts";
import { requireNaming } from "../standby/partner-site.ts";
import { replacementOf } from "../../types/cluster/seeding-schema.ts";

/** Throws unless the cluster is a primary that can take this standby without locking out its clients. */
export function requirePrimary(primary: EtcdCluster, standby: ClusterAddress): void {
  const { metadata, spec, status } = primary;
  const { name } = metadata;
  const partner = spec.partner ?? status?.partner;
  if (partner && (partner.name !== standby.name || partner.namespace !== standby.namespace))
    throw new PluginError(
      `${name} has the partner ${partner.namespace}/${partner.name}, and can have only one: correct --partner and --partner-namespace, or remove spec.partner and wait until status.partner is gone`,
    );
  if (followsPartner(primary) || isAwaitingPartner(primary))
    throw new PluginError(`${name} is not the primary: run this command for ${standby.name}, with --partner ${name}`);
  requireSettled(primary);
  if (status?.clusterID === undefined) throw new PluginError(`${name} has no data yet: wait until it is Ready`);
  if (effectiveSettings(primary).settings.tlsMode !== "Required")
    throw new PluginError(
      `a standby needs TLS, and ${name} does not require it: give its clients certificates, and set spec.tls.mode to Required, as in docs/operator/tls.md`,
    );
}

/** Throws unless an existing EtcdCluster is this primary's standby, or is about to join it. */
export function requireStandby(standby: EtcdCluster, primary: EtcdCluster): void {
  const [name, other] = [standby.metadata.name, primary.metadata.name];
  requireNaming(standby, primary.metadata, ", so it is another cluster: change --partner or --partner-context");
  const isOtherHistory =
    (wasBootstrapped(standby) && standby.status?.clusterID !== primary.status?.clusterID) ||
    findCondition(standby.status?.conditions, "StandbyInSync")?.reason === "PartnerDiverged";
  if (isOtherHistory)
    throw new PluginError(
      `${name} has other data than ${other}, as after a failover or a restore: choose the site to keep, and run "kubectl kvorum rejoin" for the other, as in docs/operator/failover.md`,
    );
  if (wasBootstrapped(standby) && standby.status?.partner?.role !== "Standby")
    throw new PluginError(`${name} is not the standby: run this command for ${name}, with --partner ${other}`);
  requireSettled(standby);
}

/** Throws if the standby that the command would create runs elsewhere, or could not start here. */
export async function requireNewStandby(session: Session, name: string, primary: EtcdCluster): Promise<void> {
  const { metadata, spec, status } = primary;
  if (isTrue(status?.conditions, "StandbyInSync"))
    throw new PluginError(
      `${metadata.name} is in sync with ${name}, which is not in this Kubernetes: check --partner-context`,
    );
  const claims = await session.list(claimKind, { [LABELS.cluster]: name });
  const retained = claims.filter((claim) => claim.metadata.deletionTimestamp === undefined);
  if (retained.length > 0)
    throw new PluginError(
      `an earlier ${name} has left the PVCs ${retained.map((claim) => claim.metadata.name).join(", ")}: delete them, or apply its manifest and run "kubectl kvorum rejoin", which saves their data`,
    );
  for (const { name: secret } of Object.values(spec.tls?.secrets ?? {})) {
    const found = await session.client.find(secretKind, session.key(secret));
    if (found?.metadata.labels?.[LABELS.certificateOf] === name) continue;
    throw new PluginError(
      `${metadata.name} uses your own certificates: give the other site the Secret ${secret} with a certificate for ${name} from the same CA, and the label ${LABELS.certificateOf}=${name}`,
    );
  }
}

function requireSettled(cluster: EtcdCluster): void {
  const { metadata, status } = cluster;
  requireActive(cluster);
  if (metadata.deletionTimestamp !== undefined) throw new PluginError(`${metadata.name} is being deleted`);
  if (replacementOf(status) || isTakingOver(status))
    throw new PluginError(`${metadata.name} is in a restore, a failover or a takeover: wait until that has ended`);
}
