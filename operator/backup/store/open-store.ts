import { JobError } from "../job/job-error.ts";
import type { JobDependencies } from "../job/job-dependencies.ts";
import type { ObjectStore } from "./object-store.ts";
import { readMountedCA } from "../mounts/mounted-ca.ts";
import { readMountedProxy } from "../mounts/mounted-proxy.ts";
import type { AzureFlags } from "./azure/open-azure-store.ts";
import { PrefixedStore } from "./prefixed-store.ts";
import { readMountedCredentials } from "./s3/s3-credentials.ts";
import type { S3Options } from "./s3/s3-store.ts";
import type { StoreNetwork } from "./store-agents.ts";
import { VolumeStore } from "./volume-store.ts";

/** The flags that configure a command's store. */
export interface StoreFlags extends AzureFlags {
  /** `s3://bucket/prefix`, `az://container/prefix` or `file:///folder`. */
  readonly store: string;
  readonly s3Endpoint?: string | undefined;
  readonly s3Region?: string | undefined;
  readonly s3ForcePathStyle?: boolean | undefined;
  /** The STS server that issues credentials in exchange for the token in `s3TokenFile`. */
  readonly s3StsEndpoint?: string | undefined;
  readonly s3TokenFile?: string | undefined;
  /** The file with the PEM CA certificates that verify the endpoint. Defaults to the well-known CAs. */
  readonly s3CaFile?: string | undefined;
  /** The folder with the bucket's access keys, one per file. If undefined, other sources of credentials are used. */
  readonly s3CredentialsFolder?: string | undefined;
  readonly s3Proxy?: string | undefined;
  readonly s3NoProxy?: string | undefined;
  readonly s3ProxyCredentialsFolder?: string | undefined;
  /** The file with the keys that encrypt stored objects. If undefined, objects are not encrypted. */
  readonly encryptionKeyFile?: string | undefined;
}

/**
 * Opens the store that the flags describe. Keys are relative to its prefix. Throws a JobError if the flags do not
 * describe a valid store.
 */
export async function openStore(flags: StoreFlags, dependencies: JobDependencies): Promise<ObjectStore> {
  const [, folder] = /^file:\/\/(\/.*)$/.exec(flags.store) ?? [];
  if (folder !== undefined) return new VolumeStore(dependencies.disk, folder, dependencies.freeBytes);
  const [, scheme, name, path = ""] = /^(s3|az):\/\/([^/]+)(\/.*)?$/.exec(flags.store) ?? [];
  if (name === undefined) {
    const validFormats = "s3://bucket/prefix, az://container/prefix or file:///directory";
    throw new JobError("InvalidArguments", `--store=${flags.store}: use ${validFormats}`);
  }
  const open = scheme === "s3" ? openS3Store : (await import("./azure/open-azure-store.ts")).openAzureStore;
  const store = await open(name, flags, dependencies);
  const prefix = path.split("/").filter((segment) => segment !== "");
  return prefix.length === 0 ? store : new PrefixedStore(store, `${prefix.join("/")}/`);
}

async function openS3Store(bucket: string, flags: StoreFlags, dependencies: JobDependencies): Promise<ObjectStore> {
  const { s3CaFile } = flags;
  const ca = s3CaFile === undefined ? undefined : await readMountedCA(dependencies, "s3", s3CaFile);
  const proxy = { url: flags.s3Proxy, noProxy: flags.s3NoProxy, folder: flags.s3ProxyCredentialsFolder };
  const network = { ca, proxy: await readMountedProxy(dependencies, "s3", proxy) };
  // Load the SDK on demand, because loading it takes longer than storing a small backup.
  const { S3Store } = await import("./s3/s3-store.ts");
  return new S3Store(
    {
      bucket,
      endpoint: flags.s3Endpoint,
      region: flags.s3Region,
      forcePathStyle: flags.s3ForcePathStyle ?? false,
      credentials: await resolveS3Credentials(flags, network, dependencies),
      ...network,
    },
    dependencies,
  );
}

/** Returns the credentials that the flags specify, or undefined to let the SDK find its own. */
async function resolveS3Credentials(
  { s3CredentialsFolder, s3StsEndpoint, s3TokenFile }: StoreFlags,
  network: StoreNetwork,
  dependencies: JobDependencies,
): Promise<S3Options["credentials"]> {
  if (s3CredentialsFolder !== undefined) return readMountedCredentials(dependencies, s3CredentialsFolder);
  if (s3StsEndpoint === undefined || s3TokenFile === undefined) return undefined;
  const { tokenCredentials } = await import("./s3/token-credentials.ts");
  return tokenCredentials(dependencies.disk, { stsEndpoint: s3StsEndpoint, tokenFile: s3TokenFile, ...network });
}

/** Returns an object's URI for users and other tools, such as `s3://bucket/prefix/key` or `file:///folder/key`. */
export function objectUri({ store }: StoreFlags, key: string): string {
  return `${store.replace(/(?<!\/)\/+$/, "")}/${key}`;
}
