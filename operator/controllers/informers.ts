import type { Clock } from "../kube/clock.ts";
import { Informer, type DeletionHandler } from "../kube/informer.ts";
import type { KubeClient } from "../kube/kube-client.ts";
import type { KubeError } from "../kube/kube-error.ts";
import {
  claimKind,
  configMapKind,
  disruptionBudgetKind,
  jobKind,
  limitRangeKind,
  networkPolicyKind,
  podKind,
  secretKind,
  serviceAccountKind,
  serviceKind,
  statefulSetKind,
} from "../kube/kinds.ts";
import type { KubeObject } from "../kube/kube-object.ts";
import {
  backupKind,
  backupScheduleKind,
  backupStoreKind,
  clusterKind,
  restoreKind,
  userKind,
} from "../kube/kvorum-kinds.ts";
import type { IndexFunction } from "../kube/object-cache.ts";
import { keyText } from "../kube/object-key.ts";
import type { ResourceKind } from "../kube/resource-kind.ts";
import { FIELD_MANAGER, LABELS } from "../types/names.ts";
import { BACKUP_INDEXES, JOB_INDEXES, RESTORE_INDEXES, SCHEDULE_INDEXES } from "./backup/backup-indexes.ts";
import { USER_INDEXES } from "./user/user-indexes.ts";

/** The index of the objects that belong to a cluster, keyed by the cluster's `namespace/name`. */
export const BY_CLUSTER = "cluster";

/** The index of the LimitRanges. */
export const BY_NAMESPACE = "namespace";

export interface InformerSettings {
  readonly client: KubeClient;
  /** The namespaces to watch. Undefined means all. */
  readonly namespaces: readonly string[] | undefined;
  readonly resyncPeriodMs: number;
  readonly clock: Clock;
  readonly random: () => number;
  readonly onProblem: (kind: string, problem: string, error: KubeError) => void;
}

type Indexes<T> = Readonly<Record<string, IndexFunction<T>>>;

/**
 * The informers (caches that a watch keeps current) for every kind that the controllers read. For built-in Kubernetes
 * kinds other than LimitRange, they hold only the objects that carry one of the operator's labels.
 */
export class Informers {
  readonly clusters;
  readonly backups;
  readonly schedules;
  readonly stores;
  readonly restores;
  readonly users;
  readonly statefulSets;
  readonly pods;
  readonly claims;
  readonly services;
  readonly configMaps;
  readonly serviceAccounts;
  readonly disruptionBudgets;
  readonly networkPolicies;
  readonly secrets;
  /** Secrets with user-provided CAs. A label on each names its cluster. */
  readonly providedCAs;
  /** Secrets with user-provided certificates, labeled in the same way. */
  readonly providedCertificates;
  readonly jobs;
  readonly limitRanges;
  readonly #all: readonly Pick<Informer<KubeObject>, "start" | "stop" | "onDelete" | "synced" | "hasSynced">[];

  constructor(settings: InformerSettings) {
    const watchAll = <T extends KubeObject>(kind: ResourceKind<T>, indexes: Indexes<T> = {}): Informer<T> =>
      createInformer(settings, kind, undefined, indexes);
    const watchManaged = <T extends KubeObject>(kind: ResourceKind<T>, indexes: Indexes<T> = {}): Informer<T> =>
      createInformer(settings, kind, `${LABELS.managedBy}=${FIELD_MANAGER}`, indexes);
    this.clusters = watchAll(clusterKind);
    this.backups = watchAll(backupKind, BACKUP_INDEXES);
    this.schedules = watchAll(backupScheduleKind, SCHEDULE_INDEXES);
    this.stores = watchAll(backupStoreKind);
    this.restores = watchAll(restoreKind, RESTORE_INDEXES);
    this.users = watchAll(userKind, USER_INDEXES);
    this.statefulSets = watchManaged(statefulSetKind);
    this.pods = watchManaged(podKind, JOB_INDEXES);
    this.claims = watchManaged(claimKind);
    this.services = watchManaged(serviceKind);
    this.configMaps = watchManaged(configMapKind);
    this.serviceAccounts = watchManaged(serviceAccountKind);
    this.disruptionBudgets = watchManaged(disruptionBudgetKind);
    this.networkPolicies = watchManaged(networkPolicyKind);
    this.secrets = watchManaged(secretKind);
    const watchProvided = (label: string) =>
      createInformer(settings, secretKind, label, { [BY_CLUSTER]: (secret) => clusterKeysFromLabel(secret, label) });
    this.providedCAs = watchProvided(LABELS.authorityOf);
    this.providedCertificates = watchProvided(LABELS.certificateOf);
    this.jobs = watchManaged(jobKind, JOB_INDEXES);
    this.limitRanges = watchAll(limitRangeKind, { [BY_NAMESPACE]: ({ metadata }) => [metadata.namespace ?? ""] });
    this.#all = [
      this.clusters,
      this.backups,
      this.schedules,
      this.stores,
      this.restores,
      this.users,
      this.statefulSets,
      this.pods,
      this.claims,
      this.services,
      this.configMaps,
      this.serviceAccounts,
      this.disruptionBudgets,
      this.networkPolicies,
      this.secrets,
      this.providedCAs,
      this.providedCertificates,
      this.jobs,
      this.limitRanges,
    ];
  }

  start(): void {
    for (const informer of this.#all) informer.start();
  }

  stop(): void {
    for (const informer of this.#all) informer.stop();
  }

  /** Registers a handler for the deleted objects of every kind. */
  onDelete(handler: DeletionHandler): void {
    for (const informer of this.#all) informer.onDelete(handler);
  }

  get hasSynced(): boolean {
    return this.#all.every(({ hasSynced }) => hasSynced);
  }

  /** Resolves when every cache has synced. Until then, an object that is missing from a cache may still exist. */
  async synced(): Promise<void> {
    await Promise.all(this.#all.map((informer) => informer.synced()));
  }
}

function createInformer<T extends KubeObject>(
  { client, namespaces, resyncPeriodMs, clock, random, onProblem }: InformerSettings,
  kind: ResourceKind<T>,
  labelSelector: string | undefined,
  indexes: Indexes<T>,
): Informer<T> {
  return new Informer<T>({
    client,
    kind,
    namespaces,
    ...(labelSelector !== undefined && { labelSelector }),
    indexes: { [BY_CLUSTER]: clusterIndexKeys, ...indexes },
    resyncPeriodMs,
    clock,
    random,
    onProblem: (problem, error) => onProblem(kind.plural, problem, error),
  });
}

function clusterIndexKeys(object: KubeObject): readonly string[] {
  return clusterKeysFromLabel(object, LABELS.cluster);
}

function clusterKeysFromLabel({ metadata: { namespace = "", labels } }: KubeObject, label: string): readonly string[] {
  const name = labels?.[label];
  return name === undefined ? [] : [keyText({ namespace, name })];
}
