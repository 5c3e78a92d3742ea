import {
  CA_CERTIFICATE_KEY,
  AZURE_ACCOUNT_KEY,
  CREDENTIAL_KEYS,
  ENCRYPTION_KEY,
  PROXY_KEYS,
  STS_AUDIENCE,
} from "../../types/store/etcd-backup-store.ts";
import type { EtcdBackupStore, EtcdBackupStoreSpec } from "../../types/store/etcd-backup-store.ts";
import type { Labels, Volume, VolumeMount } from "../kubernetes-objects.ts";
import { storeFiles, storeFolder, type StoreFiles, type StoreMount } from "./store-files.ts";

/** The mount path of a store's volume in a pod. */
const MOUNT_PATH = "/var/lib/kvorum-backups";
const VOLUME_NAME = "backups";

/** The flags, volumes and identity with which a pod accesses a store. */
export interface StoreAccess {
  /** The flags that describe the store to a backup command. */
  readonly args: readonly string[];
  readonly volumes: readonly Volume[];
  readonly volumeMounts: readonly VolumeMount[];
  /** The ServiceAccount whose role grants access to the store. Undefined if the pod needs no identity. */
  readonly serviceAccountName?: string;
}

/**
 * Returns the settings that a pod needs to access a store. Credentials appear neither in the pod's spec nor in its
 * environment. The kubelet mounts the Secret as files, so the operator does not need to read it.
 */
export function storeAccess(
  { spec: { s3, azure, persistentVolumeClaim } }: EtcdBackupStore,
  mode: "Read" | "Write",
): StoreAccess {
  if (s3) return bucketAccess(s3);
  if (azure) return blobContainerAccess(azure);
  if (!persistentVolumeClaim) throw new Error("invariant violated: a store has s3, azure or persistentVolumeClaim");
  const { claimName, path } = persistentVolumeClaim;
  const readOnly = mode === "Read" ? { readOnly: true as const } : {};
  return {
    args: [`--store=file://${[MOUNT_PATH, path].filter((part) => part !== "").join("/")}`],
    volumes: [{ name: VOLUME_NAME, persistentVolumeClaim: { claimName, ...readOnly } }],
    volumeMounts: [{ name: VOLUME_NAME, mountPath: MOUNT_PATH, ...readOnly }],
  };
}

/**
 * Returns the same as `storeAccess`, plus the encryption keys. Use it for a pod that reads or writes the content of a
 * snapshot.
 */
export function snapshotAccess(store: EtcdBackupStore, mode: "Read" | "Write"): StoreAccess {
  const { encryption } = store.spec;
  const access = storeAccess(store, mode);
  if (!encryption) return access;
  const name = "encryption";
  const objectName = encryption.keySecretRef.name;
  const files: StoreFiles = { name, kind: "Secret", objectName, keys: [ENCRYPTION_KEY] };
  return withMounts(access, [storeFiles(files, [`--encryption-key-file=${storeFolder(name)}/${ENCRYPTION_KEY}`])]);
}

/**
 * Returns the labels that a pod needs to access a store. Azure's webhook injects an identity only into pods with its
 * label.
 */
export function storePodLabels({ spec: { azure } }: EtcdBackupStore): Labels {
  return azure?.serviceAccountName === undefined ? {} : { "azure.workload.identity/use": "true" };
}

type Bucket = NonNullable<EtcdBackupStoreSpec["s3"]>;
type BlobContainer = NonNullable<EtcdBackupStoreSpec["azure"]>;
/** The field of the spec, which is also the prefix of the flags and the volumes. */
type StoreField = "s3" | "azure";

function bucketAccess(s3: Bucket): StoreAccess {
  const locationArgs = [
    `--store=s3://${[s3.bucket, s3.prefix].filter((part) => part !== "").join("/")}`,
    `--s3-region=${s3.region}`,
    ...(s3.endpoint === undefined ? [] : [`--s3-endpoint=${s3.endpoint}`]),
    ...(s3.forcePathStyle ? ["--s3-force-path-style"] : []),
  ];
  return withMounts(networkAccess("s3", s3, locationArgs), [
    caMount("s3", s3),
    credentialsMount("s3", s3, Object.values(CREDENTIAL_KEYS)),
    tokenMount(s3),
    proxyCredentialsMount("s3", s3),
  ]);
}

function blobContainerAccess(azure: BlobContainer): StoreAccess {
  const locationArgs = [
    `--store=az://${[azure.container, azure.prefix].filter((part) => part !== "").join("/")}`,
    `--azure-account=${azure.account}`,
    ...(azure.endpoint === undefined ? [] : [`--azure-endpoint=${azure.endpoint}`]),
  ];
  return withMounts(networkAccess("azure", azure, locationArgs), [
    caMount("azure", azure),
    credentialsMount("azure", azure, [AZURE_ACCOUNT_KEY]),
    proxyCredentialsMount("azure", azure),
  ]);
}

function networkAccess(
  field: StoreField,
  { proxy, serviceAccountName }: Bucket | BlobContainer,
  locationArgs: readonly string[],
): StoreAccess {
  return {
    args: [
      ...locationArgs,
      ...(proxy ? [`--${field}-proxy=${proxy.url}`] : []),
      ...(proxy?.noProxy ? [`--${field}-no-proxy=${proxy.noProxy.join(",")}`] : []),
    ],
    volumes: [],
    volumeMounts: [],
    ...(serviceAccountName && { serviceAccountName }),
  };
}

/** Adds the flags, volumes and mounts of these files to the access settings. */
function withMounts(access: StoreAccess, mounts: readonly (StoreMount | undefined)[]): StoreAccess {
  const definedMounts = mounts.filter((mount) => mount !== undefined);
  return {
    ...access,
    args: [...access.args, ...definedMounts.flatMap(({ args }) => args)],
    volumes: [...access.volumes, ...definedMounts.map(({ volume }) => volume)],
    volumeMounts: [...access.volumeMounts, ...definedMounts.map(({ mount }) => mount)],
  };
}

function caMount(field: StoreField, { caCertificateRef: ref }: Bucket | BlobContainer): StoreMount | undefined {
  if (!ref) return undefined;
  const name = `${field}-ca`;
  const files: StoreFiles = { name, kind: ref.kind, objectName: ref.name, keys: [CA_CERTIFICATE_KEY] };
  return storeFiles(files, [`--${field}-ca-file=${storeFolder(name)}/${CA_CERTIFICATE_KEY}`]);
}

function credentialsMount(
  field: StoreField,
  { credentialsSecretRef: ref }: Bucket | BlobContainer,
  keys: readonly string[],
): StoreMount | undefined {
  if (!ref) return undefined;
  const name = `${field}-credentials`;
  const files: StoreFiles = { name, kind: "Secret", objectName: ref.name, keys };
  return storeFiles(files, [`--${field}-credentials-folder=${storeFolder(name)}`]);
}

function proxyCredentialsMount(field: StoreField, { proxy }: Bucket | BlobContainer): StoreMount | undefined {
  const ref = proxy?.credentialsSecretRef;
  if (!ref) return undefined;
  const name = `${field}-proxy`;
  const files: StoreFiles = { name, kind: "Secret", objectName: ref.name, keys: Object.values(PROXY_KEYS) };
  return storeFiles(files, [`--${field}-proxy-credentials-folder=${storeFolder(name)}`]);
}

/**
 * Returns the mount of a projected token for `stsEndpoint`. A cloud provider's webhook mounts a token itself, but for
 * other STS servers the operator must add the mount. In neither case does the STS server receive a token that the API
 * server accepts.
 */
function tokenMount({ stsEndpoint }: Bucket): StoreMount | undefined {
  if (stsEndpoint === undefined) return undefined;
  const [name, path] = ["s3-token", "token"];
  const mountPath = storeFolder(name);
  return {
    args: [`--s3-sts-endpoint=${stsEndpoint}`, `--s3-token-file=${mountPath}/${path}`],
    volume: { name, projected: { sources: [{ serviceAccountToken: { audience: STS_AUDIENCE, path } }] } },
    mount: { name, mountPath, readOnly: true },
  };
}
