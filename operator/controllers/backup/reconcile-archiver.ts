import { deleteObject } from "../../kube/delete-object.ts";
import { claimKind, deploymentKind } from "../../kube/kinds.ts";
import { keyOf, keyText } from "../../kube/object-key.ts";
import { archiveObstacle, type ObservedArchiver } from "../../plan/backup/archive-status.ts";
import { lastClusterId } from "../../types/cluster/seeding-schema.ts";
import type { JobProblem } from "../../plan/backup/job-outcome.ts";
import type { ObservedSchedule } from "../../plan/backup/observed-schedule.ts";
import { archiverDeployment, type ArchiverInputs } from "../../resources/backup/archiver-deployment.ts";
import type { ArchiverState } from "../../types/backup/archive-schema.ts";
import type { EtcdBackupSchedule } from "../../types/backup/etcd-backup-schedule.ts";
import { archiverName, archiverSelector, hostUrl, POD_UID_HEADER, PORTS } from "../../types/names.ts";
import type { ControllerDependencies } from "../controller-dependencies.ts";
import { jobPlatform } from "../limit-rules.ts";
import { findOwnedObject } from "../find-owned-object.ts";
import { ForeignObjectError, FormerObjectError } from "../foreign-object-error.ts";
import { BY_CLUSTER } from "../informers.ts";
import { podFailureReason } from "../pod-failure-reason.ts";
import { ownObject } from "../own-object.ts";
import { isRefusal } from "../step-refusal.ts";
import { inheritedFrom } from "../../resources/inherited-metadata.ts";
import { NoConsentError, requireConsent } from "../store/require-consent.ts";
import { applyObject } from "../write-object.ts";

const STATE_TIMEOUT_MS = 3000;

/**
 * Creates, updates or deletes a schedule's archiver, and fetches its state. The archiver is a Deployment that
 * continuously copies the cluster's changes to the backup store. Returns undefined if the schedule has no archive.
 *
 * Deployments have no informer, so an operator without permission for them still runs everything else.
 */
export async function reconcileArchiver(
  dependencies: ControllerDependencies,
  observed: ObservedSchedule,
): Promise<ObservedArchiver | undefined> {
  const { schedule } = observed;
  const { metadata, spec, status } = schedule;
  const toKey = ({ name }: { readonly name: string }): string => keyText({ namespace: metadata.namespace, name });
  const [cluster, store] = [
    dependencies.informers.clusters.get(toKey(spec.clusterRef)),
    dependencies.informers.stores.get(toKey(spec.storeRef)),
  ];
  if (!spec.archive) {
    if (status?.archive) await removeArchiver(dependencies, schedule);
    return undefined;
  }
  try {
    const inputs = cluster && store && { schedule, cluster, store };
    const problem = archiveObstacle(observed, cluster) ?? (inputs && (await checkVolumeIsShared(dependencies, inputs)));
    if (problem || !inputs) {
      await removeArchiver(dependencies, schedule);
      return problem && { unavailableCause: problem };
    }
    await requireConsent(dependencies, inputs.store);
    if (inputs.cluster.status?.clusterID === undefined)
      return withRestoringReason(await fetchArchiverState(dependencies, inputs), inputs);
    const desired = archiverDeployment(inputs, jobPlatform(dependencies, metadata.namespace));
    const live = await findOwnedObject(dependencies, schedule, deploymentKind, desired.metadata);
    await applyObject(dependencies, deploymentKind, desired, inheritedFrom(inputs.cluster.spec, inputs.store), {
      live,
    });
    return await fetchArchiverState(dependencies, inputs);
  } catch (error) {
    if (error instanceof NoConsentError) {
      await removeArchiver(dependencies, schedule);
      return { unavailableCause: error.problem };
    }
    const isForeign = error instanceof ForeignObjectError || error instanceof FormerObjectError;
    if (!isForeign && !isRefusal(error)) throw error;
    return { unavailableCause: { reason: isForeign ? "ForeignObject" : "ObjectRefused", message: error.message } };
  }
}

/**
 * Reports the archiver as waiting for a restore, unless it reports a problem other than `ClusterUnreachable`. The
 * members are stopped on purpose, so the archiver is not expected to reach them.
 */
function withRestoringReason(archiver: ObservedArchiver, { cluster }: ArchiverInputs): ObservedArchiver {
  const message = `the data of EtcdCluster ${cluster.metadata.name} are being replaced, and a new archive starts afterwards`;
  const restoring = { reason: "Restoring", message };
  if ("unavailableCause" in archiver) return { unavailableCause: restoring };
  const { problem = restoring } = archiver.state;
  return { state: { ...archiver.state, problem: problem.reason === "ClusterUnreachable" ? restoring : problem } };
}

async function removeArchiver({ client }: ControllerDependencies, schedule: EtcdBackupSchedule): Promise<void> {
  const { name, namespace } = schedule.metadata;
  const live = ownObject(schedule, await client.find(deploymentKind, { namespace, name: archiverName(name) }));
  if (live) await deleteObject(client, deploymentKind, live, "same-object");
}

/**
 * Returns a problem if the store uses a PVC that is missing or is not ReadWriteMany. The archiver would keep such a
 * volume attached to its node, and backup Jobs on other nodes would wait for the volume forever.
 */
async function checkVolumeIsShared(
  { client }: ControllerDependencies,
  { store }: ArchiverInputs,
): Promise<JobProblem | undefined> {
  const name = store.spec.persistentVolumeClaim?.claimName;
  if (name === undefined) return undefined;
  const { items } = await client.list(claimKind, {
    namespace: store.metadata.namespace,
    fieldSelector: `metadata.name=${name}`,
  });
  if (items.some(({ metadata, spec }) => metadata.name === name && spec?.accessModes?.includes("ReadWriteMany")))
    return undefined;
  const message = `the store's PVC ${name} does not exist or is not ReadWriteMany: use such a PVC, a bucket or a container`;
  return { reason: "StoreNotShared", message };
}

const notRunning = (message: string): ObservedArchiver => ({
  unavailableCause: { reason: "ArchiverNotRunning", message },
});

async function fetchArchiverState(
  { informers, requestPeer }: ControllerDependencies,
  { schedule, cluster }: ArchiverInputs,
): Promise<ObservedArchiver> {
  const labels = Object.entries(archiverSelector(schedule.metadata.name));
  const deployment = `Deployment ${archiverName(schedule.metadata.name)}`;
  const [pod] = informers.pods
    .byIndex(BY_CLUSTER, keyOf(cluster))
    .filter(
      ({ metadata }) => !metadata.deletionTimestamp && labels.every(([key, value]) => metadata.labels?.[key] === value),
    )
    .toSorted(
      (a, b) => Date.parse(b.metadata.creationTimestamp ?? "") - Date.parse(a.metadata.creationTimestamp ?? ""),
    );
  if (!pod) return notRunning(`${deployment} has no pod yet: if this lasts, check its events`);
  const [ip, problem] = [pod.status?.podIP, podFailureReason(pod)];
  if (!ip || problem !== undefined)
    return notRunning(`the pod of ${deployment} is not running: ${problem ?? "it is starting"}`);
  try {
    const options = { headers: { [POD_UID_HEADER]: pod.metadata.uid }, timeoutMs: STATE_TIMEOUT_MS };
    const { text } = await requestPeer(`${hostUrl(ip, PORTS.metrics)}/state`, options);
    const state = JSON.parse(text) as ArchiverState;
    return state.archive.clusterID === lastClusterId(cluster.status)
      ? { state }
      : notRunning(`${deployment} is being updated`);
  } catch (error) {
    const advice = `if this lasts, let the operator reach its port ${String(PORTS.metrics)}`;
    return notRunning(`the pod of ${deployment} does not respond (${(error as Error).message}): ${advice}`);
  }
}
