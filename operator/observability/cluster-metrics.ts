import type { LabelledValue, Registry } from "./registry.ts";

/** The metric values of one cluster. An undefined value has no series. */
export interface ClusterSample {
  /**
   * Unix time at which these values were observed. The metric `kvorum_cluster_last_look_timestamp_seconds` calls an
   * observation a "look".
   */
  readonly observedAtSeconds?: number;
  /** The desired number of members, which is exported as `kvorum_cluster_wanted_members`. */
  readonly desiredMembers?: number;
  readonly readyMembers?: number;
  readonly voters?: number;
  readonly learners?: number;
  readonly standbyLagRevisions?: number;
  /** Unix time at which the standby was last seen level with the primary. */
  readonly standbySyncSeconds?: number;
  /** Unix time of the newest backup that has been verified. */
  readonly lastBackupSeconds?: number;
  /** Unix time at which the next backup after that one is due. */
  readonly backupDueSeconds?: number;
  /** Unix time at which the cluster's oldest backup schedule was created. */
  readonly scheduleCreatedSeconds?: number;
  /** How long the cluster may have had writes that are not yet in its archive, the continuous backup of its changes. */
  readonly archiveLagSeconds?: number;
  /** The worst status of the Restorable condition among the cluster's backup schedules. */
  readonly restorable?: ConditionSample["status"];
  /** Unix time of the last successful rehearsal, which is a test restore of a backup in a throwaway Job. */
  readonly lastRehearsalSeconds?: number;
  /** Unix time of the earliest expiry among the cluster's certificates. */
  readonly certificateExpirySeconds?: number;
  /** The number of EtcdUsers whose Secret gives full access against the owner's intent. */
  readonly unenforcedUsers?: number;
  readonly conditions: readonly ConditionSample[];
  readonly members: readonly MemberSample[];
}

/** The metric values of one condition. */
export interface ConditionSample {
  readonly type: string;
  readonly status: "True" | "False" | "Unknown";
  readonly reason: string;
}

/** The metric values of one member. */
export interface MemberSample {
  readonly name: string;
  /** Both are undefined while the operator cannot reach a member whose pod is ready. */
  readonly isLeader?: boolean;
  readonly isHealthy?: boolean;
  readonly dbSizeBytes?: number;
  readonly dbSizeInUseBytes?: number;
}

/** A sample, and the cluster that it describes. */
export interface LabelledSample {
  readonly labels: Readonly<Record<"namespace" | "cluster", string>>;
  readonly sample: ClusterSample;
}

type AddClusterGauge = (name: string, help: string, read: (sample: ClusterSample) => number | undefined) => void;

const CONDITION_VALUES = { True: 1, False: 0, Unknown: -1 } as const;

/**
 * The per-cluster gauges, `kvorum_cluster_*`. They are updated each time a cluster is observed, and removed by
 * `forget`.
 */
export class ClusterMetrics {
  readonly #clusters = new Map<string, LabelledSample>();
  #externalSamples: () => readonly LabelledSample[] = () => [];
  /** The samples of the current scrape, which all gauges share. */
  #scrapeSamples: readonly LabelledSample[] = [];

  constructor(registry: Registry) {
    registry.beforeScrape(() => {
      this.#scrapeSamples = [...this.#clusters.values(), ...this.#externalSamples()];
    });
    const clusterLabels = ["namespace", "cluster"];
    const addClusterGauge: AddClusterGauge = (name, help, read) =>
      registry.callbackGauge(name, help, () => this.#collectValues(read), clusterLabels);
    addClusterGauge(
      "kvorum_cluster_last_look_timestamp_seconds",
      "Unix time at which the operator last observed the cluster. The cluster's other series date from that time.",
      (sample) => sample.observedAtSeconds,
    );
    addClusterGauge("kvorum_cluster_wanted_members", "Desired number of members.", (sample) => sample.desiredMembers);
    addClusterGauge(
      "kvorum_cluster_ready_members",
      "Number of members whose pod is ready.",
      (sample) => sample.readyMembers,
    );
    addClusterGauge("kvorum_cluster_voters", "Number of voting members.", (sample) => sample.voters);
    addClusterGauge("kvorum_cluster_learners", "Number of learners.", (sample) => sample.learners);
    addBackupGauges(addClusterGauge);
    addClusterGauge(
      "kvorum_cluster_certificate_expiry_timestamp_seconds",
      "Unix time at which the first of the cluster's certificates expires unless it is renewed.",
      (sample) => sample.certificateExpirySeconds,
    );
    addClusterGauge(
      "kvorum_cluster_standby_lag_revisions",
      "Number of revisions by which the standby's newest member is behind the primary.",
      (sample) => sample.standbyLagRevisions,
    );
    addClusterGauge(
      "kvorum_cluster_standby_last_sync_timestamp_seconds",
      "Unix time at which the standby was last seen level with the primary.",
      (sample) => sample.standbySyncSeconds,
    );
    addClusterGauge(
      "kvorum_cluster_unenforced_users",
      "Number of EtcdUsers that have a Secret while authentication is off, unless spec.auth.enabled is false.",
      (sample) => sample.unenforcedUsers,
    );
    this.#addConditionGauges(registry, clusterLabels);
    this.#addMemberGauges(registry, [...clusterLabels, "member"]);
  }

  #addConditionGauges(registry: Registry, clusterLabels: readonly string[]): void {
    registry.callbackGauge(
      "kvorum_cluster_condition",
      "Status of the cluster's conditions: 1 is True, 0 is False, -1 is Unknown.",
      () => this.#collectSeries(({ conditions }) => conditionSeries(conditions)),
      [...clusterLabels, "type"],
    );
    registry.callbackGauge(
      "kvorum_cluster_condition_reason",
      "1 for the current reason of each of the cluster's conditions.",
      () => this.#collectSeries(({ conditions }) => reasonSeries(conditions)),
      [...clusterLabels, "type", "reason"],
    );
  }

  #addMemberGauges(registry: Registry, labelNames: readonly string[]): void {
    const addMemberGauge = (name: string, help: string, read: (sample: MemberSample) => number | undefined): void =>
      registry.callbackGauge(
        name,
        help,
        () => this.#collectSeries(({ members }) => memberSeries(members, read)),
        labelNames,
      );
    addMemberGauge("kvorum_cluster_member_leader", "1 if the member is the leader.", ({ isLeader }) =>
      flagValue(isLeader),
    );
    addMemberGauge("kvorum_cluster_member_healthy", "1 if the member serves a linearizable read.", ({ isHealthy }) =>
      flagValue(isHealthy),
    );
    addMemberGauge(
      "kvorum_cluster_member_db_size_bytes",
      "Size of the member's database in bytes.",
      ({ dbSizeBytes }) => dbSizeBytes,
    );
    addMemberGauge(
      "kvorum_cluster_member_db_size_in_use_bytes",
      "Size of the member's database that is in use, in bytes.",
      ({ dbSizeInUseBytes }) => dbSizeInUseBytes,
    );
  }

  /** Stores the latest sample of a cluster. */
  set(namespace: string, name: string, sample: ClusterSample): void {
    this.#clusters.set(`${namespace}/${name}`, { labels: { namespace, cluster: name }, sample });
  }

  /**
   * Sets the function that returns the samples of external etcd clusters, which the operator backs up but does not run.
   * Each scrape calls it.
   */
  setExternalSampleSource(samples: () => readonly LabelledSample[]): void {
    this.#externalSamples = samples;
  }

  /** Removes the series of a deleted cluster. */
  forget(namespace: string, name: string): void {
    this.#clusters.delete(`${namespace}/${name}`);
  }

  #collectValues(read: (sample: ClusterSample) => number | undefined): readonly LabelledValue[] {
    return this.#collectSeries((sample) => {
      const value = read(sample);
      return value === undefined ? [] : [{ labels: {}, value }];
    });
  }

  #collectSeries(read: (sample: ClusterSample) => readonly LabelledValue[]): readonly LabelledValue[] {
    return this.#scrapeSamples.flatMap(({ labels, sample }) =>
      read(sample).map((series) => ({ labels: { ...labels, ...series.labels }, value: series.value })),
    );
  }
}

function addBackupGauges(addClusterGauge: AddClusterGauge): void {
  addClusterGauge(
    "kvorum_cluster_last_backup_timestamp_seconds",
    "Unix time of the latest verified backup.",
    (sample) => sample.lastBackupSeconds,
  );
  addClusterGauge(
    "kvorum_cluster_backup_due_timestamp_seconds",
    "Unix time at which a schedule first calls for a backup after the latest verified one. Without a schedule, a day after it.",
    (sample) => sample.backupDueSeconds,
  );
  addClusterGauge(
    "kvorum_cluster_backup_schedule_created_timestamp_seconds",
    "Unix time at which the cluster's oldest EtcdBackupSchedule was created.",
    (sample) => sample.scheduleCreatedSeconds,
  );
  addClusterGauge(
    "kvorum_cluster_archive_lag_seconds",
    "How long the cluster may have had writes that are not in its archive.",
    (sample) => sample.archiveLagSeconds,
  );
  addClusterGauge(
    "kvorum_cluster_restorable",
    "The condition Restorable of the cluster's schedules: 1 for True, 0 for False and -1 for Unknown.",
    ({ restorable }) => restorable && CONDITION_VALUES[restorable],
  );
  addClusterGauge(
    "kvorum_cluster_last_rehearsal_timestamp_seconds",
    "Unix time of the last rehearsal that passed.",
    (sample) => sample.lastRehearsalSeconds,
  );
}

function flagValue(flag: boolean | undefined): number | undefined {
  return flag === undefined ? undefined : Number(flag);
}

function conditionSeries(conditions: ClusterSample["conditions"]): readonly LabelledValue[] {
  return conditions.map(({ type, status }) => ({ labels: { type }, value: CONDITION_VALUES[status] }));
}

function reasonSeries(conditions: ClusterSample["conditions"]): readonly LabelledValue[] {
  return conditions.map(({ type, reason }) => ({ labels: { type, reason }, value: 1 }));
}

function memberSeries(
  members: readonly MemberSample[],
  read: (member: MemberSample) => number | undefined,
): readonly LabelledValue[] {
  return members.flatMap((member) => {
    const value = read(member);
    return value === undefined ? [] : [{ labels: { member: member.name }, value }];
  });
}
