import { isFault } from "../../kube/kube-error.ts";
import { backupStoreKind } from "../../kube/kvorum-kinds.ts";
import { keyOf } from "../../kube/object-key.ts";
import { patchStatus } from "../../kube/patch-status.ts";
import { describeDestination, storeStatus } from "../../plan/store/store-status.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { EVENT_REASONS } from "../../types/event-reason.ts";
import type { EtcdBackupStore } from "../../types/store/etcd-backup-store.ts";
import type { EtcdBackupStoreStatus } from "../../types/store/store-status.ts";
import { BY_STORE } from "../backup/backup-indexes.ts";
import type { ControllerDependencies } from "../controller-dependencies.ts";

/** Reconciles the store with this key (`namespace/name`). */
export async function reconcileStore(dependencies: ControllerDependencies, key: string): Promise<undefined> {
  const store = dependencies.informers.stores.get(key);
  if (store) await recordStore(dependencies, store);
}

/** Writes a store's status, reports a changed destination, and returns that status. */
export async function recordStore(
  dependencies: ControllerDependencies,
  store: EtcdBackupStore,
): Promise<EtcdBackupStoreStatus> {
  const { client, informers, clock, logger, checksStoresSinceMs } = dependencies;
  const status = storeStatus(store, checksStoresSinceMs, clock.unixMs());
  try {
    await patchStatus(client, backupStoreKind, store, status, informers.stores);
  } catch (error) {
    // A Role or a CRD that lags behind the operator must not stop the backups.
    if (!isFault(error, "Forbidden", "NotFound")) throw error;
    logger.warn("cannot write the status of a store: check that the Role and the CRDs are up to date", { error });
  }
  const from = store.status?.destination;
  if (from !== status.destination) reportDestination(dependencies, store, clustersUsing(dependencies, store), from);
  return status;
}

/** Warns on a store and on these clusters if their backups have had another destination. */
export function reportDestination(
  { events }: ControllerDependencies,
  store: EtcdBackupStore,
  clusters: readonly EtcdCluster[],
  from: string | undefined,
): void {
  const to = describeDestination(store.spec);
  if (from === undefined || from === to) return;
  const reason = "BackupDestinationChanged";
  const note = `backups to EtcdBackupStore ${store.metadata.name} go to ${to}. They went to ${from}`;
  // In a group of its own, no flood of other events can displace this one.
  const event = { type: EVENT_REASONS[reason].type, reason, action: "RecordStore", note, rateLimitGroup: "stores" };
  for (const regarding of [store, ...clusters]) events.emit({ ...event, regarding });
}

function clustersUsing({ informers }: ControllerDependencies, store: EtcdBackupStore): readonly EtcdCluster[] {
  const { name, namespace } = store.metadata;
  const users = [informers.schedules, informers.backups].flatMap((cache) =>
    cache.byIndex(BY_STORE, keyOf(store)).map(({ spec }) => spec.clusterRef.name),
  );
  return informers.clusters
    .list()
    .filter(({ metadata }) => metadata.namespace === namespace)
    .filter(
      ({ metadata, spec: { finalBackup, recovery } }) =>
        users.includes(metadata.name) || [finalBackup?.storeRef.name, recovery?.storeRef?.name].includes(name),
    );
}
