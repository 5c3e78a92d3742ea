import type { EtcdBackupSchedule } from "../../types/backup/etcd-backup-schedule.ts";
import { isTakingOver } from "../../types/cluster-spec/takeover-schema.ts";
import { evenSizeWarning } from "../../types/cluster/even-size.ts";
import { findCondition } from "../../types/condition.ts";
import type { EtcdRestore } from "../../types/restore/etcd-restore.ts";
import type { EtcdUser } from "../../types/user/etcd-user.ts";
import { relativeTime } from "../output.ts";
import type { StoredService } from "../standby/link-service.ts";
import { setupProblems } from "../standby/setup-problems.ts";
import { unfencedPrimary } from "../standby/unfenced-primary.ts";
import { autoGrowProblems } from "./auto-grow-problems.ts";
import { backupProblems } from "./backup-problems.ts";
import { memoryProblems } from "./memory-problems.ts";
import { editCluster, findOperator, kubectl } from "./next-command.ts";
import { SEVERITIES, type Problem } from "./problem.ts";
import { recordedProblems } from "./recorded-problems.ts";
import { restoreProblems } from "./restore-problems.ts";
import { staleStatus, type StatusEvidence } from "./stale-status.ts";
import { userProblems } from "./user-problems.ts";

const EXPIRY_WARNING_MS = 30 * 86_400_000;
/** How long a change may show no progress. Some waits have no limit in the operator, which then reports no stall. */
const PROGRESS_LIMIT_MS = 600_000;

/** The objects and metrics that the `status` command has read. A list is undefined if the user may not read it. */
export interface StatusInputs extends StatusEvidence {
  readonly schedules: readonly EtcdBackupSchedule[] | undefined;
  readonly restores?: readonly EtcdRestore[] | undefined;
  readonly users?: readonly EtcdUser[] | undefined;
  /** The Services through which the partner reaches the pods. */
  readonly links?: readonly StoredService[] | undefined;
  /** The StorageClasses that keep `autoGrow` from working. */
  readonly fixedClasses?: readonly string[];
  readonly nowMs: number;
}

const FAILED_BACKUP = ["LastBackupFailed"];
const WITHOUT_PARTNER = ["NoStandby", "PartnerDiverged", "PartnerUnreachable"];

/**
 * For each reason, those that only repeat it. Beside a partner that is the primary, no advice may lead to a recovery or
 * to the end of the pause.
 */
const REPETITIONS: Readonly<Record<string, readonly string[]>> = {
  TwoPrimaries: [...WITHOUT_PARTNER, "PartnerIsPrimary", "OldPrimaryNotFenced"],
  PartnerIsPrimary: [...WITHOUT_PARTNER, "QuorumLost", "Fenced", "Paused", "RestoreBlocked", "RecoveryBlocked"],
  Fenced: [...WITHOUT_PARTNER, "StandbyBehind", "FailoverImpeded", "Paused"],
  OldPrimaryNotFenced: WITHOUT_PARTNER,
  StatusStale: ["NotObserved"],
  NoSpace: ["QuotaAlmostReached", "MemoryLow"],
  BackupFailed: FAILED_BACKUP,
  StoreUnreachable: FAILED_BACKUP,
  StoreRefused: FAILED_BACKUP,
};

/** Lists everything about a cluster that needs a person. Each problem stands once, and the worst comes first. */
export function findProblems(inputs: StatusInputs): readonly Problem[] {
  const { nowMs } = inputs;
  const stale = staleStatus(inputs);
  const recorded = clusterProblems(inputs);
  const problems = [
    ...(stale ? [stale, ...recorded.map(asOutdated)] : recorded),
    ...unobservedSpec(inputs),
    ...certificateProblems(inputs),
    ...memoryProblems(inputs, nowMs),
    ...backupProblems(inputs, inputs.schedules ?? [], nowMs),
    ...setupProblems(inputs, inputs.links ?? []),
    ...userProblems(inputs, inputs.users ?? [], nowMs),
    ...autoGrowProblems(inputs, inputs.fixedClasses ?? []),
    ...evenSize(inputs),
  ].toSorted((a, b) => SEVERITIES.indexOf(a.severity) - SEVERITIES.indexOf(b.severity));
  const repetitions = new Set(problems.flatMap(({ reason }) => REPETITIONS[reason] ?? []));
  return problems.filter(
    (problem, index) =>
      !repetitions.has(problem.reason) && !problems.slice(0, index).some((worse) => isSame(worse, problem)),
  );
}

/** Lists the problems of the members and of the change in progress. One that prolongs a planned outage is critical. */
function clusterProblems(inputs: StatusInputs): readonly Problem[] {
  const { cluster, restores = [], nowMs } = inputs;
  const known = [...unfencedPrimary(inputs), ...recordedProblems(inputs), ...restoreProblems(inputs, restores, nowMs)];
  const problems = known.some(({ severity }) => severity !== "Warning") ? known : [...known, ...overdueChange(inputs)];
  const isDown =
    findCondition(cluster.status?.conditions, "Available")?.status === "False" && cluster.spec.replicas > 0;
  if (!isDown || problems.some(({ severity }) => severity === "Critical")) return problems;
  return problems.map((problem) => (problem.severity === "Degraded" ? { ...problem, severity: "Critical" } : problem));
}

/** The cluster's conditions repeat the reasons of its schedules and restores. Only a member's line adds to theirs. */
function isSame(a: Problem, b: Problem): boolean {
  const isRepeated = (!a.subject || !b.subject) && !(a.subject ?? b.subject)?.startsWith("pod/");
  return a.reason === b.reason && (a.subject === b.subject || isRepeated);
}

function asOutdated(problem: Problem): Problem {
  const severity = problem.severity === "Critical" ? "Unknown" : problem.severity;
  return { ...problem, severity, message: `as last recorded, ${problem.message}` };
}

function overdueChange(inputs: StatusInputs): readonly Problem[] {
  const { cluster, restores = [], nowMs } = inputs;
  const { conditions, operation, members = [] } = cluster.status ?? {};
  const ready = findCondition(conditions, "Ready");
  if (ready?.status !== "False" || findCondition(conditions, "Progressing")?.status !== "True") return [];
  if (restores.some(({ status }) => status?.progress)) return [];
  const times = [ready.lastTransitionTime, operation?.startedAt, ...members.map(({ progress }) => progress?.updatedAt)];
  const latest = times
    .flatMap((time) => time ?? [])
    .toSorted()
    .at(-1);
  if (latest === undefined || nowMs - Date.parse(latest) < PROGRESS_LIMIT_MS) return [];
  const message = `the last visible progress was ${relativeTime(latest, nowMs)}: ${ready.message}`;
  const command = kubectl(inputs, `describe etcdcluster ${cluster.metadata.name}`);
  return [{ severity: "Degraded", reason: "NoProgress", message, command }];
}

function unobservedSpec(inputs: StatusInputs): readonly Problem[] {
  const { metadata, status } = inputs.cluster;
  if (status?.observedGeneration === metadata.generation) return [];
  const message = "the operator has not seen the current spec";
  const remedy = `If this lasts, check that the operator is running and watches the namespace ${metadata.namespace}.`;
  return [{ severity: "Unknown", reason: "NotObserved", message, remedy, command: findOperator(inputs) }];
}

function certificateProblems(inputs: StatusInputs): readonly Problem[] {
  const { expiresAt, notice } = inputs.cluster.status?.tls ?? {};
  const remedy = "When the clients have followed, remove spec.bootstrap.adopt.";
  const changed = { severity: "Warning", reason: "TlsChanged", remedy, command: editCluster(inputs) } as const;
  const isExpiring = expiresAt !== undefined && Date.parse(expiresAt) - inputs.nowMs <= EXPIRY_WARNING_MS;
  return [
    ...(isExpiring ? [expiringCertificate(inputs, expiresAt)] : []),
    ...(notice === undefined ? [] : [{ ...changed, message: notice }]),
  ];
}

function expiringCertificate(inputs: StatusInputs, expiresAt: string): Problem {
  const { secrets, authoritySecretRef, issuerRef } = inputs.cluster.spec.tls ?? {};
  const isProvided = (secrets ?? authoritySecretRef ?? issuerRef) !== undefined;
  const hasExpired = Date.parse(expiresAt) <= inputs.nowMs;
  return {
    severity: hasExpired ? "Critical" : "Warning",
    reason: "CertificateExpiring",
    message: `a certificate ${hasExpired ? "expired" : "expires"} ${relativeTime(expiresAt, inputs.nowMs)}`,
    remedy: isProvided
      ? "Renew the certificates or the CA that spec.tls names."
      : "The operator should have renewed it: check that it is running, and that the cluster is not paused.",
    command: isProvided
      ? kubectl(inputs, `get etcdcluster ${inputs.cluster.metadata.name} -o 'jsonpath={.spec.tls}'`)
      : findOperator(inputs),
  };
}

/**
 * Reports an even number of members, except during a takeover, in which this cluster's members replace those of a
 * running etcd. A takeover needs more members than that etcd has, which usually makes the number even.
 */
function evenSize(inputs: StatusInputs): readonly Problem[] {
  const { spec, status } = inputs.cluster;
  const message = evenSizeWarning(spec.replicas);
  if (message === undefined || isTakingOver(status)) return [];
  const remedy = "Set spec.replicas to an odd number.";
  return [{ severity: "Warning", reason: "EvenSize", message, remedy, command: editCluster(inputs) }];
}
