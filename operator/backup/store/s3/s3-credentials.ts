import { join } from "node:path";
import { CREDENTIAL_KEYS } from "../../../types/store/etcd-backup-store.ts";
import { awaitMounted } from "../../mounts/await-mounted.ts";
import { JobError } from "../../job/job-error.ts";
import type { JobDependencies } from "../../job/job-dependencies.ts";
import { readMountedText } from "../../mounts/mounted-text.ts";

/** The access keys for a bucket. */
export interface S3Credentials {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
}

/** Reads a bucket's access keys from the folder where the kubelet has mounted the store's Secret. */
export async function readMountedCredentials(dependencies: JobDependencies, folder: string): Promise<S3Credentials> {
  const keys = await awaitMounted(dependencies, folder, async () => {
    const accessKeyId = await readMountedText(dependencies.disk, join(folder, CREDENTIAL_KEYS.accessKeyId));
    const secretAccessKey = await readMountedText(dependencies.disk, join(folder, CREDENTIAL_KEYS.secretAccessKey));
    return accessKeyId === undefined && secretAccessKey === undefined ? undefined : { accessKeyId, secretAccessKey };
  });
  if (!keys) {
    throw new JobError(
      "ReferenceNotFound",
      "the store's credentials are missing: create the Secret named in the store's spec.s3.credentialsSecretRef",
    );
  }
  const { accessKeyId, secretAccessKey } = keys;
  if (accessKeyId && secretAccessKey) return { accessKeyId, secretAccessKey };
  throw new JobError(
    "StoreRefused",
    "the store's credentials are incomplete: its Secret needs non-empty accessKeyId and secretAccessKey",
  );
}
