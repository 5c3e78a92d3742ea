import type { EtcdClusterTemplate } from "../../types/cluster/etcd-cluster-spec.ts";
import type { EtcdRestore } from "../../types/restore/etcd-restore.ts";
import { API_VERSION } from "../../types/kind.ts";
import { ANNOTATIONS, FIELD_MANAGER, LABELS } from "../../types/names.ts";
import type { SeedSnapshot } from "../../types/restore/seed-snapshot.ts";
import type { StoredSnapshot } from "../jobs/backup-commands.ts";
import type { Labels } from "../kubernetes-objects.ts";

/** The snapshot that the source of a restore resolved to. */
export interface ResolvedSnapshot extends StoredSnapshot {
  readonly storeRef: { readonly name: string };
}

/** An EtcdCluster that a restore creates. */
export interface RestoredCluster {
  readonly apiVersion: typeof API_VERSION;
  readonly kind: "EtcdCluster";
  readonly metadata: {
    readonly name: string;
    readonly namespace: string;
    readonly labels: Labels;
    readonly annotations: Labels;
  };
  readonly spec: EtcdClusterTemplate & { readonly bootstrap: { readonly restore: SeedSnapshot } };
}

/**
 * Builds the EtcdCluster of a restore. It has no owner, so it remains when the EtcdRestore is deleted. The caller must
 * create it, and never apply it over an existing cluster of the same name. The annotation lets an interrupted restore
 * distinguish its own cluster from any other.
 */
export function restoredCluster({ metadata, spec }: EtcdRestore, snapshot: ResolvedSnapshot): RestoredCluster {
  const { storeRef, key, sha256 } = snapshot;
  return {
    apiVersion: API_VERSION,
    kind: "EtcdCluster",
    metadata: {
      name: spec.clusterName,
      namespace: metadata.namespace,
      labels: { [LABELS.managedBy]: FIELD_MANAGER, [LABELS.restore]: metadata.name },
      annotations: { [ANNOTATIONS.restoreUid]: metadata.uid },
    },
    spec: {
      ...spec.template,
      bootstrap: {
        restore: {
          storeRef: { name: storeRef.name },
          key,
          ...(sha256 !== undefined && { sha256 }),
          ...(spec.bumpRevision !== undefined && { bumpRevision: spec.bumpRevision }),
        },
      },
    },
  };
}
