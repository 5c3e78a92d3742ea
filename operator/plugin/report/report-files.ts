import { OPERATOR_VERSION } from "../../config/version.ts";
import {
  claimKind,
  coreEventKind,
  disruptionBudgetKind,
  jobKind,
  networkPolicyKind,
  podKind,
  serviceKind,
  statefulSetKind,
} from "../../kube/kinds.ts";
import type { KubeObject } from "../../kube/kube-object.ts";
import { backupKind, backupScheduleKind, backupStoreKind, restoreKind } from "../../kube/kvorum-kinds.ts";
import type { ResourceKind } from "../../kube/resource-kind.ts";
import type { EtcdCluster } from "../../types/cluster/etcd-cluster.ts";
import { LABELS, MEMBER_CONTAINER } from "../../types/names.ts";
import { readPodLog } from "../members/pod-log.ts";
import { serialize } from "../output.ts";
import type { MemberPod, Session } from "../session.ts";
import { clusterSummary } from "../status/cluster-summary.ts";
import type { StatusInputs } from "../status/problems.ts";
import { statusText } from "../status/status-text.ts";
import { redactedLog, redactedMetrics, redactedObject, redactedText } from "./redact.ts";

const MAX_LOG_LINES = 10_000;
/** With audit rules, most lines of a member's log may be audit lines, which the report leaves out. */
const MAX_AUDITED_LOG_LINES = 100_000;
const DEFAULT_CONTAINER_ANNOTATION = "kubectl.kubernetes.io/default-container";

/**
 * The kinds that carry the cluster's label. The report never reads Secrets. It also omits EtcdUsers and ConfigMaps,
 * because permissions and the policy contain key names.
 */
const LABELED_KINDS: readonly ResourceKind[] = [
  statefulSetKind,
  podKind,
  claimKind,
  serviceKind,
  disruptionBudgetKind,
  networkPolicyKind,
  jobKind,
];

/** Collects the files of a bug report, by path. Anything that cannot be read is listed in `missing.txt`. */
export async function reportFiles(session: Session, inputs: StatusInputs): Promise<ReadonlyMap<string, string>> {
  const report = new Report(session, inputs.cluster);
  const { files, missing } = report;
  const cluster = redactedObject(inputs.cluster) as EtcdCluster;
  // The summary may break a message into lines, so its inputs are redacted first.
  const schedules = inputs.schedules?.map(redactedObject) as StatusInputs["schedules"];
  const restores = inputs.restores?.map(redactedObject) as StatusInputs["restores"];
  const summary = redactedText(
    statusText(clusterSummary({ ...inputs, cluster, schedules, restores }), inputs.nowMs, (_style, text) => text),
  );
  files.set("status.txt", `kubectl-kvorum ${OPERATOR_VERSION}, ${new Date(inputs.nowMs).toISOString()}\n\n${summary}`);
  for (const [pod, metrics] of inputs.scrapes.texts) files.set(`metrics/${pod}.txt`, redactedMetrics(metrics));
  missing.push(...inputs.scrapes.failures);
  session.printNote("reading the objects and events");
  await report.addObjects();
  for (const pod of inputs.pods ?? []) await report.addLogs(pod, MEMBER_CONTAINER);
  await report.addOperatorLogs();
  if (missing.length > 0) files.set("missing.txt", redactedText(`${missing.join("\n")}\n`));
  for (const line of missing) session.printNote(`warning: ${line}`);
  return files;
}

class Report {
  readonly files = new Map<string, string>();
  readonly missing: string[] = [];
  readonly #session: Session;
  readonly #cluster: EtcdCluster;

  constructor(session: Session, cluster: EtcdCluster) {
    this.#session = session;
    this.#cluster = cluster;
  }

  async addObjects(): Promise<void> {
    const { name } = this.#cluster.metadata;
    this.files.set("objects/etcdcluster.yaml", serialize(redactedObject(this.#cluster), "yaml"));
    const found = await Promise.all([
      ...LABELED_KINDS.map((kind) => this.#addObjectsOfKind(kind, () => true, { [LABELS.cluster]: name })),
      this.#addObjectsOfKind(backupKind, ({ spec }) => spec.clusterRef.name === name),
      this.#addObjectsOfKind(backupScheduleKind, ({ spec }) => spec.clusterRef.name === name),
      this.#addObjectsOfKind(restoreKind, ({ spec }) => spec.clusterName === name),
      this.#addObjectsOfKind(backupStoreKind, () => true),
    ]);
    const names = new Set([this.#cluster, ...found.flat()].map(({ kind, metadata }) => `${kind}/${metadata.name}`));
    await this.#addObjectsOfKind(coreEventKind, ({ involvedObject: subject }) =>
      names.has(`${subject.kind ?? ""}/${subject.name ?? ""}`),
    );
  }

  /**
   * Adds the operator's log entries about this cluster, and any entries with a stack trace. Other entries are omitted,
   * including those about EtcdUsers, which contain key names.
   */
  async addOperatorLogs(): Promise<void> {
    const { namespace, name } = this.#cluster.metadata;
    const shouldInclude = (entry: Record<string, unknown>): boolean =>
      entry["cluster"] === `${namespace}/${name}` ||
      (entry["key"] === `${namespace}/${name}` && entry["controller"] === "etcdcluster") ||
      "stack" in entry;
    const selection = { labelSelector: `${LABELS.name}=kvorum-operator` };
    const found = await this.#tryRead("the operator's pods", () => this.#session.client.list(podKind, selection));
    for (const pod of found?.items ?? []) {
      const container = pod.metadata.annotations?.[DEFAULT_CONTAINER_ANNOTATION] ?? pod.spec?.containers[0]?.name ?? "";
      await this.addLogs(pod, container, shouldInclude);
    }
  }

  async addLogs(pod: MemberPod, container: string, shouldInclude?: Parameters<typeof redactedLog>[1]): Promise<void> {
    const { name } = pod.metadata;
    this.#session.printNote(`reading the log of ${name}`);
    const hasRestarted = pod.status?.containerStatuses?.some(({ restartCount }) => restartCount > 0) === true;
    const tailLines = this.#cluster.spec.audit ? MAX_AUDITED_LOG_LINES : MAX_LOG_LINES;
    for (const isPrevious of hasRestarted ? [false, true] : [false]) {
      const path = `logs/${name}${isPrevious ? ".previous" : ""}.log`;
      const log = await this.#tryRead(path, () =>
        readPodLog(this.#session, pod, { container, previous: isPrevious, tailLines }),
      );
      if (log === undefined) continue;
      this.files.set(path, redactedLog(log, shouldInclude, MAX_LOG_LINES));
    }
  }

  async #addObjectsOfKind<T extends KubeObject>(
    kind: ResourceKind<T>,
    shouldInclude: (object: T) => boolean,
    labels?: Record<string, string>,
  ): Promise<readonly T[]> {
    const objects =
      (await this.#tryRead(kind.plural, () => this.#session.list(kind, labels)))?.filter(shouldInclude) ?? [];
    if (objects.length > 0)
      this.files.set(`objects/${kind.plural}.yaml`, serialize(objects.map(redactedObject), "yaml"));
    return objects;
  }

  /**
   * Runs a read, and records a failure in `missing`. A report matters most when things are broken, so one failure must
   * not abort it.
   */
  async #tryRead<T>(description: string, read: () => Promise<T>): Promise<T | undefined> {
    try {
      return await read();
    } catch (error) {
      this.missing.push(`cannot read ${description}: ${(error as Error).message}`);
      return undefined;
    }
  }
}
