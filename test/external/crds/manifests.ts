/** An object as a user writes it. */
export interface Manifest {
  readonly apiVersion: string;
  readonly kind: string;
  readonly metadata: { readonly name: string; readonly labels?: Readonly<Record<string, string>> };
  readonly spec?: unknown;
}

const manifest = (kind: string, name: string, spec: unknown): Manifest => ({
  apiVersion: "kvorum.io/v1alpha1",
  kind,
  metadata: { name },
  spec,
});

/** Returns an EtcdCluster with the given spec. */
export const cluster = (spec: unknown, name = "x"): Manifest => manifest("EtcdCluster", name, spec);

/** Returns an EtcdBackup of cluster x to store s. `spec` adds or overrides fields. */
export const backup = (spec: object = {}, name = "b"): Manifest =>
  manifest("EtcdBackup", name, { clusterRef: { name: "x" }, storeRef: { name: "s" }, ...spec });

/** Returns an hourly EtcdBackupSchedule of cluster x to store s. `spec` adds or overrides fields. */
export const schedule = (spec: object = {}, name = "h"): Manifest =>
  manifest("EtcdBackupSchedule", name, {
    clusterRef: { name: "x" },
    storeRef: { name: "s" },
    schedule: "0 * * * *",
    ...spec,
  });

/** Returns an EtcdBackupStore with the given spec. */
export const store = (spec: unknown, name = "s"): Manifest => manifest("EtcdBackupStore", name, spec);

/** Returns an EtcdBackupStore in an S3 bucket. `s3` adds or overrides fields. */
export const bucket = (s3: object = {}, name = "s"): Manifest =>
  store({ s3: { bucket: "backups", credentialsSecretRef: { name: "keys" }, ...s3 } }, name);

/** Returns an EtcdBackupStore in an Azure container. `azure` adds or overrides fields. */
export const container = (azure: object = {}, name = "s"): Manifest =>
  store({ azure: { account: "acme", container: "backups", credentialsSecretRef: { name: "key" }, ...azure } }, name);

/** Returns an EtcdBackupStore on a volume. `claim` adds or overrides fields. */
export const volume = (claim: object = {}, name = "s"): Manifest =>
  store({ persistentVolumeClaim: { claimName: "backups", ...claim } }, name);

/** Returns an EtcdRestore of backup b into cluster y. `spec` adds or overrides fields. */
export const restore = (spec: object = {}, name = "r"): Manifest =>
  manifest("EtcdRestore", name, { source: { backupRef: { name: "b" } }, clusterName: "y", ...spec });

/** Returns an EtcdUser of cluster x. `spec` adds or overrides fields. */
export const user = (spec: object = {}, name = "u"): Manifest =>
  manifest("EtcdUser", name, { clusterRef: { name: "x" }, ...spec });
