import { LABELS } from "#/operator/types/names.ts";
import type { EtcdBackup } from "#/operator/types/backup/etcd-backup.ts";
import type { EtcdCluster } from "#/operator/types/cluster/etcd-cluster.ts";
import { waitUntil } from "#/test/support/time/wait-until.ts";
import type { Claim, KubeEvent, List, Pod, Secret, StatefulSet } from "./kube-objects.ts";
import type { KubeReader } from "./kube-reader.ts";

/** Reads the objects in a scenario's namespace. */
export class NamespaceObjects {
  readonly #reader: KubeReader;
  readonly #namespace: string;

  constructor(reader: KubeReader, namespace: string) {
    this.#reader = reader;
    this.#namespace = namespace;
  }

  cluster(name: string): Promise<EtcdCluster | undefined> {
    return this.custom<EtcdCluster>("etcdclusters", name);
  }

  /** Returns one of Kvorum's custom resources. */
  custom<T>(plural: string, name: string): Promise<T | undefined> {
    return this.#reader.find<T>(`/apis/kvorum.io/v1alpha1/namespaces/${this.#namespace}/${plural}/${name}`);
  }

  async backups(): Promise<readonly EtcdBackup[]> {
    const path = `/apis/kvorum.io/v1alpha1/namespaces/${this.#namespace}/etcdbackups`;
    return (await this.#reader.get<List<EtcdBackup>>(path)).items;
  }

  statefulSet(name: string): Promise<StatefulSet | undefined> {
    return this.#reader.find<StatefulSet>(`/apis/apps/v1/namespaces/${this.#namespace}/statefulsets/${name}`);
  }

  secret(name: string): Promise<Secret | undefined> {
    return this.#reader.find<Secret>(`/api/v1/namespaces/${this.#namespace}/secrets/${name}`);
  }

  /** Returns the pods of the cluster's members. */
  async pods(cluster: string): Promise<readonly Pod[]> {
    const { items } = await this.#reader.get<List<Pod>>(this.#clusterListPath("pods", cluster));
    return items.filter(({ metadata }) => metadata.labels?.["app.kubernetes.io/component"] === "member");
  }

  /** Returns the pods of all Jobs. */
  async jobPods(): Promise<readonly Pod[]> {
    const path = `/api/v1/namespaces/${this.#namespace}/pods?labelSelector=job-name`;
    return (await this.#reader.get<List<Pod>>(path)).items;
  }

  async claims(cluster: string): Promise<readonly Claim[]> {
    return (await this.#reader.get<List<Claim>>(this.#clusterListPath("persistentvolumeclaims", cluster))).items;
  }

  /** Returns the events about an object with a reason, oldest first. */
  async events(regarding: string, reason: string): Promise<readonly KubeEvent[]> {
    const path = `/apis/events.k8s.io/v1/namespaces/${this.#namespace}/events`;
    return (await this.#reader.get<List<KubeEvent>>(path)).items
      .filter((event) => event.regarding?.name === regarding && event.reason === reason)
      .toSorted((a, b) => eventTimestamp(a).localeCompare(eventTimestamp(b)));
  }

  /** Waits for `atLeast` such events, because the operator sends an event after it has written the status. */
  waitForEvents(regarding: string, reason: string, atLeast = 1): Promise<readonly KubeEvent[]> {
    return waitUntil(`${regarding} has ${atLeast} or more events ${reason}`, async () => {
      const events = await this.events(regarding, reason);
      return events.length >= atLeast && events;
    });
  }

  #clusterListPath(plural: string, cluster: string): string {
    const selector = encodeURIComponent(`${LABELS.cluster}=${cluster}`);
    return `/api/v1/namespaces/${this.#namespace}/${plural}?labelSelector=${selector}`;
  }
}

function eventTimestamp({ eventTime, metadata }: KubeEvent): string {
  return eventTime ?? metadata.creationTimestamp ?? "";
}
