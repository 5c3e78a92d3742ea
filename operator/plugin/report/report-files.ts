import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { OPERATOR_VERSION } from "../../config/version.ts";
import {
  claimKind,
  disruptionBudgetKind,
  eventKind,
  jobKind,
  networkPolicyKind,
  podKind,
  serviceKind,
  statefulSetKind,
} from "../../kube/kinds.ts";
import type { KubeObject } from "../../kube/kube-object.ts";
import { backupKind, backupScheduleKind, backupStoreKind, restoreKind } from "../../kube/kvorum-kinds.ts";
import type { ResourceKind } from "../../kube/resource-kind.ts";
import type { EtcdCluster } from "../../types/etcd-cluster.ts";
import { LABELS, MEMBER_CONTAINER } from "../../types/names.ts";
import { serialized } from "../output.ts";
import type { MemberPod, Session } from "../session.ts";
import { clusterSummary, type StatusFacts } from "../status/cluster-summary.ts";
import { statusText } from "../status/status-text.ts";
import { redactedLog, redactedObject, redactedText } from "./redact.ts";

const LOG_LINES = 10_000;
const LOG_BYTES_MAX = 64 * 2 ** 20;
const LOG_LIMIT_MS = 60_000;

/** The kinds that carry the cluster's label. Secrets are never read. Nor are EtcdUsers, whose permissions name keys. */
const LABELLED: readonly ResourceKind[] = [
  statefulSetKind,
  podKind,
  claimKind,
  serviceKind,
  disruptionBudgetKind,
  networkPolicyKind,
  jobKind,
];

/** Collects the files of a bug report, by their paths. What cannot be read is listed in `missing.txt`. */
export async function reportFiles(session: Session, facts: StatusFacts): Promise<ReadonlyMap<string, string>> {
  const report = new Report(session, facts.cluster);
  const { files, missing } = report;
  const summary = redactedText(statusText(clusterSummary(facts), facts.nowMs, (_style, text) => text));
  files.set("status.txt", `kubectl-kvorum ${OPERATOR_VERSION}, ${new Date(facts.nowMs).toISOString()}\n\n${summary}`);
  for (const [pod, metrics] of facts.scrapes.texts) files.set(`metrics/${pod}.txt`, metrics);
  missing.push(...facts.scrapes.failures);
  session.note("reading the objects and events");
  await report.addObjects();
  for (const pod of facts.pods) await report.addLogs(pod, [`--container=${MEMBER_CONTAINER}`]);
  await report.addOperatorLogs();
  if (missing.length > 0) files.set("missing.txt", `${missing.join("\n")}\n`);
  for (const line of missing) session.note(`warning: ${line}`);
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
    this.files.set("objects/etcdcluster.yaml", serialized(redactedObject(this.#cluster), "yaml"));
    const found = await Promise.all([
      ...LABELLED.map((kind) => this.#add(kind, () => true, { [LABELS.cluster]: name })),
      this.#add(backupKind, ({ spec }) => spec.clusterRef.name === name),
      this.#add(backupScheduleKind, ({ spec }) => spec.clusterRef.name === name),
      this.#add(restoreKind, ({ spec }) => spec.clusterName === name),
      this.#add(backupStoreKind, () => true),
    ]);
    const names = new Set([this.#cluster, ...found.flat()].map(({ kind, metadata }) => `${kind}/${metadata.name}`));
    await this.#add(eventKind, ({ regarding }) => names.has(`${regarding?.kind ?? ""}/${regarding?.name ?? ""}`));
  }

  /** The operator's entries about other clusters are left out, and so are those about users, which name keys. */
  async addOperatorLogs(): Promise<void> {
    const { namespace, name } = this.#cluster.metadata;
    const isWanted = (entry: Record<string, unknown>): boolean =>
      entry["cluster"] === `${namespace}/${name}` ||
      (entry["key"] === `${namespace}/${name}` && entry["controller"] === "etcdcluster") ||
      "stack" in entry;
    const selection = { labelSelector: `${LABELS.name}=kvorum-operator` };
    const found = await this.#attempt("the operator's pods", () => this.#session.client.list(podKind, selection));
    for (const pod of found?.items ?? []) await this.addLogs(pod, [], isWanted);
  }

  async addLogs(pod: MemberPod, flags: readonly string[], isWanted?: Parameters<typeof redactedLog>[1]): Promise<void> {
    const { name, namespace = "" } = pod.metadata;
    this.#session.note(`reading the log of ${name}`);
    const args = [
      ...this.#session.kubectlFlags,
      "logs",
      `--namespace=${namespace}`,
      name,
      `--tail=${String(LOG_LINES)}`,
    ];
    const hasRestarted = pod.status?.containerStatuses?.some(({ restartCount }) => restartCount > 0) === true;
    for (const isPrevious of hasRestarted ? [false, true] : [false]) {
      const path = `logs/${name}${isPrevious ? ".previous" : ""}.log`;
      const all = [...args, ...flags, `--previous=${String(isPrevious)}`];
      const options = { maxBuffer: LOG_BYTES_MAX, timeout: LOG_LIMIT_MS };
      const result = await this.#attempt(path, () => promisify(execFile)("kubectl", all, options));
      if (result) this.files.set(path, redactedLog(result.stdout, isWanted));
    }
  }

  async #add<T extends KubeObject>(
    kind: ResourceKind<T>,
    isWanted: (object: T) => boolean,
    labels?: Record<string, string>,
  ): Promise<readonly T[]> {
    const objects = (await this.#attempt(kind.plural, () => this.#session.list(kind, labels)))?.filter(isWanted) ?? [];
    if (objects.length > 0)
      this.files.set(`objects/${kind.plural}.yaml`, serialized(objects.map(redactedObject), "yaml"));
    return objects;
  }

  /** A report matters most when things are broken, so one failure must not end it. */
  async #attempt<T>(what: string, read: () => Promise<T>): Promise<T | undefined> {
    try {
      return await read();
    } catch (error) {
      const { message, stderr } = error as Error & { readonly stderr?: string };
      this.missing.push(`cannot read ${what}: ${stderr?.trim() || message}`);
      return undefined;
    }
  }
}
