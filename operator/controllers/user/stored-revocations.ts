import { secretText } from "../../certificates/secret-data.ts";
import { deleteObject } from "../../kube/delete-object.ts";
import { secretKind } from "../../kube/kinds.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { followsPartner } from "../../types/cluster/partner-state.ts";
import { REVOCATIONS_KEY, revocationsSecretName, type Revocations } from "../../types/user/revocations.ts";
import { StepError } from "../cluster/steps/step-error.ts";
import type { ControllerDependencies } from "../controller-dependencies.ts";
import type { StoredSecret } from "../tls/certificate-secret.ts";

/**
 * Reads what the plugin has recorded for this site's last failover. The record stays, because a kept copy or a backup
 * can bring back the standby's users. Another failover deletes it: the primary has changed its users since.
 */
export async function currentRevocations(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
): Promise<Revocations | undefined> {
  const secret = await findRecord(dependencies, cluster);
  if (!secret) return undefined;
  const revocations = parseRevocations(secretText(secret.data, REVOCATIONS_KEY) ?? "");
  if (!revocations)
    throw new StepError(`Secret ${secret.metadata.name} is invalid: delete it to continue without its revocations`);
  if (!followsPartner(cluster) || revocations.quorumLostAt === cluster.spec.recovery?.quorumLostAt) return revocations;
  await deleteObject(dependencies.client, secretKind, secret, "same-object");
  return undefined;
}

/** Deletes the record of a site that has been the standby since. It could otherwise bring back an old password. */
export async function deleteRevocations(dependencies: ControllerDependencies, cluster: EtcdCluster): Promise<void> {
  const secret = await findRecord(dependencies, cluster);
  if (secret) await deleteObject(dependencies.client, secretKind, secret, "same-object");
}

async function findRecord(
  { client }: ControllerDependencies,
  { metadata: { namespace, name, uid } }: EtcdCluster,
): Promise<StoredSecret | undefined> {
  const secret = await client.find(secretKind, { namespace, name: revocationsSecretName(name) });
  return secret?.metadata.ownerReferences?.some((owner) => owner.uid === uid) ? secret : undefined;
}

function parseRevocations(text: string): Revocations | undefined {
  try {
    const revocations = JSON.parse(text) as Revocations | undefined;
    return Array.isArray(revocations?.users) && typeof revocations.isAuthEnabled === "boolean"
      ? revocations
      : undefined;
  } catch {
    return undefined;
  }
}
