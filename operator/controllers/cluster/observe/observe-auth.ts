import { isAuthEnabled } from "../../../etcd/authentication.ts";
import type { MemberClients } from "../../../etcd/endpoint-clients.ts";
import { keyOf } from "../../../kube/object-key.ts";
import type { Authentication } from "../../../plan/cluster/observation.ts";
import { findCondition } from "../../../types/condition.ts";
import type { EtcdCluster } from "../../../types/etcd-cluster.ts";
import type { ClusterObjects } from "../cluster-objects.ts";
import type { ControllerWorld } from "../../controller-world.ts";
import { votersOf, type ProbedPod } from "./probe-members.ts";
import { podModes, wantedTls } from "../../tls/observe-tls.ts";
import type { RecentAnswers } from "../../recent-answers.ts";
import { BY_CLUSTER_OF_USER } from "../../user/user-indexes.ts";

/** So long an answer counts that agrees with the spec. Each costs the members an entry of their log. */
export const AUTH_ANSWER_MS = 60_000;

/** What members said, and of which data. */
export interface AuthAnswer {
  readonly isOn: boolean;
  readonly clusterId: string | undefined;
}

/** What the question is asked with. */
export interface AuthPorts extends Pick<ControllerWorld, "clock" | "informers"> {
  readonly clients: MemberClients;
  readonly memory: RecentAnswers<AuthAnswer>;
}

/**
 * Asks the members whether authentication is enabled, but only if planning needs to know: when the spec sets it, or
 * when members are about to stop accepting certificates. Without a certificate, the operator could not even disable
 * authentication.
 */
export async function observeAuth(
  { clock, informers, clients, memory }: AuthPorts,
  cluster: EtcdCluster,
  objects: Pick<ClusterObjects, "pods" | "statefulSet" | "claims">,
  looks: readonly ProbedPod[],
): Promise<Authentication | undefined> {
  const { spec, metadata, status } = cluster;
  const wanted = spec.auth?.enabled;
  const takesCertificates = podModes(cluster, objects).some((mode) => mode !== "Disabled");
  const wantedMode = wantedTls(cluster, objects);
  const losesTls = wantedMode === "Disabled" && takesCertificates;
  const lacksTls = wanted === true && wantedMode !== "Required";
  const isAsked = takesCertificates ? wanted !== undefined || losesTls : wanted === true;
  if (!isAsked) return undefined;
  const nowMs = clock.monotonicMs();
  const answer = memory.of(metadata.uid, nowMs);
  // A restore in place brings data from another time.
  const known = answer?.clusterId === status?.clusterID ? answer?.isOn : undefined;
  // Before TLS goes it has to be known that authentication is off; that it is still on may be old. Without TLS it is not turned on.
  const isEnough = losesTls ? known === true && wanted !== false : lacksTls || known === wanted;
  const isOn = known !== undefined && isEnough ? known : await ask(clients, looks);
  if (isOn !== undefined && isOn !== known) memory.note(metadata.uid, { isOn, clusterId: status?.clusterID }, nowMs);
  const users = informers.users.byIndex(BY_CLUSTER_OF_USER, keyOf(cluster));
  const unready = users.find(({ metadata: { deletionTimestamp }, status: { conditions } = {} }) => {
    return deletionTimestamp === undefined && findCondition(conditions, "Ready")?.status !== "True";
  });
  return {
    ...(wanted !== undefined && { wanted }),
    ...(isOn !== undefined && { isOn }),
    keepsTls: losesTls && isOn === true,
    ...(lacksTls && { lacksTls }),
    ...(unready && { waitsFor: unready.metadata.name }),
  };
}

/** The cluster with what has just been learned: TLS may go as soon as authentication is known to be off. */
export function withAuth(cluster: EtcdCluster, auth: Authentication | undefined): EtcdCluster {
  if (auth?.isOn === undefined) return cluster;
  return { ...cluster, status: { ...cluster.status, auth: { enabled: auth.isOn } } };
}

async function ask(clients: MemberClients, looks: readonly ProbedPod[]): Promise<boolean | undefined> {
  const endpoints = votersOf(looks);
  if (endpoints.length === 0) return undefined;
  const answer = await isAuthEnabled(clients.of(...endpoints));
  return answer.ok ? answer.value : undefined;
}
