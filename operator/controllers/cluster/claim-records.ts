import { hash } from "node:crypto";
import { keyOf } from "../../kube/object-key.ts";
import { recoveryId } from "../../resources/backup/recovery-id.ts";
import { readRecord, recordPatch, type ClaimRecord } from "../../resources/storage/claim-record.ts";
import { podEtcdRelease } from "../../resources/pod/etcd-release.ts";
import type { DesiredObject } from "../../resources/cluster-objects.ts";
import { incarnationAfterRestore, incarnationOf } from "../../types/cluster/incarnation.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { certificateSecretName, LABELS } from "../../types/names.ts";
import { BY_CLUSTER_REF } from "../backup/backup-indexes.ts";
import { certificateData } from "../tls/certificate-secret.ts";
import type { ClusterObjects, StoredClaim } from "./cluster-objects.ts";
import type { ControllerDependencies } from "../controller-dependencies.ts";
import { NO_COMPACTION } from "../../types/cluster-spec/server-schema.ts";
import type { TlsMode } from "../../types/cluster-spec/tls-schema.ts";
import type { EffectiveSettings } from "../../types/cluster/effective-settings.ts";
import { replacementOf } from "../../types/cluster/seeding-schema.ts";

type Caches = Pick<ControllerDependencies, "informers">;
type Claims = Pick<ClusterObjects, "claims">;

/**
 * Computes the record that each of the cluster's claims (PVCs) should carry as annotations. It includes the settings,
 * a digest of the CA and the completed restores. A later EtcdCluster reads the record when it adopts
 * the claims. A cluster records nothing until it has data.
 */
export function desiredClaimRecords(
  dependencies: Caches,
  cluster: EtcdCluster,
  objects: Pick<ClusterObjects, "claims" | "statefulSet"> & EffectiveSettings,
  tlsMode: TlsMode,
): readonly DesiredObject[] {
  if (cluster.status?.clusterID === undefined) return [];
  const claims = claimsOwnedBy(objects, [cluster.metadata.uid]);
  const restores = [...readRecord(claims).restores, ...finishedRestores(dependencies, cluster)];
  const template = objects.statefulSet?.spec?.template;
  const { settings, defaults } = objects;
  const record: ClaimRecord = {
    settings: {
      ...defaults,
      compatibility: template && podEtcdRelease(template),
      retention: settings.autoCompaction?.retention ?? NO_COMPACTION,
      tlsMode,
      defragment: settings.defragment,
    },
    caDigest: caDigest(dependencies, cluster),
    autoGrowSize: cluster.status.autoGrowSize,
    isStandby: staysStandby(cluster),
    restores,
  };
  return claims
    .filter(({ metadata }) => metadata.deletionTimestamp === undefined)
    .map((claim) => ({ kind: "ClaimRecord", name: claim.metadata.name, patch: recordPatch(record, claim) }));
}

/** Objects are applied before any other step, so the claims lose this mark before a switchover or a failover begins. */
function staysStandby(cluster: EtcdCluster): boolean {
  const { role, switchovers = 0 } = cluster.status?.partner ?? {};
  const isSwitchRequested = (cluster.spec.partner?.switchover ?? 0) > switchovers;
  return (
    role === "Standby" && !isSwitchRequested && recoveryId(cluster) === undefined && !replacementOf(cluster.status)
  );
}

/** Reads the record on the claims that `spec.bootstrap.adopt` names, including those that are already adopted. */
export function adoptedRecord({ metadata, spec }: EtcdCluster, objects: Claims): ClaimRecord {
  return readRecord(claimsOwnedBy(objects, [metadata.uid, spec.bootstrap?.adopt]));
}

/**
 * Returns a notice that explains how adopting a deleted cluster's claims affects clients. The notice can be derived
 * from the claims only until they are adopted. After that, it stays unchanged until `spec.bootstrap.adopt` is removed.
 */
export function adoptionNotice(dependencies: Caches, cluster: EtcdCluster, objects: Claims): string | undefined {
  const { metadata, spec, status } = cluster;
  if (spec.bootstrap?.adopt === undefined) return undefined;
  const unadopted = claimsOwnedBy(objects, [spec.bootstrap.adopt]);
  if (unadopted.length === 0 || status?.clusterID !== undefined) return status?.tls?.notice;
  const record = readRecord(unadopted);
  const secret = `Secret ${certificateSecretName(metadata.name, "Connection")}`;
  if (record.settings.tlsMode === undefined) {
    const modeWarning =
      "the PVCs do not record a TLS mode, so members also accept clients without TLS: set spec.tls.mode";
    const isModeUnspecified = spec.tls?.mode === undefined && spec.auth?.enabled !== true;
    return `${isModeUnspecified ? `${modeWarning}. ` : ""}The CA may have changed: clients with TLS need the current ${secret}`;
  }
  const digest = caDigest(dependencies, cluster);
  const isCAReplaced = digest !== undefined && (record.caDigest ?? digest) !== digest;
  return isCAReplaced && record.settings.tlsMode !== "Disabled"
    ? `the CA of the deleted cluster is gone: clients need the new ${secret}, or the new Secret of their EtcdUser`
    : undefined;
}

function claimsOwnedBy({ claims }: Claims, clusterUids: readonly (string | undefined)[]): readonly StoredClaim[] {
  return claims
    .map(({ claim }) => claim)
    .filter(({ metadata }) => clusterUids.includes(metadata.labels?.[LABELS.clusterUid] ?? ""));
}

/**
 * Returns the names of the finished in-place restores. A restore counts as soon as it has permanently replaced the
 * former data, even while members are still joining.
 */
function finishedRestores({ informers }: Caches, cluster: EtcdCluster): readonly string[] {
  const { uid } = cluster.metadata;
  return informers.restores.byIndex(BY_CLUSTER_REF, keyOf(cluster)).flatMap(({ metadata, spec, status }) => {
    const isServing =
      incarnationOf(cluster) === incarnationAfterRestore(uid, metadata.uid) && !replacementOf(cluster.status);
    const isCompleted = status?.phase === "Completed" && status.clusterUID === uid;
    return spec.inPlace && (isServing || isCompleted) ? [metadata.name] : [];
  });
}

function caDigest(dependencies: Caches, cluster: EtcdCluster): string | undefined {
  const certificate = certificateData(dependencies, cluster, "Authority")?.["tls.crt"];
  return certificate === undefined ? undefined : hash("sha256", certificate).slice(0, 16);
}
