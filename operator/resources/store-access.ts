import {
  AUTHORITY_KEY,
  CREDENTIAL_KEYS,
  ENCRYPTION_KEY,
  PROXY_KEYS,
  STS_AUDIENCE,
} from "../types/etcd-backup-store.ts";
import type { EtcdBackupStore, EtcdBackupStoreSpec } from "../types/etcd-backup-store.ts";
import type { Volume, VolumeMount } from "./kubernetes-objects.ts";
import { storeFiles, storeFolder, type StoreFiles, type StoreMount } from "./store-files.ts";

/** Where a store's volume is mounted in a pod. */
const MOUNT_PATH = "/var/lib/kvorum-backups";
const VOLUME_NAME = "backups";

/** How a pod reaches a store. */
export interface StoreAccess {
  /** What a backup command is told about it. */
  readonly args: readonly string[];
  readonly volumes: readonly Volume[];
  readonly volumeMounts: readonly VolumeMount[];
  /** Whose role may use the store; undefined if the pod needs to be nobody. */
  readonly serviceAccountName?: string;
}

/**
 * What a pod needs in order to reach a store. Credentials are neither in the pod's spec nor in its environment: kubelet
 * mounts the Secret as files, and the operator has not to read it.
 */
export function storeAccess(
  { spec: { s3, persistentVolumeClaim } }: EtcdBackupStore,
  use: "Read" | "Write",
): StoreAccess {
  if (s3) return bucketAccess(s3);
  if (!persistentVolumeClaim) throw new Error("invariant violated: a store has s3 or persistentVolumeClaim");
  const { claimName, path } = persistentVolumeClaim;
  const readOnly = use === "Read" ? { readOnly: true as const } : {};
  return {
    args: [`--store=file://${[MOUNT_PATH, path].filter((part) => part !== "").join("/")}`],
    volumes: [{ name: VOLUME_NAME, persistentVolumeClaim: { claimName, ...readOnly } }],
    volumeMounts: [{ name: VOLUME_NAME, mountPath: MOUNT_PATH, ...readOnly }],
  };
}

/** The same for a pod that works on what is in a snapshot, and not only on where it is: it has the keys of the encryption. */
export function snapshotAccess(store: EtcdBackupStore, use: "Read" | "Write"): StoreAccess {
  const { encryption } = store.spec;
  const access = storeAccess(store, use);
  if (!encryption) return access;
  const name = "encryption";
  const objectName = encryption.keySecretRef.name;
  const files: StoreFiles = { name, kind: "Secret", objectName, keys: [ENCRYPTION_KEY] };
  return withMounts(access, [storeFiles(files, [`--encryption-key-file=${storeFolder(name)}/${ENCRYPTION_KEY}`])]);
}

type Bucket = NonNullable<EtcdBackupStoreSpec["s3"]>;

function bucketAccess(s3: Bucket): StoreAccess {
  const place = [
    `--store=s3://${[s3.bucket, s3.prefix].filter((part) => part !== "").join("/")}`,
    `--s3-region=${s3.region}`,
    ...(s3.endpoint === undefined ? [] : [`--s3-endpoint=${s3.endpoint}`]),
    ...(s3.forcePathStyle ? ["--s3-force-path-style"] : []),
    ...(s3.proxy ? [`--s3-proxy=${s3.proxy.url}`] : []),
    ...(s3.proxy?.noProxy ? [`--s3-no-proxy=${s3.proxy.noProxy.join(",")}`] : []),
  ];
  return withMounts(
    {
      args: place,
      volumes: [],
      volumeMounts: [],
      ...(s3.serviceAccountName && { serviceAccountName: s3.serviceAccountName }),
    },
    [authorityMount(s3), keysMount(s3), tokenMount(s3), proxyLoginMount(s3)],
  );
}

/** What these files add to the access to a store. */
function withMounts(access: StoreAccess, mounts: readonly (StoreMount | undefined)[]): StoreAccess {
  const there = mounts.filter((one) => one !== undefined);
  return {
    ...access,
    args: [...access.args, ...there.flatMap(({ args }) => args)],
    volumes: [...access.volumes, ...there.map(({ volume }) => volume)],
    volumeMounts: [...access.volumeMounts, ...there.map(({ mount }) => mount)],
  };
}

function authorityMount({ caCertificateRef: ref }: Bucket): StoreMount | undefined {
  if (!ref) return undefined;
  const name = "s3-ca";
  const files: StoreFiles = { name, kind: ref.kind, objectName: ref.name, keys: [AUTHORITY_KEY] };
  return storeFiles(files, [`--s3-ca-file=${storeFolder(name)}/${AUTHORITY_KEY}`]);
}

function keysMount({ credentialsSecretRef: ref }: Bucket): StoreMount | undefined {
  if (!ref) return undefined;
  const name = "s3-credentials";
  const files: StoreFiles = { name, kind: "Secret", objectName: ref.name, keys: Object.values(CREDENTIAL_KEYS) };
  return storeFiles(files, [`--s3-credentials-folder=${storeFolder(name)}`]);
}

function proxyLoginMount({ proxy }: Bucket): StoreMount | undefined {
  const ref = proxy?.credentialsSecretRef;
  if (!ref) return undefined;
  const name = "s3-proxy";
  const files: StoreFiles = { name, kind: "Secret", objectName: ref.name, keys: Object.values(PROXY_KEYS) };
  return storeFiles(files, [`--s3-proxy-credentials-folder=${storeFolder(name)}`]);
}

/** A cloud's webhook mounts a token by itself, other servers need one of ours. The API server's own stays away from both. */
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
