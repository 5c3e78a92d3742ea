import type { EtcdCluster } from "./etcd-cluster.ts";
import type { CertificatePurpose } from "../names.ts";

const FIELD_BY_PURPOSE = {
  Members: "members",
  Operator: "operator",
  Backup: "backup",
  Connection: "connection",
} as const;

/** The name of the Secret in which the user brings that certificate, if the spec has one. */
export function providedSecretName({ spec }: EtcdCluster, purpose: CertificatePurpose): string | undefined {
  return purpose === "Authority" ? undefined : spec.tls?.secrets?.[FIELD_BY_PURPOSE[purpose]]?.name;
}

/** Whether the cluster has such a certificate: with `spec.tls.secrets` it has no authority, and only what is named there. */
export function hasCertificateFor(cluster: EtcdCluster, purpose: CertificatePurpose): boolean {
  return cluster.spec.tls?.secrets === undefined || providedSecretName(cluster, purpose) !== undefined;
}
