import { FIELD_MANAGER, LABELS, RESTORE_COMPONENT } from "../../../../../operator/types/names.ts";
import { NAMESPACE, RESOURCES } from "../stored-objects.ts";

/** Rewrites the stored objects of a procedure as the operator b60c2525 would have left them at the same step. */
export function storeAsLastRelease(simulation, site) {
  const { objects } = simulation;
  const cluster = objects.find("clusters", site);
  if (!cluster?.status) return;
  const { restoring, seeding, seed, lastFailover } = cluster.status;
  const isRestore = restoring?.recoveryID === undefined;
  const removed = {
    ordinal: null,
    replacedStoreRef: null,
    ...((isRestore || !restoring.volumes?.length) && { volumes: null }),
  };
  objects.setStatus("clusters", site, {
    seeding: null,
    lineage: null,
    replacedData: null,
    ...(restoring && { restoring: removed }),
  });
  if (lastFailover || (seed && seeding?.cause === "Failover")) {
    const { formerClusterID } = lastFailover ?? restoring;
    const revision = restoring?.promotes ? (lastFailover ?? seeding.parent).revision : null;
    objects.setStatus("clusters", site, { lastFailover: { formerClusterID, revision } });
  }
  for (const { metadata } of objects.list("restores"))
    objects.setStatus("restores", metadata.name, { replacedData: null });
  forgetReplacedData(simulation);
  if (restoring?.storeRef) addArchiveTail(objects, cluster, seeding.phase === "Preserve");
}

/** That operator took no snapshot for a restore, and did not mark those of a recovery. */
function forgetReplacedData({ objects, environment }) {
  const { snapshots } = environment.jobs.stores;
  for (const { metadata, status } of objects.list("backups")) {
    if (!metadata.labels?.[LABELS.replacedData]) continue;
    objects.patch("backups", metadata.name, { metadata: { labels: { [LABELS.replacedData]: null } } });
    delete snapshots.get(status?.key)?.manifest.replacedData;
    if (metadata.name.includes("-recovery-")) continue;
    snapshots.delete(status?.key);
    objects.patch("backups", metadata.name, { metadata: { finalizers: [] } });
    objects.delete("backups", metadata.name);
  }
}

/** It appended the stopped members' writes to the archive, in a Job that keeps a member's volume until it is deleted. */
function addArchiveTail(objects, { apiVersion, kind, metadata: { name, uid }, status: { restoring } }, isAppending) {
  const archiveTail = { restoreUID: restoring.restoreUID, clusterID: restoring.formerClusterID, archives: [] };
  const target = { resource: RESOURCES.clusters, namespace: NAMESPACE, name };
  objects.store.mergePatch(target, { status: { archiveTail } }, { manager: "b60c2525", isStatus: true });
  if (!isAppending) return;
  const labels = { [LABELS.component]: RESTORE_COMPONENT, [LABELS.cluster]: name, [LABELS.managedBy]: FIELD_MANAGER };
  const spec = {
    containers: [{ name: "append", command: ["kvorum-operator", "archive-append"] }],
    volumes: [{ name: "data", persistentVolumeClaim: { claimName: `data-${name}-1` } }],
  };
  objects.create("jobs", {
    apiVersion: "batch/v1",
    kind: "Job",
    metadata: { name: `${name}-archive`, labels, ownerReferences: [{ apiVersion, kind, name, uid, controller: true }] },
    spec: { template: { metadata: { labels }, spec } },
  });
}
