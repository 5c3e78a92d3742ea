import { desiredVolumeSize } from "../resources/storage/volume-size.ts";
import type { EtcdBackup } from "../types/backup/etcd-backup.ts";
import type { EtcdClusterSpec } from "../types/cluster/etcd-cluster-spec.ts";
import type { EtcdCluster } from "../types/cluster/etcd-cluster.ts";
import { quantityValue } from "../types/schema/quantity.ts";
import { databaseBytes } from "../types/backup/snapshot-sizes.ts";
import { withEffectiveSettings } from "../types/cluster/effective-settings.ts";

const GIBIBYTE = 2 ** 30;
/**
 * The ratio of the volume's size to the snapshot's size. The quota is half of the volume, and the snapshot should stay
 * below 80% of the quota.
 */
const VOLUME_TO_SNAPSHOT_RATIO = 2.5;
/** Up to this snapshot size, the defaults of an EtcdCluster are enough. */
const MAX_SNAPSHOT_BYTES_FOR_DEFAULTS = 4 * GIBIBYTE;

/** The spec's fields that a restored cluster does not inherit. The compiler requires `restoreTemplate` to set all others. */
type OmittedField =
  "service" | "deletionPolicy" | "finalBackup" | "bootstrap" | "partner" | "recovery" | "paused" | "ignoreSuccessor";

/**
 * Returns the spec of a restored cluster. If the original cluster still exists, the spec copies its settings. The
 * Service type and the certificate sources are omitted, because they belong to one cluster only. The other fields in
 * `OmittedField`, such as the deletion policy, are omitted too.
 */
export function restoreTemplate(
  original: EtcdCluster | undefined,
  backup: EtcdBackup | undefined,
  size?: string,
): object {
  if (!original) return storageFor(size ?? volumeSizeFor(backup));
  const { spec, status } = original;
  const { version, image, maintenance, resources, scheduling, podMetadata, disruption, access, auth } = spec;
  // The clients must find the same API, history and TLS mode. The other defaults are those of a new cluster.
  const { server, tls } = withEffectiveSettings(original);
  const volumeSize = size ?? desiredVolumeSize(original);
  const hasUsedAutoGrow = status?.autoGrowSize !== undefined && server.quotaBackendBytes === undefined;
  return {
    replicas: spec.replicas || status?.voters,
    version,
    image,
    // Without autoGrow, the default quota would be capped at 8Gi.
    storage: { ...(hasUsedAutoGrow && { autoGrow: { limit: volumeSize } }), ...spec.storage, size: volumeSize },
    server,
    maintenance,
    autoReplace: spec.autoReplace,
    resources,
    scheduling,
    podMetadata,
    inheritedMetadata: spec.inheritedMetadata,
    podSecurityContext: spec.podSecurityContext,
    serviceAccount: spec.serviceAccount,
    env: spec.env,
    disruption,
    access,
    tls: { mode: tls?.mode },
    auth,
    connectionUser: spec.connectionUser,
    limits: spec.limits,
    audit: spec.audit,
  } satisfies Record<Exclude<keyof EtcdClusterSpec, OmittedField>, unknown>;
}

function volumeSizeFor(backup: EtcdBackup | undefined): string | undefined {
  const sizeBytes = databaseBytes(backup?.status);
  if (sizeBytes <= MAX_SNAPSHOT_BYTES_FOR_DEFAULTS) return undefined;
  return `${String(Math.ceil((VOLUME_TO_SNAPSHOT_RATIO * sizeBytes) / GIBIBYTE))}Gi`;
}

/**
 * Returns the settings for a volume size. The default quota is capped at 8Gi, so a larger volume needs an explicit
 * quota.
 */
function storageFor(size: string | undefined): object {
  if (size === undefined) return {};
  const quotaBackendBytes = Math.floor((quantityValue(size) ?? 0) / 2);
  return { storage: { size }, ...(quotaBackendBytes > 8 * GIBIBYTE && { server: { quotaBackendBytes } }) };
}
