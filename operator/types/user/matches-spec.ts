import type { Condition } from "../condition.ts";

/**
 * Checks whether an EtcdUser's Ready condition says that its user in etcd matches the spec. Such a user is not Ready
 * while authentication is off or its Secret waits for a takeover, and must not be the reason why authentication stays off.
 */
export function matchesSpec(ready: Pick<Condition, "status" | "reason"> | undefined): boolean {
  return ready?.status === "True" || ["AuthDisabled", "AuthPending", "OpensPeerPort"].includes(ready?.reason ?? "");
}
