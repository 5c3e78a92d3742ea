import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { ANNOTATIONS, claimName, clusterLabels, LABELS } from "../../types/names.ts";
import { quantityValue } from "../../types/schema/quantity.ts";
import type { Claim, ClaimTemplate } from "../kubernetes-objects.ts";
import { templateHash } from "../workload/template-hash.ts";
import { renewsVolumes, desiredVolumeSize } from "./volume-size.ts";

/** The name of the volume and of the claim template for a member's data. */
export const DATA_VOLUME = "data";

/** The settings of a claim that are derived from `spec.storage`. */
export interface ClaimSettings {
  readonly size: string;
  readonly className?: string | undefined;
  readonly generation?: string | undefined;
  /**
   * A hash of the other settings, as the operator requested them. Set only with `storage.renewal: Automatic`, which
   * lets the operator replace volumes.
   */
  readonly fingerprint?: string | undefined;
}

/** A claim or a claim template, as the API server returns it. */
export interface ExistingClaim {
  readonly metadata?: {
    readonly labels?: Readonly<Record<string, string>>;
    readonly annotations?: Readonly<Record<string, string>>;
  };
  readonly spec?: {
    readonly storageClassName?: string;
    readonly resources?: { readonly requests?: Readonly<Record<string, string>> };
  };
}

/** Returns the settings that a new claim should have. */
export function desiredClaimSettings(cluster: EtcdCluster): ClaimSettings {
  const { storageClassName: className, generation = 0 } = cluster.spec.storage;
  const size = desiredVolumeSize(cluster);
  return {
    size,
    className,
    generation: generation > 0 ? String(generation) : undefined,
    fingerprint: renewsVolumes(cluster) ? templateHash([quantityValue(size), className, generation]) : undefined,
  };
}

/** Returns the settings of an existing claim or claim template. */
export function claimSettings({ metadata, spec }: ExistingClaim): ClaimSettings {
  return {
    size: spec?.resources?.requests?.["storage"] ?? "0",
    className: spec?.storageClassName,
    generation: metadata?.labels?.[LABELS.storageGeneration],
    fingerprint: metadata?.annotations?.[ANNOTATIONS.claimFingerprint],
  };
}

/** Builds the template from which the StatefulSet creates a member's claim. */
export function claimTemplate(
  { metadata: { name, uid } }: EtcdCluster,
  { size, className, generation, fingerprint }: ClaimSettings,
): ClaimTemplate {
  return {
    apiVersion: "v1",
    kind: "PersistentVolumeClaim",
    metadata: {
      name: DATA_VOLUME,
      labels: {
        ...clusterLabels(name),
        [LABELS.clusterUid]: uid,
        ...(generation !== undefined && { [LABELS.storageGeneration]: generation }),
      },
      ...(fingerprint !== undefined && { annotations: { [ANNOTATIONS.claimFingerprint]: fingerprint } }),
    },
    spec: {
      accessModes: ["ReadWriteOnce"],
      volumeMode: "Filesystem",
      ...(className !== undefined && { storageClassName: className }),
      resources: { requests: { storage: size } },
    },
  };
}

/**
 * Builds a member's claim as the StatefulSet would create it, for a volume that is populated before its pod exists. The
 * StatefulSet uses an existing claim of that name.
 */
export function memberClaim(
  cluster: EtcdCluster,
  ordinal: number,
  settings: ClaimSettings = desiredClaimSettings(cluster),
): Claim {
  const { metadata, ...template } = claimTemplate(cluster, settings);
  const { name, namespace } = cluster.metadata;
  return { ...template, metadata: { ...metadata, name: claimName(name, ordinal), namespace } };
}
