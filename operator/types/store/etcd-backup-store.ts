import { AZURE } from "./azure-store-schema.ts";
import { AGE_COLUMN } from "../kind.ts";
import type { KindDefinition } from "../kind.ts";
import type { CustomResource } from "../object-meta.ts";
import { referenceTo } from "../schema/reference.ts";
import { RESOURCES } from "../cluster-spec/scheduling-schema.ts";
import type { FromSchema, InputOf, Schema } from "../schema/schema.ts";
import {
  CA_CERTIFICATE_REF,
  immutableRule,
  PREFIX,
  PROXY,
  RELATIVE_PATH_RULE,
  SERVICE_ACCOUNT,
} from "./store-schema.ts";
import { ETCD_BACKUP_STORE_STATUS, type EtcdBackupStoreStatus } from "./store-status.ts";
import { INHERITED_METADATA } from "../cluster-spec/inherited-metadata-schema.ts";
import { POD_SECURITY_CONTEXT } from "../cluster-spec/pod-identity-schema.ts";
import { QUANTITY } from "../schema/quantity.ts";

const S3 = {
  type: "object",
  description: "Stores backups in a bucket of an S3-compatible server.",
  required: ["bucket"],
  properties: {
    bucket: {
      type: "string",
      description: "The name of an existing bucket.",
      maxLength: 63,
      "x-kubernetes-validations": [
        {
          rule: "self.matches('^[a-z0-9][a-z0-9.-]{1,61}[a-z0-9]$') && !self.contains('..') && !self.matches('^[0-9]+[.][0-9]+[.][0-9]+[.][0-9]+$')",
          message:
            "bucket must be a bucket name of 3 to 63 lower-case letters, digits, '-' and '.'; put a path in spec.s3.prefix",
        },
        immutableRule("bucket"),
      ],
    },
    prefix: PREFIX,
    endpoint: {
      type: "string",
      description: "The URL of the S3 server. Defaults to AWS.",
      maxLength: 253,
      "x-kubernetes-validations": [
        {
          rule: "isURL(self) && url(self).getScheme() in ['http', 'https'] && url(self).getHostname() != '' && url(self).getEscapedPath() in ['', '/'] && size(url(self).getQuery()) == 0",
          message:
            "endpoint must be a URL without a path, such as https://s3.example.com:9000; put the bucket in spec.s3.bucket",
        },
      ],
    },
    region: {
      type: "string",
      description: "The region of the bucket.",
      default: "us-east-1",
      maxLength: 64,
      "x-kubernetes-validations": [
        { rule: "self.matches('^[a-z0-9-]+$')", message: "region must be a name such as us-east-1 or eu-central-1" },
      ],
    },
    forcePathStyle: {
      type: "boolean",
      description:
        "If true, uses path-style URLs instead of virtual-hosted-style URLs. Most servers other than AWS require this.",
      default: false,
    },
    caCertificateRef: CA_CERTIFICATE_REF,
    proxy: PROXY,
    credentialsSecretRef: referenceTo(
      "The Secret with the keys accessKeyId and secretAccessKey. Set either this or serviceAccountName.",
    ),
    serviceAccountName: {
      ...SERVICE_ACCOUNT,
      description:
        "The ServiceAccount that Jobs run as. It needs a role with access to the bucket, through an annotation such as eks.amazonaws.com/role-arn or an EKS Pod Identity association.",
    },
    stsEndpoint: {
      type: "string",
      description:
        "The URL of an STS server, such as MinIO's, that exchanges a ServiceAccount token with the audience sts.min.io for credentials. The ServiceAccount's annotation kvorum.io/send-to must list it. Omit it if the cloud provider injects credentials into pods.",
      maxLength: 253,
      "x-kubernetes-validations": [
        {
          rule: "isURL(self) && url(self).getScheme() == 'https' && url(self).getHostname() != '' && size(url(self).getQuery()) == 0",
          message:
            "stsEndpoint must be an https URL, such as https://sts.minio-operator.svc.cluster.local:4223/sts/my-tenant",
        },
      ],
    },
  },
  "x-kubernetes-validations": [
    {
      rule: "has(self.credentialsSecretRef) != has(self.serviceAccountName)",
      message: "s3 requires credentials: set exactly one of credentialsSecretRef and serviceAccountName",
    },
    {
      rule: "!has(self.stsEndpoint) || has(self.serviceAccountName)",
      message: "stsEndpoint requires serviceAccountName, because it issues credentials to a ServiceAccount",
    },
    {
      rule: "!has(self.caCertificateRef) || (has(self.endpoint) && (self.endpoint.startsWith('https:') || has(self.stsEndpoint)))",
      message: "caCertificateRef requires TLS: set endpoint to an https URL, or remove caCertificateRef",
    },
  ],
} as const satisfies Schema;

const VOLUME = {
  type: "object",
  description: "Stores backups on an existing PersistentVolumeClaim.",
  required: ["claimName"],
  properties: {
    claimName: {
      type: "string",
      description: "The name of the PersistentVolumeClaim, in the same namespace.",
      maxLength: 253,
      "x-kubernetes-validations": [
        {
          rule: "self.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')",
          message: "claimName must be the name of a PersistentVolumeClaim, such as backups",
        },
        immutableRule("claimName"),
      ],
    },
    path: {
      type: "string",
      description: "The directory within the volume.",
      default: "",
      maxLength: 256,
      "x-kubernetes-validations": [
        {
          rule: RELATIVE_PATH_RULE,
          message:
            "path must be a directory within the volume, without a leading or trailing '/' and without '..', such as etcd",
        },
        immutableRule("path"),
      ],
    },
  },
} as const satisfies Schema;

const ENCRYPTION = {
  type: "object",
  description:
    "Encrypts snapshots in the age format before they leave the Job. A snapshot contains all of the cluster's data.",
  required: ["keySecretRef"],
  properties: {
    keySecretRef: referenceTo(
      "The Secret whose key.txt holds the output of age-keygen. The first identity encrypts, and all identities can decrypt.",
    ),
  },
} as const satisfies Schema;

const COMPRESSION = {
  type: "string",
  description:
    "Zstd compresses new snapshots before they are encrypted and stored. Unset means None. A restore detects the format of each backup.",
  enum: ["None", "Zstd"],
} as const satisfies Schema;

const SCRATCH = {
  type: "object",
  description:
    "Gives each Job that holds a snapshot a temporary volume, in place of the node's ephemeral storage. The volume is deleted with the Job.",
  properties: {
    storageClassName: {
      type: "string",
      description: "The StorageClass of the volumes. Defaults to the default StorageClass.",
      minLength: 1,
      maxLength: 253,
    },
    size: {
      ...QUANTITY,
      description: "A fixed size for every volume. If unset, the operator sizes each volume for its Job.",
      "x-kubernetes-validations": [
        {
          rule: "isQuantity(string(self)) && !quantity(string(self)).isLessThan(quantity('256Mi'))",
          message: "scratch.size must be a quantity of at least 256Mi, such as 50Gi",
        },
      ],
    },
  },
} as const satisfies Schema;

const JOBS = {
  type: "object",
  description: "Settings for the Jobs that use this store: backups, deletions, restores and recoveries.",
  properties: {
    resources: {
      ...RESOURCES,
      description:
        "Resource requests and limits of the Jobs' containers, including ephemeral-storage. If unset, a Job requests 50m of CPU and 128Mi of memory, unless a LimitRange refuses that, and has no limits.",
    },
    scratch: SCRATCH,
    inheritedMetadata: {
      ...INHERITED_METADATA,
      description:
        "Labels and annotations for new Jobs, archivers and scheduled backups that inherit none from an EtcdCluster, such as those of an external etcd or a deleted cluster.",
    },
    podSecurityContext: {
      ...POD_SECURITY_CONTEXT,
      description:
        "The user and group IDs of the Jobs, in place of the cluster's. A container that mounts a member's volume keeps the cluster's IDs.",
    },
    serviceAccountName: {
      ...SERVICE_ACCOUNT,
      description:
        "An existing ServiceAccount for the Jobs, in place of the cluster's. A serviceAccountName in s3 or azure takes precedence.",
    },
  },
} as const satisfies Schema;

/** `EtcdBackupStore.spec`. */
export const ETCD_BACKUP_STORE_SPEC = {
  type: "object",
  description: "The location of the backups: a bucket, a blob container or a volume.",
  properties: {
    s3: S3,
    azure: AZURE,
    persistentVolumeClaim: VOLUME,
    compression: COMPRESSION,
    encryption: ENCRYPTION,
    jobs: JOBS,
  },
  "x-kubernetes-validations": [
    {
      rule: "[has(self.s3), has(self.azure), has(self.persistentVolumeClaim)].exists_one(isSet, isSet)",
      message: "set exactly one of s3, azure and persistentVolumeClaim",
    },
    {
      rule: "has(self.s3) == has(oldSelf.s3) && has(self.azure) == has(oldSelf.azure)",
      message:
        "a store cannot switch between s3, azure and persistentVolumeClaim, because existing backups would become unreachable: create another EtcdBackupStore",
    },
  ],
} as const satisfies Schema;

/** The keys in the Secret that `credentialsSecretRef` references. */
export const CREDENTIAL_KEYS = { accessKeyId: "accessKeyId", secretAccessKey: "secretAccessKey" } as const;

/** The key in the Secret that `azure.credentialsSecretRef` references. */
export const AZURE_ACCOUNT_KEY = "accountKey";

/**
 * The keys in the Secret that `proxy.credentialsSecretRef` references, as in a Secret of type kubernetes.io/basic-auth.
 */
export const PROXY_KEYS = { username: "username", password: "password" } as const;

/**
 * The audience of the token for `stsEndpoint`. No other service accepts that token, in particular not the API server.
 */
export const STS_AUDIENCE = "sts.min.io";

/** The key in the Secret that `encryption.keySecretRef` references. */
export const ENCRYPTION_KEY = "key.txt";

/** The key in the ConfigMap or Secret that `caCertificateRef` references. */
export const CA_CERTIFICATE_KEY = "ca.crt";

/** The spec of an EtcdBackupStore, with defaults applied. */
export type EtcdBackupStoreSpec = FromSchema<typeof ETCD_BACKUP_STORE_SPEC>;

/** The spec of an EtcdBackupStore as a user writes it, before defaults are applied. */
export type EtcdBackupStoreSpecInput = InputOf<typeof ETCD_BACKUP_STORE_SPEC>;

/** A location for backups. Its backups and the cluster's BackupReady condition show whether it works. */
export type EtcdBackupStore = CustomResource<"EtcdBackupStore", EtcdBackupStoreSpec, EtcdBackupStoreStatus>;

/** The definition from which the EtcdBackupStore CRD is generated. */
export const ETCD_BACKUP_STORE: KindDefinition = {
  kind: "EtcdBackupStore",
  plural: "etcdbackupstores",
  singular: "etcdbackupstore",
  shortNames: [],
  schema: {
    type: "object",
    description:
      "EtcdBackupStore is a location for backups: a bucket of an S3-compatible server, a container of Azure Blob Storage, or a volume.",
    required: ["spec"],
    properties: { spec: ETCD_BACKUP_STORE_SPEC, status: ETCD_BACKUP_STORE_STATUS },
  },
  columns: [
    { name: "Bucket", type: "string", jsonPath: ".spec.s3.bucket", description: "The S3 bucket." },
    { name: "Endpoint", type: "string", jsonPath: ".spec.s3.endpoint", description: "The S3 endpoint." },
    {
      name: "Claim",
      type: "string",
      jsonPath: ".spec.persistentVolumeClaim.claimName",
      description: "The PersistentVolumeClaim.",
    },
    { name: "Container", type: "string", jsonPath: ".spec.azure.container", description: "The Azure blob container." },
    AGE_COLUMN,
  ],
};
