import { FIELD_MANAGER, LABELS, RESTORE_COMPONENT } from "#/operator/types/names.ts";
import { NAMESPACE, RESOURCES } from "../stored-objects.ts";

/** For each earlier format, rewrites the stored objects of a procedure as that operator would have left them at the same step. */
export const EARLIER_FORMATS = {
  e8db7215: storeAsSeedingFormat,
  b60c2525(simulation, site) {
    storeAsSeedingFormat(simulation, site);
    storeAsRestoringFormat(simulation, site);
  },
};

function storeAsSeedingFormat({ objects }, site) {
  const { seeding, clusterID, lineage } = objects.find("clusters", site)?.status ?? {};
  const { cause, source, phase, parent, permit, request, snapshot, ordinal, wayBack, volumes } = seeding ?? {};
  const seed = clusterID && lineage ? { podUid: "gone", grantedAt: "2026-11-01T10:20:30Z", started: true } : permit;
  const ordinals = (isListed) => volumes.filter(isListed).map((row) => row.ordinal);
  const [kept] = request ? ordinals(({ uid }) => uid === seeding.oldCopyUID) : [];
  const promotion = source === "Volume" && {
    promotes: `${site}-${ordinal}`,
    keeps: kept === undefined ? undefined : `${site}-${kept}`,
    compared: ordinals((row) => row.verdict !== "Unknown" && row.ordinal !== ordinal),
    volumes: [],
  };
  const restoring = request && {
    restoreUID: request.id,
    recoveryID: request.recoveryID,
    startedAt: request.startedAt,
    formerClusterID: (wayBack ?? parent)?.clusterID,
    formerLife: wayBack?.life,
    ...(promotion || { ...snapshot, ordinal, volumes: ordinals(({ verdict }) => verdict !== "Empty") }),
  };
  if (!seeding && !seed) return;
  objects.setStatus("clusters", site, { seeding: null });
  const earlier = { seed, restoring, seeding: seeding && { cause, source, phase, parent } };
  objects.setStatus("clusters", site, JSON.parse(JSON.stringify(earlier)));
}

function storeAsRestoringFormat(simulation, site) {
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
