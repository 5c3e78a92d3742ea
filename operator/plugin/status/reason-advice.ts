import type { ClusterReason } from "../../types/cluster/condition-reason.ts";
import { followsPartner } from "../../types/cluster/partner-state.ts";
import { RUNBOOKS } from "../../types/cluster/runbook.ts";
import { LABELS, MEMBER_COMPONENT } from "../../types/names.ts";
import { awaitsRejoin } from "../standby/unfenced-primary.ts";
import { unseenPartner } from "../standby/unseen-partner.ts";
import { editCluster, inBothSites, inOtherSite, inPrimary, kubectl, type Target } from "./next-command.ts";
import type { Problem } from "./problem.ts";

type Advice = Pick<Problem, "remedy" | "command">;
type Command = (target: Target) => string;

const nameOf = ({ cluster }: Target): string => cluster.metadata.name;
const selector = (target: Target): string => `-l ${LABELS.cluster}=${nameOf(target)}`;
const describeCluster: Command = (target) => kubectl(target, `describe etcdcluster ${nameOf(target)}`);
const otherStatus: Command = (target) => inOtherSite(target, "status");

/** The next command for each group of reasons. For any other reason, it shows the cluster's conditions and events. */
const COMMANDS: readonly (readonly [Command, readonly ClusterReason[]])[] = [
  [editCluster, ["AuthStale", "LoginRequired", "TlsNeeded", "TakeOverHolding", "Paused", "QuotaAlmostReached"]],
  [editCluster, ["PolicyInvalid", "PolicyRejected", "QuotasOvercommitted", "HistoryUnbounded", "UsersUnidentified"]],
  [editCluster, ["MajorityOnOneNode", "MajorityInOneZone"]],
  [
    (target) => kubectl(target, `get pods -o wide ${selector(target)},${LABELS.component}=${MEMBER_COMPONENT}`),
    ["QuorumLost", "NoLeader", "NoSurvivor", "MemberUnhealthy", "MembersUnreachable", "RolloutStalled"],
  ],
  [
    (target) => kubectl(target, `describe pvc ${selector(target)}`),
    ["ExpansionStalled", "RenewalBlocked", "CopyKept", "ForeignVolume", "AdoptionBlocked"],
  ],
  [
    (target) => kubectl(target, "get etcdbackups -o wide"),
    ["BackupFailed", "StoreUnreachable", "StoreRefused", "FinalBackupFailed"],
  ],
  [(target) => kubectl(target, "get etcdrestores -o wide"), ["RestoreFailed"]],
  [(target) => kubectl(target, `kvorum top ${nameOf(target)}`), ["NoSpace"]],
  [otherStatus, ["PartnerUnreachable", "PartnerDiverged", "NoStandby", "Fenced"]],
  // A standby's operator finds these obstacles, and they are in its site.
  [
    (target) => (followsPartner(target.cluster) ? describeCluster(target) : otherStatus(target)),
    ["StandbyBehind", "SwitchoverBlocked", "FailoverImpeded"],
  ],
  // Nothing copies an EtcdUser from the standby.
  [
    (target) => (doesPrimaryLackUsers(target) ? kubectl(target, "get etcdusers") : inPrimary(target, "copy-users")),
    ["UsersMissing"],
  ],
  [(target) => inBothSites(target, "rejoin"), ["PartnerIsPrimary"]],
  // Only the site that has failed over knows which one is the old primary.
  [
    (target) => (awaitsRejoin(target.cluster) ? inBothSites(target, "failover") : otherStatus(target)),
    ["TwoPrimaries"],
  ],
];

/** Returns the remedy and the next command for the reason of a cluster's condition. */
export function reasonAdvice(target: Target, reason: ClusterReason): Advice {
  if (reason === "SurvivorFound") return recoveryAdvice(target);
  const [command = describeCluster] = COMMANDS.find(([, reasons]) => reasons.includes(reason)) ?? [];
  return {
    remedy: reason === "Paused" ? "Set spec.paused to false." : runbookAdvice(reason),
    command: command(target),
  };
}

/** Names the runbook of a reason, if it has one. */
export function runbookAdvice(reason: ClusterReason): string | undefined {
  const runbook = RUNBOOKS[reason];
  return runbook && `Follow docs/runbooks/${runbook}.`;
}

/** The status lists only the users that this site lacks. If there are none, the other site lacks some. */
function doesPrimaryLackUsers({ cluster }: Target): boolean {
  return (cluster.status?.partner?.missingUsers === undefined) === followsPartner(cluster);
}

function recoveryAdvice(target: Target): Advice {
  if (followsPartner(target.cluster))
    return {
      remedy: "Fail over only if the primary cannot return in time, as in docs/operator/failover.md.",
      command: inBothSites(target, "failover"),
    };
  return {
    remedy: [unseenPartner(target.cluster) ?? [], "The next command does that, after a question."].flat().join(" "),
    command: kubectl(target, `kvorum recover ${nameOf(target)}`),
  };
}
