import { NAME_REFERENCE, referenceTo } from "../schema/reference.ts";
import type { FromSchema, Schema } from "../schema/schema.ts";

const MODE = {
  type: "string",
  enum: ["Disabled", "Optional", "Required"],
} as const satisfies Schema;

/** The client connections that members accept: only plaintext, both plaintext and TLS on one port, or only TLS. */
export type TlsMode = FromSchema<typeof MODE>;

/** `spec.tls`. */
export const TLS = {
  type: "object",
  description:
    "TLS for client and peer traffic. By default, the operator creates a CA for the cluster, and issues and renews the certificates. Applications find their certificate in the Secret NAME-connection.",
  properties: {
    mode: {
      ...MODE,
      description:
        "Disabled: plain HTTP. Optional: members accept both TLS and plaintext on the same ports, which lets a running cluster switch modes. The peer port refuses plaintext once every member has TLS. Required: clients and peers need a certificate from the cluster's CA. If unset, a new cluster uses Required and an existing cluster keeps its mode. A cluster that adopts volumes uses the mode recorded on their PVCs; without a record it uses Optional, or Required if auth.enabled is true.",
    },
    authoritySecretRef: referenceTo(
      "A Secret with your own CA in tls.crt and tls.key. The operator signs the certificates with it instead of creating a CA. The Secret needs the label kvorum.io/authority-of, set to the name of this EtcdCluster.",
    ),
    issuerRef: {
      type: "object",
      description:
        "A cert-manager issuer that signs the cluster's CA. It must be able to issue CA certificates. Requires the chart value certManager.enabled.",
      required: ["name"],
      properties: {
        name: { ...NAME_REFERENCE.properties.name, description: "The name of the issuer." },
        kind: {
          type: "string",
          description:
            "The kind of the issuer: Issuer (the default), ClusterIssuer, or the kind of an external issuer.",
          minLength: 1,
          maxLength: 63,
        },
        group: {
          type: "string",
          description: "The API group of an external issuer. Defaults to cert-manager.io.",
          minLength: 1,
          maxLength: 253,
        },
      },
    },
    secrets: {
      type: "object",
      description:
        "User-provided certificates, which you issue and renew. Each Secret needs tls.crt, tls.key and ca.crt, and the label kvorum.io/certificate-of, set to the name of this EtcdCluster. The operator validates and copies them. EtcdUsers are not supported with user-provided certificates.",
      required: ["members", "operator"],
      properties: {
        members: referenceTo(
          "The members' certificate, for server and client authentication. Common name: member of NAME. Hosts: NAME-client, NAME-client.NAMESPACE.svc, *.NAME-peers.NAMESPACE.svc, and tls.names.",
        ),
        operator: referenceTo("The operator's client certificate. Common name: root."),
        backup: referenceTo(
          "The client certificate of backup Jobs. Common name: root. Defaults to the operator's certificate.",
        ),
        connection: referenceTo(
          "The client certificate for applications, which the operator copies to the Secret NAME-connection. If unset, that Secret is not created.",
        ),
      },
    },
    names: {
      type: "array",
      description:
        "Additional DNS names and IP addresses for the members' certificate, such as those of a load balancer.",
      maxItems: 32,
      "x-kubernetes-list-type": "set",
      items: {
        type: "string",
        maxLength: 253,
        "x-kubernetes-validations": [
          {
            rule: "self.matches('^([*][.])?([0-9A-Za-z]([-0-9A-Za-z]{0,61}[0-9A-Za-z])?[.])*[0-9A-Za-z]([-0-9A-Za-z]{0,61}[0-9A-Za-z])?$') || self.matches('^[0-9a-fA-F]*:[0-9a-fA-F]*:[0-9a-fA-F:.]*$')",
            message: "must be a DNS name, *.DOMAIN or an IP address, without a scheme or port",
          },
        ],
      },
    },
  },
  "x-kubernetes-validations": [
    {
      rule: "!has(self.issuerRef) || !has(self.authoritySecretRef)",
      message: "issuerRef and authoritySecretRef are mutually exclusive: set only one",
    },
    {
      rule: "!has(self.secrets) || (!has(self.issuerRef) && !has(self.authoritySecretRef))",
      message: "secrets cannot be combined with issuerRef or authoritySecretRef: remove one of them",
    },
  ],
} as const satisfies Schema;

/** `status.tls.mode`: the mode that is in effect across all members. */
export const TLS_MODE_STATUS = {
  ...MODE,
  description:
    "The TLS mode in effect across all members: Disabled while any member does not accept TLS, and Required while any member requires it.",
} as const satisfies Schema;
