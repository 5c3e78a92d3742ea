import type { ArchiveStatus } from "../../types/backup/archive-schema.ts";
import { memberProgressText } from "../../types/cluster/member-progress.ts";
import type { ParentCluster } from "../../types/cluster/seeding-schema.ts";
import { formatBytes } from "../../../server/lib/base/format-bytes.ts";
import { formatTable, printable } from "../../../server/cli/io/terminal-text.ts";
import { relativeTime } from "../output.ts";
import type { ClusterSummary, MemberSummary } from "./cluster-summary.ts";
import type { Problem } from "./problem.ts";

/** Adds a color or a style to text, if the terminal supports it. */
export type Colorize = (style: "bold" | "green" | "red" | "yellow", text: string) => string;

const UNKNOWN = "-";
const COLORS = {
  Critical: "red",
  Unknown: "red",
  Degraded: "yellow",
  Warning: "yellow",
  Changing: "bold",
  Ready: "green",
} as const;

/** Renders a summary as text for the terminal. */
export function statusText(summary: ClusterSummary, nowMs: number, colorize: Colorize): string {
  const heading = ["MEMBER", "ROLE", "HEALTH", "LAG", "KEYS", "SIZE", "IN USE", "NODE"];
  const members = summary.members.map((member) => memberRow(member, summary.stale, colorize));
  const problems = formatTable(summary.problems.map((problem) => problemRow(problem, colorize)));
  const warnings = summary.warnings.map((warning) => `Some figures may be a minute old: ${warning}\n`);
  const risks = summary.risks.map(({ reason, message }) => `${reason}: ${message}\n`);
  const isUnconfirmed = summary.members.some(({ current }) => current === undefined);
  return [
    formatTable(overview(summary, nowMs, colorize)),
    members.length > 0 ? formatTable([heading, ...members]) : "",
    problems === "" ? "Nothing needs attention.\n" : `${colorize("bold", "Needs attention")}\n${problems}`,
    risks.length > 0 ? `${colorize("bold", "Before production")}\n${risks.join("")}` : "",
    isUnconfirmed
      ? "The health is as the operator last recorded it, because you may not list pods.\n"
      : (warnings[0] ?? ""),
  ]
    .filter((part) => part !== "")
    .join("\n");
}

/** A message may quote a log or a key, so it can have line breaks and control characters. */
function oneLine(text: string): string {
  return printable(Buffer.from(text.replaceAll(/\n\s*/g, " ")));
}

function problemRow({ severity, reason, message, remedy, command }: Problem, colorize: Colorize): readonly string[] {
  const sentences = [message.endsWith(".") ? message : `${message}.`, ...(remedy === undefined ? [] : [remedy])];
  return [
    colorize(COLORS[severity], severity),
    `${colorize("bold", reason)}: ${oneLine(sentences.join(" "))} Next: ${oneLine(command)}`,
  ];
}

/** Names the worst problem. Without one, it says what the operator is doing. */
function headline(
  { state, problems: [worst, ...others], reason, message }: ClusterSummary,
  colorize: Colorize,
): string {
  const label = colorize(COLORS[state], state);
  if (worst) return `${label} (${worst.reason})${others.length > 0 ? `, and ${String(others.length)} more` : ""}`;
  return reason === "ClusterAvailable" ? label : `${label} (${reason}: ${oneLine(message)})`;
}

function overview(summary: ClusterSummary, nowMs: number, colorize: Colorize): readonly (readonly string[])[] {
  const { namespace, name, version, etcdVersion } = summary;
  return [
    ["Cluster:", colorize("bold", `${namespace}/${name}`)],
    ["Status:", headline(summary, colorize)],
    ...descentRows(summary),
    ...partnerRows(summary, nowMs),
    ["Members:", membersText(summary)],
    ...summary.members.flatMap((member) => progressRows(member, nowMs)),
    ["Version:", version === undefined ? UNKNOWN : `${version}, compatible with etcd ${etcdVersion ?? UNKNOWN}`],
    ["Endpoint:", summary.endpoint ?? UNKNOWN],
    ["Space:", spaceText(summary)],
    ["TLS:", tlsText(summary, nowMs)],
    ...policyRows(summary),
    ["Last backup:", backupText(summary, nowMs)],
    ...(summary.archive ? [["Archive:", archiveText(summary.archive)]] : []),
  ];
}

/** Counts voters and learners apart, because only the voters decide how many failures the cluster survives. */
function membersText({ members, replicas, voters = replicas, stale, leader, partner }: ClusterSummary): string {
  const learners = members.filter(({ role }) => role === "Learner").length;
  const unknown = members.filter(({ healthUnknown }) => healthUnknown).length;
  const healthy = members.filter((member) => member.healthy && member.role !== "Learner").length;
  const isKnown = stale ? members.every(({ current }) => current !== undefined) : healthy > 0 || unknown === 0;
  const noun = learners > 0 || voters !== replicas ? " voters" : "";
  return [
    `${isKnown ? String(healthy) : "an unknown number"} of ${String(voters)}${noun} healthy`,
    ...(isKnown && unknown > 0 ? [`${String(unknown)} unknown`] : []),
    ...(learners > 0 ? [`${String(learners)} ${learners === 1 ? "learner" : "learners"}`] : []),
    ...(voters === replicas ? [] : [`${String(replicas)} desired`]),
    partner?.role === "Standby"
      ? `voters in ${partner.name}`
      : `leader ${leader ?? (stale || unknown > 0 ? "unknown" : "none")}`,
  ].join(", ");
}

function descentRows({ seeding, lineage, replacedData }: ClusterSummary): readonly (readonly string[])[] {
  if (seeding) return [["Seeding:", `${seeding.cause}${parentText(seeding.parent)}, in the phase ${seeding.phase}`]];
  return [
    ...(lineage && lineage.cause !== "Create" ? [["Origin:", `${lineage.cause}${parentText(lineage.parent)}`]] : []),
    ...(replacedData ? [["Replaced data:", `${replacedData.backup}, revision ${String(replacedData.revision)}`]] : []),
  ];
}

function parentText(parent: ParentCluster | undefined): string {
  if (!parent) return "";
  const { clusterID, revision, member } = parent;
  return ` from the cluster ${clusterID}${revision === undefined ? "" : ` at revision ${String(revision)}`}${member === undefined ? "" : ` (${member})`}`;
}

function partnerRows({ partner }: ClusterSummary, nowMs: number): readonly (readonly string[])[] {
  if (!partner) return [];
  const { role, namespace, name, lagRevisions, lastSyncTime } = partner;
  const lag = lagRevisions === undefined ? "unknown" : `${String(lagRevisions)} revisions`;
  return [
    ["Role:", `${role}, with the partner ${namespace}/${name}`],
    ["Standby lag:", lastSyncTime === undefined ? lag : `${lag}, last seen level ${relativeTime(lastSyncTime, nowMs)}`],
  ];
}

function progressRows({ name, progress }: MemberSummary, nowMs: number): readonly (readonly string[])[] {
  if (!progress) return [];
  return [["Progress:", `${memberProgressText(name, progress)}, updated ${relativeTime(progress.updatedAt, nowMs)}`]];
}

const quotaUsage = ({ dbSizeBytes = 0, quotaBytes = Infinity }: MemberSummary): number => dbSizeBytes / quotaBytes;

function spaceText({ members, volumeSize }: ClusterSummary): string {
  const [fullest] = members.toSorted((a, b) => quotaUsage(b) - quotaUsage(a));
  const volumes = `volumes of ${volumeSize ?? UNKNOWN}`;
  if (fullest?.dbSizeBytes === undefined || fullest.quotaBytes === undefined) return volumes;
  const used = `${formatBytes(fullest.dbSizeBytes)} of a ${formatBytes(fullest.quotaBytes)} quota`;
  return `${used} (${(100 * quotaUsage(fullest)).toFixed(0)}%), ${volumes}`;
}

function tlsText({ tls, authentication }: ClusterSummary, nowMs: number): string {
  return [
    tls?.mode ?? UNKNOWN,
    ...(authentication === true ? ["authentication on"] : []),
    ...(tls?.expiresAt === undefined ? [] : [`first certificate expiry ${relativeTime(tls.expiresAt, nowMs)}`]),
    ...(tls?.renewalAt === undefined ? [] : [`renewal ${relativeTime(tls.renewalAt, nowMs)}`]),
    ...(tls?.authorityChange === undefined ? [] : [`CA rotation: ${tls.authorityChange}`]),
  ].join(", ");
}

function policyRows({ policy, problems }: ClusterSummary): readonly (readonly string[])[] {
  if (!policy) return [];
  const isExplained = problems.some(({ reason }) => reason === policy.reason);
  const state = policy.status === "True" ? "applied" : "not applied";
  return [["Policy:", isExplained ? `${state} (${policy.reason})` : policy.message]];
}

function backupText({ lastBackup, nextBackupAt }: ClusterSummary, nowMs: number): string {
  const last = lastBackup
    ? `${lastBackup.name}, ${relativeTime(lastBackup.time, nowMs)}, revision ${String(lastBackup.revision)}`
    : "none";
  return nextBackupAt === undefined ? last : `${last}; next ${relativeTime(nextBackupAt, nowMs)}`;
}

/**
 * Describes what can be restored from the archive, which is the continuous backup of a cluster's changes. `untimed`
 * lists the periods in which the archiver could not observe the cluster. Writes from those periods can be restored by
 * revision, but not by time.
 */
function archiveText({ recoverableFrom, time = "", revision, untimed }: ArchiveStatus): string {
  if (revision === undefined) return "nothing can be restored yet";
  if (recoverableFrom === undefined) return `revision ${String(revision)}, but no time yet`;
  const exception = untimed ? ", except the times in the schedule's status.archive.untimed" : "";
  return `any moment from ${recoverableFrom} to ${time} (revision ${String(revision)})${exception}`;
}

function memberRow(member: MemberSummary, isStale: boolean, colorize: Colorize): readonly string[] {
  const { name, role, phase, healthy, lagEntries, keys, dbSizeBytes, dbSizeInUseBytes, node } = member;
  const recorded = phase === "Running" ? "Unhealthy" : phase;
  const problem = member.healthUnknown ? "Unknown" : isStale ? (member.current ?? "Unknown") : recorded;
  return [
    name,
    role ?? UNKNOWN,
    healthy ? colorize("green", "Healthy") : colorize("red", problem),
    ...[lagEntries, keys].map((count) => String(count ?? UNKNOWN)),
    ...[dbSizeBytes, dbSizeInUseBytes].map((bytes) => (bytes === undefined ? UNKNOWN : formatBytes(bytes))),
    node ?? UNKNOWN,
  ];
}
