import { NAME_REFERENCE, referenceTo } from "./reference.ts";
import type { FromSchema, Schema } from "./schema.ts";

const MODE = {
  type: "string",
  enum: ["Disabled", "Optional", "Required"],
} as const satisfies Schema;

/** How members take clients: without TLS, with and without it on one port, or only with it. */
export type TlsMode = FromSchema<typeof MODE>;

/** `spec.tls`. */
export const TLS = {
  type: "object",
  description:
    "TLS between clients and members, and among members. The operator makes an authority for the cluster, and certificates that it renews; what an application needs is in the Secret NAME-connection.",
  properties: {
    mode: {
      ...MODE,
      description:
        "Disabled: plain HTTP. Optional: members take clients and each other with and without TLS, on the same ports, which is how a cluster changes while it serves. Required: only with a certificate of the cluster's authority. Left out, a new cluster begins with Required, one that adopts volumes with Optional, and any other stays as it is.",
    },
    authoritySecretRef: referenceTo(
      "A Secret with an authority of yours, in tls.crt and tls.key, from which the operator makes the certificates instead of one of its own. It needs the label kvorum.io/authority-of with the name of this EtcdCluster.",
    ),
    issuerRef: {
      type: "object",
      description:
        "An issuer of cert-manager that signs the cluster's authority. It must be able to issue CA certificates, and the operator's chart needs certManager.enabled.",
      required: ["name"],
      properties: {
        name: { ...NAME_REFERENCE.properties.name, description: "Name of the issuer." },
        kind: {
          type: "string",
          description: "Issuer if left out; ClusterIssuer, or the kind of an external issuer.",
          minLength: 1,
          maxLength: 63,
        },
        group: {
          type: "string",
          description: "API group of an external issuer; cert-manager.io if left out.",
          minLength: 1,
          maxLength: 253,
        },
      },
    },
    secrets: {
      type: "object",
      description:
        "Certificates that you bring and renew, instead of an authority: Secrets with tls.crt, tls.key and ca.crt, and the label kvorum.io/certificate-of with the name of this EtcdCluster. The operator checks and copies them. Such a cluster has no EtcdUsers.",
      required: ["members", "operator"],
      properties: {
        members: referenceTo(
          "For the members, as servers and as clients. Common name: member of NAME. Hosts: NAME-client, NAME-client.NAMESPACE.svc, *.NAME-peers.NAMESPACE.svc, and tls.names.",
        ),
        operator: referenceTo("For the operator. Common name: root."),
        backup: referenceTo("For the Jobs of backups, which otherwise use the operator's. Common name: root."),
        connection: referenceTo(
          "For applications, which find it in the Secret NAME-connection. Without it there is none.",
        ),
      },
    },
    names: {
      type: "array",
      description:
        "More DNS names and addresses under which clients reach the members, for their certificate: those of a load balancer, for instance.",
      maxItems: 32,
      "x-kubernetes-list-type": "set",
      items: {
        type: "string",
        maxLength: 253,
        "x-kubernetes-validations": [
          {
            rule: "self.matches('^([*][.])?([0-9A-Za-z]([-0-9A-Za-z]{0,61}[0-9A-Za-z])?[.])*[0-9A-Za-z]([-0-9A-Za-z]{0,61}[0-9A-Za-z])?$') || self.matches('^[0-9a-fA-F]*:[0-9a-fA-F]*:[0-9a-fA-F:.]*$')",
            message: "must be a DNS name, *.DOMAIN or an IP address, without scheme and port",
          },
        ],
      },
    },
  },
  "x-kubernetes-validations": [
    {
      rule: "!has(self.issuerRef) || !has(self.authoritySecretRef)",
      message: "a cluster has one authority: write issuerRef or authoritySecretRef, not both",
    },
    {
      rule: "!has(self.secrets) || (!has(self.issuerRef) && !has(self.authoritySecretRef))",
      message: "with secrets the operator signs nothing: leave issuerRef and authoritySecretRef out",
    },
  ],
} as const satisfies Schema;

/** `status.tls.mode`: the same, of all members now. */
export const TLS_MODE_NOW = {
  ...MODE,
  description:
    "How clients reach every member now: without TLS as long as one takes none with it, and with TLS alone while one asks for it.",
} as const satisfies Schema;
