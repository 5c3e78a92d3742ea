import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { wasBootstrapped } from "../../types/cluster/incarnation.ts";
import { followsPartner } from "../../types/cluster/partner-state.ts";
import type { EtcdUser, FromStandby } from "../../types/user/etcd-user.ts";
import { APPLY_ANNOTATION } from "../../types/user/user-names.ts";

/** Stands for the password of a Secret that the operator has yet to write. */
export const NO_PASSWORD = "none";

/**
 * Computes `status.fromStandby`. The primary's owner may have changed or deleted a user without telling the standby's site.
 * So the spec and the password that an EtcdUser had beside a standby are only compared with the data, even after that
 * standby has become the primary. Each leaves the record once it has matched, or once a person has changed it.
 *
 * `password` is a digest of the Secret's password, or `NO_PASSWORD`.
 */
export function fromStandby(
  user: EtcdUser,
  cluster: EtcdCluster | undefined,
  password: string,
): FromStandby | undefined {
  const { metadata, spec, status } = user;
  const recorded = status?.fromStandby;
  // A site without data may yet become the first primary, or adopt a standby's volumes.
  if (!cluster || !wasBootstrapped(cluster)) return recorded;
  const { uid: clusterUID } = cluster.metadata;
  const apply = metadata.annotations?.[APPLY_ANNOTATION];
  const { generation = 0 } = metadata;
  if (followsPartner(cluster))
    return { clusterUID, generation, ...(spec.login === "Password" && { password }), ...(apply && { apply }) };
  if (!recorded || (apply && apply !== recorded.apply)) return undefined;
  if (clusterUID !== recorded.clusterUID && hasStartedEmpty(cluster)) return undefined;
  // A password that the operator generates for a Secret that was missing beside the standby is no person's change.
  const current = { ...recorded, clusterUID, ...(recorded.password === NO_PASSWORD && { password }) };
  const isPasswordChanged = password !== NO_PASSWORD && password !== current.password;
  const rest = generation === recorded.generation ? current : withoutPart(current, "generation");
  return isPasswordChanged ? withoutPart(rest, "password") : rest;
}

/** Removes the spec or the password from the record. Returns undefined if neither remains. */
export function withoutPart(record: FromStandby | undefined, part: "generation" | "password"): FromStandby | undefined {
  if (!record) return undefined;
  const { [part]: _removed, ...others } = record;
  const rest: FromStandby = others;
  return rest.generation === undefined && rest.password === undefined ? undefined : rest;
}

function hasStartedEmpty({ spec: { bootstrap } }: EtcdCluster): boolean {
  return (bootstrap?.adopt ?? bootstrap?.restore ?? bootstrap?.takeOver) === undefined;
}
