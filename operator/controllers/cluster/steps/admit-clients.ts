import { failpoint } from "../../../config/failpoint.ts";
import { disableAuth, enableAuth } from "../../../etcd/authentication.ts";
import { isTransient, type EtcdFailure } from "../../../etcd/etcd-failure.ts";
import { requestAdmission } from "../../../etcd/identity.ts";
import { clusterKind } from "../../../kube/kvorum-kinds.ts";
import { patchStatus } from "../../../kube/patch-status.ts";
import type { AdmitClients } from "../../../plan/cluster/step.ts";
import { restoredAuth } from "../../../plan/user/restored-auth.ts";
import { podTlsMode } from "../../../resources/tls/tls-mode.ts";
import type { EtcdCluster } from "../../../types/cluster/etcd-cluster.ts";
import { incarnationOf } from "../../../types/cluster/incarnation.ts";
import { pendingAccess } from "../../../types/cluster/pending-access.ts";
import { EVENT_REASONS } from "../../../types/event-reason.ts";
import type { ControllerDependencies } from "../../controller-dependencies.ts";
import { correctUsers } from "../../user/correct-users.ts";
import { clusterClients, clusterPeers } from "../cluster-clients.ts";
import type { ClusterObjects } from "../cluster-objects.ts";
import { clientEndpoint, peerEndpoint } from "../observe/probe-members.ts";
import { DONE, type StepOutcome } from "./member-steps.ts";
import { StepError } from "./step-error.ts";

/** For a member that holds its clients, although the status that says why is gone, as after an adoption. */
const UNRECORDED = { keepsAuth: false, removesUsers: true } as const;

/** Corrects the users and the authentication of restored data, and only then lets the member serve its clients. */
export async function admitClients(
  dependencies: ControllerDependencies,
  cluster: EtcdCluster,
  { pod: name, podUid, holdsClients }: AdmitClients,
  { pods }: ClusterObjects,
): Promise<StepOutcome> {
  const pod = pods.find(({ pod: { metadata } }) => metadata.uid === podUid)?.pod;
  const [endpoint, peer] = pod ? [clientEndpoint(pod), peerEndpoint(pod)] : [];
  if (endpoint === undefined || peer === undefined) throw new StepError(`${name} has no IP address`);
  const client = clusterClients(dependencies, cluster).clientFor(endpoint);
  const pending = pendingAccess(cluster) ?? UNRECORDED;
  const removed = await correctUsers(dependencies, cluster, { ...pending, client, holdsClients });
  if (!removed.ok) return failedOutcome(removed.failure);
  reportRemoved(dependencies, cluster, removed.value);
  const wantsAuth = restoredAuth(cluster, pending, podTlsMode(pod));
  const changed = wantsAuth === undefined ? undefined : await (wantsAuth ? enableAuth : disableAuth)(client);
  if (changed?.ok === false) return failedOutcome(changed.failure);
  await failpoint("after-correct-users");
  if (holdsClients) {
    const result = await requestAdmission(peer, incarnationOf(cluster), clusterPeers(dependencies, cluster));
    if (result.kind !== "Accepted") throw new StepError(`${name} did not admit its clients: ${result.message}`);
  }
  await failpoint("after-admit-clients");
  const { pendingAccess: _pending, ...status } = cluster.status ?? {};
  await patchStatus(dependencies.client, clusterKind, cluster, status, dependencies.informers.clusters);
  return DONE;
}

function failedOutcome(failure: EtcdFailure): StepOutcome {
  if (isTransient(failure)) return { kind: "NotYet", cause: failure.message };
  throw new StepError(failure.message);
}

function reportRemoved({ events }: ControllerDependencies, regarding: EtcdCluster, users: readonly string[]): void {
  if (users.length === 0) return;
  const note = `deleted the users whose EtcdUsers are gone, or cannot be applied: ${users.join(", ")}`;
  events.emit({
    regarding,
    type: EVENT_REASONS.UsersRemoved.type,
    reason: "UsersRemoved",
    action: "AdmitClients",
    note,
  });
}
