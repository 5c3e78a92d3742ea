import { findCondition } from "../../types/condition.ts";
import type { EtcdUser } from "../../types/user/etcd-user.ts";
import { USER_REASONS, type UserReason } from "../../types/user/user-reason.ts";
import { editCluster, inPrimary, kubectl, type Target } from "./next-command.ts";
import type { Problem } from "./problem.ts";

/** The reasons that are no problem, or only repeat one of the cluster. */
const IGNORED_REASONS: readonly UserReason[] = [
  "UserReady",
  "ClusterNotFound",
  "ClusterDeleted",
  "ClusterPaused",
  "ClusterUnavailable",
];
/** The reasons that a new or deleted user has for a while. */
const PASSING_REASONS: readonly UserReason[] = ["MakingUser", "AuthPending", "TlsRequired", "Deleting"];
const PASSING_LIMIT_MS = 300_000;
const MAX_NAMES = 5;

/** Lists the EtcdUsers that are not ready, with one problem for each reason. */
export function userProblems(target: Target, users: readonly EtcdUser[], nowMs: number): readonly Problem[] {
  return [...Map.groupBy(users, (user) => problemReason(user, nowMs))].flatMap(([reason, group]) => {
    if (reason === undefined) return [];
    const names = group.slice(0, MAX_NAMES).map(({ metadata }) => metadata.name);
    const more = group.length > names.length ? ` and ${String(group.length - names.length)} more` : "";
    const message = `EtcdUser ${names.join(", ")}${more}: ${USER_REASONS[reason]}`;
    const subject = `etcduser/${names.join(",")}`;
    return [{ severity: "Warning", reason, subject, message, ...advice(target, reason, names) }];
  });
}

function problemReason({ status }: EtcdUser, nowMs: number): UserReason | undefined {
  const ready = findCondition(status?.conditions, "Ready");
  const reason = ready?.reason as UserReason;
  if (!ready || IGNORED_REASONS.includes(reason)) return undefined;
  const isPassing = PASSING_REASONS.includes(reason) && nowMs - Date.parse(ready.lastTransitionTime) < PASSING_LIMIT_MS;
  return isPassing ? undefined : reason;
}

function advice(target: Target, reason: UserReason, names: readonly string[]): Pick<Problem, "remedy" | "command"> {
  if (reason === "DiffersFromPrimary") return { command: inPrimary(target, "copy-users") };
  if (reason === "AuthDisabled")
    return { remedy: "No permission is enforced until you set it to true.", command: editCluster(target) };
  return { command: kubectl(target, `describe etcduser ${names.join(" ")}`) };
}
