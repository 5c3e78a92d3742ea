import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { issuedCAName, LABELS } from "../../types/names.ts";
import type { OwnedObjectMeta } from "../kubernetes-objects.ts";
import { ownedMetadata } from "../owned-metadata.ts";

/** The fields of a cert-manager Certificate that the operator writes. */
export interface CACertificateRequest {
  readonly metadata: OwnedObjectMeta;
  readonly spec: {
    readonly isCA: true;
    readonly commonName: string;
    readonly duration: string;
    readonly privateKey: { readonly algorithm: string; readonly size: number; readonly rotationPolicy: string };
    readonly issuerRef: Readonly<Record<"name" | "kind" | "group", string>>;
    readonly secretName: string;
    readonly secretTemplate: { readonly labels: Readonly<Record<string, string>> };
  };
}

/**
 * The CA's lifetime of five years. cert-manager renews the CA after two thirds of it, which leaves more than the year
 * that a CA rotation takes.
 */
const DURATION = "43800h0m0s";

/**
 * Builds the Certificate that requests a dedicated CA for the cluster from `spec.tls.issuerRef`. If a shared issuer
 * signed the individual certificates instead, any user of that issuer could authenticate as root.
 */
export function caCertificateRequest(cluster: EtcdCluster): CACertificateRequest | undefined {
  const { metadata, spec } = cluster;
  if (!spec.tls?.issuerRef) return undefined;
  const name = issuedCAName(metadata.name);
  return {
    metadata: ownedMetadata(cluster, name),
    spec: {
      isCA: true,
      // A later cluster of the same name must not inherit the CA, because it would then trust the former cluster's
      // clients.
      commonName: `Kvorum ${metadata.uid}`,
      duration: DURATION,
      privateKey: { algorithm: "ECDSA", size: 256, rotationPolicy: "Always" },
      issuerRef: { kind: "Issuer", group: "cert-manager.io", ...spec.tls.issuerRef },
      secretName: name,
      secretTemplate: { labels: { [LABELS.authorityOf]: metadata.name } },
    },
  };
}

/**
 * Checks whether cert-manager has populated a Secret for exactly this request, based on the annotations that it sets.
 */
export function isIssuedFor(
  { spec }: CACertificateRequest,
  annotations: Readonly<Record<string, string>> = {},
): boolean {
  return (
    annotations["cert-manager.io/common-name"] === spec.commonName &&
    Object.entries(spec.issuerRef).every(([key, value]) => annotations[`cert-manager.io/issuer-${key}`] === value)
  );
}
