import { join } from "node:path";
import { PROXY_KEYS } from "../../types/store/etcd-backup-store.ts";
import { awaitMounted } from "./await-mounted.ts";
import { JobError } from "../job/job-error.ts";
import type { JobDependencies } from "../job/job-dependencies.ts";
import { readMountedText } from "./mounted-text.ts";
import type { StoreProxy } from "../store/store-agents.ts";

/** The flags that configure a command's proxy. */
export interface ProxyFlags {
  readonly url: string | undefined;
  readonly noProxy: string | undefined;
  /** The folder that holds the proxy's username and password. */
  readonly folder: string | undefined;
}

/**
 * Returns the store's proxy, or undefined if it has none. The credentials come from the folder where the kubelet has
 * mounted their Secret.
 */
export async function readMountedProxy(
  dependencies: JobDependencies,
  field: "s3" | "azure",
  flags: ProxyFlags,
): Promise<StoreProxy | undefined> {
  const { noProxy = "", folder } = flags;
  if (flags.url === undefined) return undefined;
  const url = URL.parse(flags.url);
  if (url?.protocol !== "http:" && url?.protocol !== "https:")
    throw new JobError("InvalidArguments", `--${field}-proxy is not a URL: use the form http://host:port`);
  if (folder === undefined) return { url: url.href, noProxy };
  const credentials = await awaitMounted(dependencies, folder, async () => {
    const username = await readMountedText(dependencies.disk, join(folder, PROXY_KEYS.username));
    const password = await readMountedText(dependencies.disk, join(folder, PROXY_KEYS.password));
    return username === undefined || password === undefined ? undefined : { username, password };
  });
  if (!credentials) {
    throw new JobError(
      "ReferenceNotFound",
      `the proxy credentials are missing: create the Secret named in the store's spec.${field}.proxy.credentialsSecretRef, with the keys username and password`,
    );
  }
  url.username = encodeURIComponent(credentials.username);
  url.password = encodeURIComponent(credentials.password);
  return { url: url.href, noProxy };
}
