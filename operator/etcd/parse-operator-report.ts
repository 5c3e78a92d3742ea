import { PARTNER_STATUS } from "../types/cluster-spec/partner-schema.ts";
import { CLUSTER_REASONS } from "../types/cluster/condition-reason.ts";
import type { Finding, OperatorReport, ReceivedReport } from "../types/cluster/operator-report.ts";

/** Parses the report that a pod has kept. It drops a finding whose reason this release does not know. */
export function parseOperatorReport(content: object, ageMs: unknown): ReceivedReport | undefined {
  const { role, hasHadData, switchover, failover, users, missingUsers, archived } = content as Partial<OperatorReport>;
  const hasRole = role !== undefined && PARTNER_STATUS.properties.role.enum.includes(role);
  if (!hasRole || typeof hasHadData !== "boolean" || typeof ageMs !== "number") return undefined;
  return {
    role,
    hasHadData,
    ageMs,
    ...(isFinding(switchover) && { switchover }),
    ...(isFinding(failover) && { failover }),
    ...(isNameList(users) && { users }),
    ...(isNameList(missingUsers) && { missingUsers }),
    ...(typeof archived?.clusterId === "string" && Number.isSafeInteger(archived.revision) && { archived }),
  };
}

function isFinding(value: unknown): value is Finding {
  const { status = "", reason = "", message } = (value ?? {}) as Partial<Finding>;
  const hasStatus = ["True", "False", "Unknown"].includes(status);
  return hasStatus && Object.hasOwn(CLUSTER_REASONS, reason) && typeof message === "string";
}

function isNameList(value: unknown): value is readonly string[] {
  return Array.isArray(value) && value.every((name) => typeof name === "string");
}
