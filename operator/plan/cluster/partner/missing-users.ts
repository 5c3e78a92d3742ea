import { MAX_MISSING_USERS } from "../../../types/cluster-spec/partner-schema.ts";
import type { ConditionUpdate } from "../../../types/condition.ts";
import type { Observation } from "../observation.ts";
import type { Partner } from "./observed-partner.ts";

type Update = ConditionUpdate<"UsersMissing"> & { readonly reason: "UsersMissing" };

/** The room for names in a report, of which a pod keeps 64 KiB. */
const MAX_REPORTED_BYTES = 32 * 1024;

/** Lists the users that this site would have no Secret for as the primary. A silent partner's last report still counts. */
export function missingUsers({ users, report }: Partner): readonly string[] {
  const declared = new Set(users?.declared);
  const expected = report?.users ?? users?.recordedMissing ?? [];
  return expected.filter((name) => !declared.has(name)).slice(0, MAX_MISSING_USERS);
}

/** Lists the users that this site tells its partner of. */
export function reportedUsers({ users }: Partner): readonly string[] {
  let bytes = 0;
  return (users?.working ?? []).filter((name) => (bytes += JSON.stringify(name).length + 1) <= MAX_REPORTED_BYTES);
}

/** Computes the condition UsersMissing from the findings of both sites. It exists only while it is True. */
export function usersCondition({ cluster }: Observation, partner: Partner): readonly Update[] {
  const sentences = [
    { site: cluster.name, names: missingUsers(partner), isPrimary: partner.role === "Primary" },
    { site: partner.name, names: partner.report?.missingUsers ?? [], isPrimary: partner.role !== "Primary" },
  ].flatMap(({ site, names, isPrimary }) => {
    const remedy = isPrimary ? "create each one there" : 'run "kubectl kvorum copy-users"';
    return names.length > 0 ? [`${site} has no EtcdUser, and so no Secret, for ${names.join(", ")}: ${remedy}`] : [];
  });
  if (sentences.length === 0) return [];
  return [{ type: "UsersMissing", status: "True", reason: "UsersMissing", message: sentences.join(". ") }];
}
