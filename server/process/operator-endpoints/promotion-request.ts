import type { MemberIdentity } from "../../member/data-dir/bootstrap/bootstrap.ts";
import { parseIdField } from "../../member/data-dir/permits/permit.ts";

/** The sum of two such numbers leaves a cluster half of the exact integers. */
const MAX_REVISION = 2 ** 51;

/** The body of POST /kvorum/v1/promote. */
export interface PromotionRequest {
  /** The member that the volume must hold. */
  readonly member: MemberIdentity;
  readonly bumpRevision: number;
  readonly seenRevision: number;
}

/** Parses the body. Throws a SyntaxError that describes the problem if it is invalid. */
export function parsePromotionRequest(body: string): PromotionRequest {
  const fields = (JSON.parse(body) ?? {}) as Readonly<Record<string, unknown>>;
  const revision = (name: string, min: number): number => {
    const value = fields[name];
    if (typeof value === "number" && Number.isInteger(value) && value >= min && value <= MAX_REVISION) return value;
    throw new SyntaxError(`${name} must be an integer from ${String(min)} to ${String(MAX_REVISION)}`);
  };
  return {
    member: { selfId: parseIdField(fields, "memberId"), clusterId: parseIdField(fields, "etcdClusterId") },
    bumpRevision: revision("bumpRevision", 1),
    seenRevision: revision("seenRevision", 0),
  };
}
