import { isAuthEnabled } from "../../../etcd/authentication.ts";
import type { MemberClients } from "../../../etcd/endpoint-clients.ts";
import { keyOf } from "../../../kube/object-key.ts";
import type { Authentication } from "../../../plan/cluster/observation.ts";
import { findCondition } from "../../../types/condition.ts";
import type { EtcdCluster } from "../../../types/cluster/etcd-cluster.ts";
import type { ObjectsWithSecrets } from "../../tls/observe-member-secrets.ts";
import { matchesSpec } from "../../../types/user/matches-spec.ts";
import type { ControllerDependencies } from "../../controller-dependencies.ts";
import { runningVoterEndpoints, type ProbedPod } from "./probe-members.ts";
import { podModes } from "../../tls/observe-tls.ts";
import type { ExpiringCache } from "../../../kube/expiring-cache.ts";
import { BY_CLUSTER_OF_USER } from "../../user/user-indexes.ts";
import { inPlaceRestores } from "./observe-replacement.ts";
import { wasBootstrapped, pendingAccess } from "../../../types/cluster/incarnation.ts";
import { followsPartner } from "../../../types/cluster/partner-state.ts";
import { replacementOf } from "../../../types/cluster/seeding-schema.ts";

/** How long a result that agrees with the spec is cached. Each query adds an entry to the members' Raft log. */
export const AUTH_CACHE_TTL_MS = 60_000;

/** Whether the members reported authentication as enabled, and the cluster ID that this applies to. */
export interface AuthState {
  readonly isEnabled: boolean;
  readonly clusterId: string | undefined;
}

/** The dependencies of `observeAuth`. */
export interface AuthDependencies extends Pick<ControllerDependencies, "clock" | "informers"> {
  readonly clients: MemberClients;
  readonly cache: ExpiringCache<AuthState>;
}

/**
 * Queries the members for whether authentication is enabled. It does so only if the planner needs the result: when the
 * spec configures authentication, when EtcdUsers depend on it, when a restore must keep it, or when TLS is about to be
 * disabled. The operator authenticates with its client certificate, so without TLS it could not even disable
 * authentication.
 */
export async function observeAuth(
  { clock, informers, clients, cache }: AuthDependencies,
  cluster: EtcdCluster,
  objects: Pick<ObjectsWithSecrets, "pods" | "settings">,
  probes: readonly ProbedPod[],
): Promise<Authentication | undefined> {
  const { spec, metadata, status } = cluster;
  const desired = spec.auth?.enabled;
  const acceptsCertificates = podModes(cluster, objects).some((mode) => mode !== "Disabled");
  const desiredMode = objects.settings.tlsMode;
  const isDisablingTls = desiredMode === "Disabled" && acceptsCertificates;
  const lacksTls = desired === true && desiredMode !== "Required";
  const isNeeded = acceptsCertificates
    ? desired !== undefined || isDisablingTls || followsPartner(cluster)
    : desired === true;
  const mayBeStale = desired !== undefined && mayBeFromStandby(cluster);
  // Until then, the data says nothing about what its owner wants.
  if (pendingAccess(cluster)) return { keepsTls: false, isAccessPending: true, isFromStandby: mayBeStale };
  // The result must outlast the pods that a restore stops.
  const mustKeep = (acceptsCertificates || status?.auth !== undefined) && isBeingReplaced({ informers }, cluster);
  const users = informers.users
    .byIndex(BY_CLUSTER_OF_USER, keyOf(cluster))
    .filter((user) => user.metadata.deletionTimestamp === undefined);
  const isOnlyForUsers = !isNeeded && !mayBeStale && !mustKeep;
  if (isOnlyForUsers && (users.length === 0 || !(acceptsCertificates || status?.auth))) return undefined;
  const nowMs = clock.monotonicMs();
  const cached = cache.get(metadata.uid, nowMs);
  // An in-place restore replaces the data, so a result for another cluster ID does not apply.
  const cachedIsEnabled = cached?.clusterId === status?.clusterID ? cached?.isEnabled : undefined;
  const canUseCache =
    cachedIsEnabled !== undefined &&
    (isOnlyForUsers || isCacheSufficient(cluster, cachedIsEnabled, { isDisablingTls, lacksTls, mayBeStale }));
  // A standby that is cut off cannot answer, and each query would delay its failover by a timeout.
  const asked = probes.filter(
    ({ process }) => !followsPartner(cluster) || (process.kind === "Running" && process.healthy),
  );
  const isEnabled = canUseCache ? cachedIsEnabled : await queryAuthEnabled(clients, asked);
  if (isEnabled !== undefined && isEnabled !== cachedIsEnabled)
    cache.set(metadata.uid, { isEnabled, clusterId: status?.clusterID }, nowMs);
  const isConfirmed = isEnabled === desired && !followsPartner(cluster) && status?.clusterID !== undefined;
  const unready = users.find((user) => !matchesSpec(findCondition(user.status?.conditions, "Ready")));
  return {
    ...(desired !== undefined && { desired }),
    ...(isEnabled !== undefined && { isEnabled }),
    keepsTls: isDisablingTls && isEnabled === true,
    ...(lacksTls && { lacksTls }),
    ...(mayBeStale && !isConfirmed && { isFromStandby: true }),
    ...(unready && { unreadyUser: unready.metadata.name }),
  };
}

/**
 * Returns the cluster with the observed authentication state in its status, so that TLS can be disabled as soon as
 * authentication is known to be off.
 */
export function withAuth(cluster: EtcdCluster, auth: Authentication | undefined): EtcdCluster {
  if (auth?.isEnabled === undefined) return cluster;
  return { ...cluster, status: { ...cluster.status, auth: { enabled: auth.isEnabled } } };
}

function isBeingReplaced(dependencies: Pick<ControllerDependencies, "informers">, cluster: EtcdCluster): boolean {
  const isRequested = inPlaceRestores(dependencies, cluster).some(
    ({ status }) => status?.phase !== "Completed" && status?.phase !== "Failed",
  );
  return isRequested || replacementOf(cluster.status) !== undefined;
}

/** Checks whether the cached result may stand in for a query. */
function isCacheSufficient(
  cluster: EtcdCluster,
  cachedIsEnabled: boolean,
  { isDisablingTls, lacksTls, mayBeStale }: Readonly<Record<"isDisablingTls" | "lacksTls" | "mayBeStale", boolean>>,
): boolean {
  const desired = cluster.spec.auth?.enabled;
  // A cached "enabled" keeps TLS, but only a fresh "disabled" may turn it off.
  if (isDisablingTls) return cachedIsEnabled && desired !== false;
  // A standby never changes authentication, but its users wait for the change that its spec expects of the primary.
  if (followsPartner(cluster)) return cachedIsEnabled === (desired ?? cachedIsEnabled);
  // The former primary may have changed it since the query.
  if (mayBeStale) return false;
  // The operator does not enable authentication unless TLS is required.
  if (lacksTls) return true;
  return cachedIsEnabled === desired;
}

/** A site that adopts volumes has lost the status that would tell. One without data may become the first primary. */
function mayBeFromStandby(cluster: EtcdCluster): boolean {
  const { spec, status } = cluster;
  if (status?.authFromStandby === true) return true;
  return wasBootstrapped(cluster)
    ? followsPartner(cluster)
    : spec.partner !== undefined && spec.bootstrap?.adopt !== undefined;
}

async function queryAuthEnabled(clients: MemberClients, probes: readonly ProbedPod[]): Promise<boolean | undefined> {
  const endpoints = runningVoterEndpoints(probes);
  if (endpoints.length === 0) return undefined;
  const result = await isAuthEnabled(clients.clientFor(...endpoints));
  return result.ok ? result.value : undefined;
}
