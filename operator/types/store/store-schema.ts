import { NAME_REFERENCE, referenceTo } from "../schema/reference.ts";
import type { Schema } from "../schema/schema.ts";

/**
 * The CEL expression that accepts an empty string or a relative path. The path has a limited character set, no leading
 * or trailing slash, and no empty, `.` or `..` segment.
 */
export const RELATIVE_PATH_RULE =
  "self == '' || (!self.startsWith('/') && !self.endsWith('/') && self.matches('^[A-Za-z0-9._/=-]+$') && !self.matches('(^|/)[.]{0,2}(/|$)'))";

/** `caCertificateRef` of an object store. */
export const CA_CERTIFICATE_REF = {
  type: "object",
  description:
    "The ConfigMap or Secret whose ca.crt holds the private CA that signed the certificates of the store's servers. If set, no other CA is trusted for this store.",
  required: ["name"],
  properties: {
    kind: {
      type: "string",
      description: "The kind of the referenced object.",
      enum: ["ConfigMap", "Secret"],
      default: "ConfigMap",
    },
    name: NAME_REFERENCE.properties.name,
  },
} as const satisfies Schema;

/** `proxy` of an object store. */
export const PROXY = {
  type: "object",
  description:
    "The HTTP proxy that Jobs use to reach the store and the server that issues its credentials. Jobs connect to the members directly.",
  required: ["url"],
  properties: {
    url: {
      type: "string",
      description: "The URL of the proxy, in the format of HTTPS_PROXY.",
      maxLength: 253,
      "x-kubernetes-validations": [
        {
          rule: "isURL(self) && self.matches('^https?://[^/@?#]+/?$')",
          message:
            "url must be the URL of a proxy, such as http://proxy.example.com:3128; put credentials in credentialsSecretRef",
        },
      ],
    },
    noProxy: {
      type: "array",
      description: "Hosts to reach directly, such as sts.example.com, or .example.com for a whole domain.",
      maxItems: 32,
      "x-kubernetes-list-type": "set",
      items: { type: "string", minLength: 1, maxLength: 253 },
    },
    credentialsSecretRef: referenceTo(
      "The Secret with the keys username and password, if the proxy requires authentication. Its annotation kvorum.io/send-to must list the proxy's URL.",
    ),
  },
} as const satisfies Schema;

/** `prefix` of an object store. */
export const PREFIX = {
  type: "string",
  description: "The prefix of all object keys, such as team-a/production.",
  default: "",
  maxLength: 256,
  "x-kubernetes-validations": [
    {
      rule: RELATIVE_PATH_RULE,
      message: "prefix must be a path without a leading or trailing '/' and without '..', such as team-a/production",
    },
    immutableRule("prefix"),
  ],
} as const satisfies Schema;

/** `serviceAccountName` of an object store, without its description. */
export const SERVICE_ACCOUNT = {
  type: "string",
  maxLength: 253,
  "x-kubernetes-validations": [
    {
      rule: "self.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')",
      message: "serviceAccountName must be the name of a ServiceAccount in the same namespace, such as etcd-backups",
    },
  ],
} as const;

/** Returns the rule that makes a field immutable, for the fields that determine where the backups are stored. */
export function immutableRule(field: string): { readonly rule: string; readonly message: string } {
  return {
    rule: "self == oldSelf",
    message: `${field} is immutable, because existing backups would become unreachable: create another EtcdBackupStore`,
  };
}
