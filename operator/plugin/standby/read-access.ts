import { secretText } from "../../certificates/secret-data.ts";
import type { CallLimits } from "../../kube/api-call.ts";
import { ConnectionError } from "../../kube/connection.ts";
import { secretKind } from "../../kube/kinds.ts";
import { KubeError } from "../../kube/kube-error.ts";
import { clusterKind, userKind } from "../../kube/kvorum-kinds.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { findCondition } from "../../types/condition.ts";
import { deletedUsers } from "../../types/user/deleted-users.ts";
import type { EtcdUser } from "../../types/user/etcd-user.ts";
import type { AllowedUser, Revocations } from "../../types/user/revocations.ts";
import { userName } from "../../types/user/user-names.ts";
import type { Session } from "../session.ts";
import type { Site } from "./partner-site.ts";

/** Who may log in according to a site's Kubernetes. */
export type SiteAccess = Required<Omit<Revocations, "quorumLostAt">>;

interface ReadOptions {
  /** Whether to leave out a spec or a password that the site's operator does not apply. */
  readonly omitsStale: boolean;
  readonly limits?: CallLimits;
}

/**
 * Reads a site's EtcdUsers, their passwords and its `spec.auth`, or returns the reason why it cannot. It asks no member,
 * because a lost primary has no quorum, and a deletion that waits for one counts too.
 */
export async function readAccess({ session, cluster }: Site, options: ReadOptions): Promise<SiteAccess | string> {
  const { limits } = options;
  const { name, namespace } = cluster.metadata;
  try {
    const { items } = await session.client.list(userKind, { namespace }, limits);
    const current = await session.client.get(clusterKind, session.key(name), limits);
    // The deletion of a namespace takes the EtcdUsers with it, and revokes nothing.
    if (current.metadata.deletionTimestamp !== undefined) return `${name} is being deleted`;
    const owners = items.filter(
      ({ spec, status }) =>
        spec.clusterRef.name === name && findCondition(status?.conditions, "Ready")?.reason !== "NameTaken",
    );
    const live = owners.filter(({ metadata }) => metadata.deletionTimestamp === undefined);
    const users = await Promise.all(live.map((user) => allowedUser(session, user, options)));
    return {
      isAuthEnabled: requiresAuth(current),
      users,
      deleted: [...deletedUsers(current, owners).difference(new Set(live.map(userName)))],
    };
  } catch (error) {
    if (error instanceof KubeError || error instanceof ConnectionError) return error.message;
    throw error;
  }
}

function requiresAuth({ spec, status }: EtcdCluster): boolean {
  const isRequested = spec.auth?.enabled === true && !status?.authFromStandby && status?.tls?.mode === "Required";
  return isRequested || status?.auth?.enabled === true;
}

async function allowedUser(
  session: Session,
  user: EtcdUser,
  { omitsStale, limits }: ReadOptions,
): Promise<AllowedUser> {
  const { metadata, spec, status } = user;
  const ready = findCondition(status?.conditions, "Ready");
  const hasDrifted = ready?.reason === "Drifted" && ready.observedGeneration === metadata.generation;
  const stale = omitsStale ? status?.fromStandby : undefined;
  const isSpecIgnored = hasDrifted || (metadata.generation ?? 0) === stale?.generation;
  const hasPassword = spec.login === "Password" && stale?.password === undefined;
  const secret = hasPassword ? await session.client.find(secretKind, session.key(metadata.name), limits) : undefined;
  const isOwned = secret?.metadata.ownerReferences?.some(({ uid }) => uid === metadata.uid);
  const password = isOwned ? secretText(secret?.data, "password") : undefined;
  const { permissions = [], roles = [] } = spec;
  return {
    name: userName(user),
    ...(!isSpecIgnored && { access: { etcdUser: metadata.name, permissions, roles } }),
    ...(password && { password }),
  };
}
