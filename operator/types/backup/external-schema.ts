import { referenceTo } from "../schema/reference.ts";
import type { FromSchema, Schema } from "../schema/schema.ts";

/**
 * The pattern of a client URL without a path. It allows no character that a command line or the kubelet would
 * interpret.
 */
export const ENDPOINT_PATTERN = String.raw`^https?://([A-Za-z0-9]([-A-Za-z0-9.]*[A-Za-z0-9])?|\[[0-9A-Fa-f:]+\]):[0-9]{1,5}/?$`;

/** The sentence that ends the description of a Secret for an external etcd. */
export const LABEL_RULE = "The Secret needs the label kvorum.io/external-etcd=true.";

const SKIPS_VERIFICATION = "(has(self.insecureSkipTLSVerify) && self.insecureSkipTLSVerify)";

/** The fields that describe how to connect to an etcd that the operator does not run. */
export const EXTERNAL_PROPERTIES = {
  endpoints: {
    type: "array",
    description: "The client URLs, with their ports, such as http://etcd.shop.svc:2379.",
    minItems: 1,
    maxItems: 9,
    "x-kubernetes-list-type": "atomic",
    items: { type: "string", maxLength: 300, pattern: ENDPOINT_PATTERN },
  },
  userSecretRef: referenceTo(
    `A Secret with the password of a user who has the role root. Its key username names the user, who is root by default. ${LABEL_RULE}`,
  ),
  passwordKey: {
    type: "string",
    description: "The key of the password in that Secret.",
    default: "password",
    maxLength: 253,
    pattern: "^[A-Za-z0-9_-][A-Za-z0-9._-]*$",
  },
} as const;

/** `spec.external` of an EtcdBackup and of an EtcdBackupSchedule. */
export const EXTERNAL = {
  type: "object",
  description:
    "Takes the snapshot from an etcd of version 3.5 or newer that the operator does not run. clusterRef is then only the name under which the store keeps it.",
  required: ["endpoints"],
  properties: {
    ...EXTERNAL_PROPERTIES,
    tlsSecretRef: referenceTo(
      `A Secret with the CA in ca.crt, a client certificate in tls.crt and tls.key, or both. ${LABEL_RULE}`,
    ),
    tlsServerName: {
      type: "string",
      description:
        "The DNS name or IP address that the etcd's certificate must have. Defaults to each endpoint's host.",
      maxLength: 253,
      pattern: "^[A-Za-z0-9:][-A-Za-z0-9.:]*$",
    },
    insecureSkipTLSVerify: {
      type: "boolean",
      description:
        "If true, accepts any certificate from the etcd, such as one that it made with --auto-tls. Whatever responds at the endpoints then gets the password.",
    },
  },
  "x-kubernetes-validations": [
    {
      rule: "self.endpoints.all(e, e.startsWith('https:')) || (!has(self.tlsSecretRef) && self.endpoints.all(e, e.startsWith('http:')))",
      message: "external.endpoints must all begin with https://, or, without tlsSecretRef, all with http://",
    },
    {
      rule: `!(has(self.tlsServerName) || ${SKIPS_VERIFICATION}) || self.endpoints.all(e, e.startsWith('https:'))`,
      message: "tlsServerName and insecureSkipTLSVerify apply only to TLS: use endpoints that begin with https://",
    },
    {
      rule: `!(has(self.tlsServerName) && ${SKIPS_VERIFICATION})`,
      message: "insecureSkipTLSVerify would ignore tlsServerName: set only one of them",
    },
  ],
} as const satisfies Schema;

export type External = FromSchema<typeof EXTERNAL>;
