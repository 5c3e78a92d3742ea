import { join } from "node:path";
import { AZURE_ACCOUNT_KEY } from "../../../types/store/etcd-backup-store.ts";
import { awaitMounted } from "../../mounts/await-mounted.ts";
import { azureIdentity } from "./azure-identity.ts";
import { AzureStore } from "./azure-store.ts";
import { JobError } from "../../job/job-error.ts";
import type { JobDependencies } from "../../job/job-dependencies.ts";
import { readMountedCA } from "../../mounts/mounted-ca.ts";
import { readMountedProxy } from "../../mounts/mounted-proxy.ts";
import { readMountedText } from "../../mounts/mounted-text.ts";

/** The flags that describe a store in Azure. */
export interface AzureFlags {
  readonly azureAccount?: string | undefined;
  readonly azureEndpoint?: string | undefined;
  /** The folder that holds the account key. If undefined, the Job uses its workload identity. */
  readonly azureCredentialsFolder?: string | undefined;
  readonly azureCaFile?: string | undefined;
  readonly azureProxy?: string | undefined;
  readonly azureNoProxy?: string | undefined;
  readonly azureProxyCredentialsFolder?: string | undefined;
}

/** Opens a container with the settings and the mounted files that the flags name. */
export async function openAzureStore(
  container: string,
  flags: AzureFlags,
  dependencies: JobDependencies,
): Promise<AzureStore> {
  const { azureAccount: account, azureEndpoint: endpoint, azureCredentialsFolder: folder, azureCaFile } = flags;
  if (account === undefined) throw new JobError("InvalidArguments", "a store in Azure needs --azure-account");
  const proxy = { url: flags.azureProxy, noProxy: flags.azureNoProxy, folder: flags.azureProxyCredentialsFolder };
  const network = {
    ca: azureCaFile === undefined ? undefined : await readMountedCA(dependencies, "azure", azureCaFile),
    proxy: await readMountedProxy(dependencies, "azure", proxy),
  };
  const credential =
    folder === undefined ? azureIdentity(network) : { accountKey: await readMountedAccountKey(dependencies, folder) };
  return new AzureStore({ account, container, endpoint, credential, ...network }, dependencies);
}

async function readMountedAccountKey(dependencies: JobDependencies, folder: string): Promise<string> {
  const key = await awaitMounted(dependencies, folder, () =>
    readMountedText(dependencies.disk, join(folder, AZURE_ACCOUNT_KEY)),
  );
  if (key === undefined) {
    const advice = `create the Secret named in the store's spec.azure.credentialsSecretRef, with the key ${AZURE_ACCOUNT_KEY}`;
    throw new JobError("ReferenceNotFound", `the store's credentials are missing: ${advice}`);
  }
  if (/^[A-Z0-9+/]+={0,2}$/i.test(key)) return key;
  throw new JobError(
    "StoreRefused",
    `${AZURE_ACCOUNT_KEY} in the store's Secret is not an account key: use the base64 text that Azure shows, not a connection string or a SAS token`,
  );
}
