import { keyOf } from "../../kube/object-key.ts";
import type { WorkQueue } from "../../kube/work-queue.ts";
import type { Informers } from "../informers.ts";
import { BY_ACCOUNT, BY_CLUSTER_OF_USER } from "./user-indexes.ts";

/**
 * Connects the informers to the EtcdUser work queue. An EtcdUser is queued when it, its Secret or its cluster changes.
 * It is also queued when another EtcdUser with the same etcd user name changes.
 */
export function feedUserQueue({ users, clusters, secrets }: Informers, queue: Pick<WorkQueue, "add">): void {
  const enqueueUsers = (index: string, value: string): void => {
    for (const user of users.byIndex(index, value)) queue.add(keyOf(user));
  };
  users.onChange((key) => queue.add(key));
  users.onIndexChange(BY_ACCOUNT, (account) => enqueueUsers(BY_ACCOUNT, account));
  secrets.onChange((key) => {
    if (users.get(key)) queue.add(key);
  });
  // This also covers new certificates, because they change the cluster's status.
  clusters.onChange((key) => enqueueUsers(BY_CLUSTER_OF_USER, key));
}
