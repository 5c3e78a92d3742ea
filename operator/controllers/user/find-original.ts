import { keyText } from "../../kube/object-key.ts";
import { parseSnapshotKey } from "../../types/backup/backup-layout.ts";
import { ancestorsOf } from "../../types/cluster/ancestors.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { incarnationOf, isFirstIncarnation } from "../../types/cluster/incarnation.ts";
import type { ControllerDependencies } from "../controller-dependencies.ts";

/**
 * Finds the cluster whose backup a new cluster has started from, or the one that continues it under the same name. A name
 * alone proves nothing: an unrelated cluster may have it, as in another Kubernetes.
 */
export function findOriginal(
  { informers }: Pick<ControllerDependencies, "informers">,
  copy: EtcdCluster,
): EtcdCluster | undefined {
  const { restore, adopt } = copy.spec.bootstrap ?? {};
  const location = restore && parseSnapshotKey(restore.key);
  if (!location || adopt !== undefined || !isFirstIncarnation(incarnationOf(copy))) return undefined;
  // The key of a snapshot that was built from the archive has neither the cluster's UID nor its namespace.
  const backup = informers.backups.get(keyText({ namespace: copy.metadata.namespace, name: location.backup }));
  const rebuilt = backup?.status?.key === restore.key ? backup : undefined;
  const uid = rebuilt?.status?.clusterUID ?? location.clusterUid;
  const namespace = rebuilt?.spec.fromArchive?.namespace ?? location.namespace;
  const named = informers.clusters.get(keyText({ namespace, name: location.cluster }));
  if (!named || named.metadata.uid === copy.metadata.uid) return undefined;
  const ancestors = (ancestorsOf(named) ?? []).map(({ id }) => id);
  return [named.metadata.uid, named.spec.bootstrap?.adopt, ...ancestors].includes(uid) ? named : undefined;
}
