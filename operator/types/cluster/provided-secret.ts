import type { EtcdCluster } from "./etcd-cluster.ts";
import type { CertificatePurpose } from "../names.ts";

const FIELD_BY_PURPOSE = {
  Members: "members",
  Operator: "operator",
  Backup: "backup",
  Connection: "connection",
} as const;

/** Returns the name of the Secret with the user-provided certificate for this purpose, if the spec names one. */
export function providedSecretName({ spec }: EtcdCluster, purpose: CertificatePurpose): string | undefined {
  return purpose === "Authority" ? undefined : spec.tls?.secrets?.[FIELD_BY_PURPOSE[purpose]]?.name;
}

/**
 * Checks whether the cluster has a certificate for this purpose. With `spec.tls.secrets`, it has no CA and only the
 * certificates that are named there.
 */
export function hasCertificateFor(cluster: EtcdCluster, purpose: CertificatePurpose): boolean {
  return cluster.spec.tls?.secrets === undefined || providedSecretName(cluster, purpose) !== undefined;
}
