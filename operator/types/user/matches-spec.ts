import type { Condition } from "../condition.ts";

/**
 * Checks whether an EtcdUser's Ready condition says that its user in etcd matches the spec. Such a user is not Ready
 * while authentication is off, and must not be the reason why it stays off.
 */
export function matchesSpec(ready: Pick<Condition, "status" | "reason"> | undefined): boolean {
  return ready?.status === "True" || ready?.reason === "AuthDisabled" || ready?.reason === "AuthPending";
}
