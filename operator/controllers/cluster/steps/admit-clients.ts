import { failpoint } from "../../../config/failpoint.ts";
import { disableAuth, enableAuth } from "../../../etcd/authentication.ts";
import { isTransient, type EtcdFailure } from "../../../etcd/etcd-failure.ts";
import { requestAdmission } from "../../../etcd/identity.ts";
import type { AdmitClients } from "../../../plan/cluster/step.ts";
import { restoredAuth } from "../../../plan/user/restored-auth.ts";
import { podTlsMode } from "../../../resources/tls/tls-mode.ts";
import type { EtcdCluster } from "../../../types/cluster/etcd-cluster.ts";
import { incarnationOf, pendingAccess } from "../../../types/cluster/incarnation.ts";
import { EVENT_REASONS } from "../../../types/event-reason.ts";
import type { ControllerDependencies } from "../../controller-dependencies.ts";
import { correctUsers } from "../../user/correct-users.ts";
import { clusterClients, clusterPeers } from "../cluster-clients.ts";
import { addressOf } from "./pod-requests.ts";
import { writeStatus } from "./record-status.ts";
import { StepError } from "./step-error.ts";
import type { NotYet, StepContext } from "./step-executor.ts";

/** For a member that holds its clients, although the status that says why is gone, as after an adoption. */
const UNRECORDED = { keepsAuth: false, removesUsers: true } as const;

/** Corrects the users and the authentication of restored data, and only then lets the member serve its clients. */
export async function admitClients(step: AdmitClients, context: StepContext): Promise<NotYet | void> {
  const [{ dependencies, cluster }, { pod: name, holdsClients }] = [context, step];
  const { pod, client: endpoint, peer } = addressOf(step, context);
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
  await failpoint("after-request-admission");
  await writeStatus(context, ({ pendingAccess: _pending, ...status }) => status);
}

function failedOutcome(failure: EtcdFailure): NotYet {
  if (isTransient(failure)) return { cause: failure.message };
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
