import { backupScheduleKind, backupStoreKind } from "../kube/kvorum-kinds.ts";
import { PluginError } from "./plugin-error.ts";
import type { Session } from "./session.ts";

export const STORE_HELP = "the EtcdBackupStore (default: that of the cluster's schedule, or the only one)";

/**
 * Returns the name of the store to use for a cluster. It prefers the `requested` store, then the store of the cluster's
 * schedules, and then the only store in the namespace.
 */
export async function chooseStore(
  session: Session,
  cluster: string,
  requested: string | undefined,
  flag = "--store",
): Promise<string> {
  const stores = (await session.list(backupStoreKind)).map(({ metadata }) => metadata.name);
  if (stores.length === 0)
    throw new PluginError(
      `the namespace ${session.namespace} has no EtcdBackupStore: create one as in docs/operator/backup.md`,
    );
  const [candidate, ...others] =
    requested === undefined ? await candidateStores(session, cluster, stores) : [requested];
  if (candidate !== undefined && others.length === 0 && stores.includes(candidate)) return candidate;
  const cause = requested === undefined ? "there are several stores" : `there is no EtcdBackupStore ${requested}`;
  throw new PluginError(`${cause}: set ${flag} to one of ${stores.join(", ")}`);
}

async function candidateStores(
  session: Session,
  cluster: string,
  stores: readonly string[],
): Promise<readonly string[]> {
  const schedules = (await session.list(backupScheduleKind)).filter(({ spec }) => spec.clusterRef.name === cluster);
  const scheduled = stores.filter((store) => schedules.some(({ spec }) => spec.storeRef.name === store));
  return scheduled.length > 0 ? scheduled : stores;
}
