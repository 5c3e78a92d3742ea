import type { ClusterReason } from "../../../types/condition-reason.ts";
import { setCondition, timestamp, type ConditionUpdate } from "../../../types/condition.ts";
import type { EtcdCluster } from "../../../types/etcd-cluster.ts";
import type { ClusterOperation, EtcdClusterStatus, MemberStatus } from "../../../types/etcd-cluster-status.ts";
import { clientUrl, hostUrl, memberSelector, podName, selectorText } from "../../../types/names.ts";
import { quantityValue } from "../../../types/quantity.ts";
import { RUNBOOKS } from "../../../types/runbook.ts";
import { clipped } from "../../backup/backup-message.ts";
import type { BackupReadiness } from "../../backup/backup-readiness.ts";
import { clusterConditions } from "./cluster-conditions.ts";
import type { Decision } from "../decision.ts";
import { leaderOf } from "../member-pod.ts";
import { memberTable, withOldNumbers } from "./member-table.ts";
import type { Claim, ObservedTls, Observation } from "../observation.ts";
import type { Operation } from "../operation.ts";
import { voters } from "../quorum.ts";
import { quorumLostAt } from "../lifecycle/recovery-possible.ts";

/** What is told of a cluster beside what was observed. */
export interface StatusOptions {
  /** Whether sizes and raft indexes are told anew: they move all the time, and each time would be a write. */
  readonly refreshesNumbers: boolean;
  readonly backups: BackupReadiness;
}

/**
 * The whole status of a cluster: what was observed, what is decided (its operation is in it before the step begins), and
 * what was latched before, which nothing here changes.
 */
export function clusterStatus(
  observation: Observation,
  decision: Decision,
  cluster: EtcdCluster,
  { refreshesNumbers, backups }: StatusOptions,
): EtcdClusterStatus {
  const { pods, members, cluster: wanted } = observation;
  const { status: before = {}, metadata } = cluster;
  const { operation: _before, quorumLostAt: _lost, auth: authBefore, ...kept } = before;
  const isAuthOn = wanted.auth && (wanted.auth.isOn ?? authBefore?.enabled);
  const leader = leaderOf(observation);
  const fresh = memberTable(observation, before.members);
  const table = refreshesNumbers ? fresh : withOldNumbers(fresh, before.members);
  const versions = pods.flatMap(({ process }) => (process.kind === "Running" ? [process] : []));
  const [version] = ascending(versions.map((each) => each.version).filter((each) => each !== ""));
  const [etcdVersion] = ascending(versions.map((each) => each.etcdVersion));
  const storageVersion = ascending(versions.flatMap((each) => each.storageVersion ?? [])).at(-1);
  const volumeSize = smallest(observation.claims);
  const lostAt = quorumLostAt(observation, decision);
  return {
    ...kept,
    observedGeneration: wanted.generation,
    replicas: pods.length,
    readyReplicas: pods.filter(({ ready }) => ready).length,
    selector: selectorText(memberSelector(metadata.name)),
    // Without a quorum nobody knows: what was known stays.
    ...(members && {
      voters: voters(observation).length,
      learners: members.filter(({ isLearner }) => isLearner).length,
      leader: leader?.ordinal === undefined ? "" : podName(metadata.name, leader.ordinal),
    }),
    ...(lostAt !== undefined && { quorumLostAt: lostAt }),
    ...(volumeSize !== undefined && { volumeSize }),
    ...(version !== undefined && { version }),
    ...(etcdVersion !== undefined && { etcdVersion }),
    ...(storageVersion !== undefined && { storageVersion }),
    ...(wanted.isRestricted && { restricted: true }),
    endpoints: endpointsOf(cluster, wanted),
    tls: {
      ...writtenTls(wanted.tls),
      ...plainClients(observation, refreshesNumbers ? undefined : before.tls?.plainConnections),
    },
    ...(isAuthOn !== undefined && { auth: { enabled: isAuthOn } }),
    members: table,
    ...highestRevision(before, table),
    ...(backups.lastBackup && { lastBackup: backups.lastBackup }),
    ...(decision.operation && { operation: writtenOperation(decision.operation) }),
    conditions: [...clusterConditions(observation, decision), backups.condition]
      .map(withRunbook)
      .reduce(
        (conditions, update) => setCondition(conditions, update, wanted.generation, observation.nowMs),
        before.conditions ?? [],
      ),
  };
}

/** Rows go with their pods, this stays. It moves only when they do, so it causes no write of its own. */
function highestRevision(
  before: EtcdClusterStatus,
  table: readonly MemberStatus[],
): Pick<EtcdClusterStatus, "highestRevision"> {
  const revisions = [...(before.members ?? []), ...table].map(({ revision = 0 }) => revision);
  const highest = Math.max(before.highestRevision ?? 0, ...revisions);
  return highest > 0 ? { highestRevision: highest } : {};
}

/** A message that is too long would make the API server refuse the whole status. */
function withRunbook(update: ConditionUpdate & { readonly reason: ClusterReason }): ConditionUpdate {
  const page = RUNBOOKS[update.reason];
  return { ...update, message: clipped(update.message) + (page === undefined ? "" : `; see docs/runbooks/${page}`) };
}

function endpointsOf(
  { metadata }: EtcdCluster,
  { tls, outside = [] }: Observation["cluster"],
): NonNullable<EtcdClusterStatus["endpoints"]> {
  const hasTls = tls.mode === "Required";
  const external = outside.map(({ host, port }) => hostUrl(host, port, hasTls));
  return { client: clientUrl(metadata, hasTls), ...(external.length > 0 && { external: external.join(",") }) };
}

/** `kept` stays in place of a count that has only moved, but an old zero never hides a client. */
function plainClients({ cluster, pods }: Observation, kept = 0): { readonly plainConnections?: number } {
  const counts = pods.flatMap(({ process }) => (process.kind === "Running" ? (process.plainConnections ?? []) : []));
  if (cluster.tls.mode !== "Optional" || pods.length === 0 || counts.length < pods.length) return {};
  return { plainConnections: kept > 0 ? kept : counts.reduce((sum, count) => sum + count, 0) };
}

function writtenTls({
  mode,
  renewalMs,
  expiryMs,
  authorityChange,
  notice,
}: ObservedTls): NonNullable<EtcdClusterStatus["tls"]> {
  return {
    mode,
    ...(renewalMs !== undefined && { renewalAt: timestamp(renewalMs) }),
    ...(expiryMs !== undefined && { expiresAt: timestamp(expiryMs) }),
    ...(authorityChange && { authorityChange }),
    ...(notice !== undefined && { notice }),
  };
}

function smallest(claims: readonly Claim[]): string | undefined {
  const sizes = claims.flatMap(({ isOurs, terminating, size }) => (isOurs && !terminating && size ? [size] : []));
  return sizes.toSorted((a, b) => (quantityValue(a) ?? 0) - (quantityValue(b) ?? 0))[0];
}

function writtenOperation({ type, phase, target, memberId, podUid, startedMs, attempt }: Operation): ClusterOperation {
  return {
    type,
    phase,
    target,
    ...(memberId !== undefined && { memberID: memberId }),
    ...(podUid !== undefined && { podUid }),
    startedAt: timestamp(startedMs),
    attempt,
  };
}

/** By their numbers: 0.10.0 is above 0.9.0. */
function ascending(versions: readonly string[]): readonly string[] {
  return versions.toSorted((a, b) => {
    const [left, right] = [a, b].map((version) => version.split(/[.-]/).map(Number));
    const at = left?.findIndex((part, position) => part !== right?.[position]) ?? -1;
    return at < 0 ? 0 : (left?.[at] ?? 0) - (right?.[at] ?? 0);
  });
}
