import { referenceTo } from "../schema/reference.ts";
import type { Schema } from "../schema/schema.ts";
import { CA_CERTIFICATE_REF, immutableRule, PREFIX, PROXY, SERVICE_ACCOUNT } from "./store-schema.ts";

/** `EtcdBackupStore.spec.azure`. */
export const AZURE = {
  type: "object",
  description: "Stores backups in a container of Azure Blob Storage.",
  required: ["account", "container"],
  properties: {
    account: {
      type: "string",
      description: "The name of the storage account.",
      maxLength: 24,
      "x-kubernetes-validations": [
        {
          rule: "self.matches('^[a-z0-9]{3,24}$')",
          message: "account must be a storage account name of 3 to 24 lower-case letters and digits",
        },
        immutableRule("account"),
      ],
    },
    container: {
      type: "string",
      description: "The name of an existing blob container.",
      maxLength: 63,
      "x-kubernetes-validations": [
        {
          rule: "size(self) >= 3 && self.matches('^[a-z0-9]+(-[a-z0-9]+)*$')",
          message:
            "container must be a container name of 3 to 63 lower-case letters, digits and single hyphens; put a path in spec.azure.prefix",
        },
        immutableRule("container"),
      ],
    },
    prefix: PREFIX,
    endpoint: {
      type: "string",
      description:
        "The URL of the account's Blob service, for another cloud or an emulator. Defaults to https://ACCOUNT.blob.core.windows.net.",
      maxLength: 253,
      "x-kubernetes-validations": [
        {
          rule: "isURL(self) && self.matches('^https?://[^/?#@]+(/[^?#]*)?$')",
          message:
            "endpoint must be a URL without a query, such as https://myaccount.blob.core.usgovcloudapi.net; SAS tokens are not supported",
        },
      ],
    },
    caCertificateRef: CA_CERTIFICATE_REF,
    proxy: PROXY,
    credentialsSecretRef: referenceTo("The Secret with the key accountKey. Set either this or serviceAccountName."),
    serviceAccountName: {
      ...SERVICE_ACCOUNT,
      description:
        "The ServiceAccount that Jobs run as. Its annotation azure.workload.identity/client-id must name an identity with the role Storage Blob Data Contributor.",
    },
  },
  "x-kubernetes-validations": [
    {
      rule: "has(self.credentialsSecretRef) != has(self.serviceAccountName)",
      message: "azure requires credentials: set exactly one of credentialsSecretRef and serviceAccountName",
    },
    {
      rule: "!has(self.serviceAccountName) || !has(self.endpoint) || self.endpoint.startsWith('https:')",
      message: "serviceAccountName requires TLS: set endpoint to an https URL",
    },
  ],
} as const satisfies Schema;
