import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { issuedCAName, LABELS } from "../../types/names.ts";
import type { OwnedObjectMeta } from "../kubernetes-objects.ts";
import { ownedMetadata } from "../owned-metadata.ts";

/** A Certificate of cert-manager, as far as the operator writes it. */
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

/** Five years. cert-manager renews after two thirds, which leaves more than the year that a change of authority takes. */
const DURATION = "43800h0m0s";

/**
 * What `spec.tls.issuerRef` is asked for: an authority of the cluster's own. With single certificates of a shared issuer, anybody
 * who may use that issuer could be root here.
 */
export function caCertificateRequest(cluster: EtcdCluster): CACertificateRequest | undefined {
  const { metadata, spec } = cluster;
  if (!spec.tls?.issuerRef) return undefined;
  const name = issuedCAName(metadata.name);
  return {
    metadata: ownedMetadata(cluster, name),
    spec: {
      isCA: true,
      // A later cluster of the same name must not inherit the authority, and with it the former one's clients.
      commonName: `Kvorum ${metadata.uid}`,
      duration: DURATION,
      privateKey: { algorithm: "ECDSA", size: 256, rotationPolicy: "Always" },
      issuerRef: { kind: "Issuer", group: "cert-manager.io", ...spec.tls.issuerRef },
      secretName: name,
      secretTemplate: { labels: { [LABELS.authorityOf]: metadata.name } },
    },
  };
}

/** Whether cert-manager has filled a Secret for this very request, by the annotations that it leaves. */
export function isIssuedFor(
  { spec }: CACertificateRequest,
  annotations: Readonly<Record<string, string>> = {},
): boolean {
  return (
    annotations["cert-manager.io/common-name"] === spec.commonName &&
    Object.entries(spec.issuerRef).every(([key, value]) => annotations[`cert-manager.io/issuer-${key}`] === value)
  );
}
