import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { followsPartner } from "../../types/cluster/partner-state.ts";
import type { EtcdUser } from "../../types/user/etcd-user.ts";
import { APPLY_ANNOTATION, userName } from "../../types/user/user-names.ts";
import type { UserReason } from "../../types/user/user-reason.ts";

/** How a user in etcd differs from its EtcdUser. */
export type UserDifference = "Missing" | "Access" | "Password";

const DESCRIPTIONS = {
  Missing: "does not exist",
  Access: "has other roles or permissions",
  Password: "has another password",
} as const satisfies Record<UserDifference, string>;

/** Reports a difference that the operator leaves, because the cluster is a standby or the EtcdUser dates from that time. */
export function reportDifference(
  user: EtcdUser,
  cluster: EtcdCluster,
  difference: UserDifference,
): { readonly reason: UserReason; readonly message: string } {
  const { name, namespace } = user.metadata;
  const fact = `user ${userName(user)} ${DESCRIPTIONS[difference]}`;
  const part = difference === "Password" ? `the password in Secret ${name}` : "the spec";
  if (followsPartner(cluster)) {
    const remedy = `give ${part} the same value in both sites, for example with "kubectl kvorum copy-users"`;
    return { reason: "DiffersFromPrimary", message: `${fact}, and a standby changes no users: ${remedy}` };
  }
  const correction = difference === "Missing" ? "delete this EtcdUser" : `correct ${part}`;
  const command = `kubectl annotate etcduser ${name} -n ${namespace} --overwrite ${APPLY_ANNOTATION}=$(date +%s)`;
  return {
    reason: "Stale",
    message: `${fact}, and ${part} is not applied, because it dates from before ${cluster.metadata.name} became the primary: ${correction}, or apply it as it is with: ${command}`,
  };
}
