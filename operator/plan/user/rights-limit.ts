import type { UserAccount } from "../../types/user/user-account.ts";
import type { DesiredAccount } from "./account-changes.ts";
import { exceeds, narrowAccount } from "./narrow-account.ts";

/**
 * The most that an EtcdUser may grant. `Held` allows only what its user has in etcd. Only the user of a shared
 * certificate has a limit, because the EtcdUser's author does not choose who holds that certificate.
 */
export type RightsLimit = DesiredAccount | "Held" | undefined;

/** Returns `desired` itself if the limit allows it, and otherwise the part that the limit allows. */
export function withinLimit(desired: DesiredAccount, limit: RightsLimit, held?: UserAccount): DesiredAccount {
  if (limit === undefined) return desired;
  const { permissions = [], roles = [] } = (limit === "Held" ? held : limit) ?? {};
  // The user's own role grants nothing but its permissions.
  const allowed = { permissions, roles: [...new Set([...desired.roles.slice(0, 1), ...roles])] };
  return roles.includes("root") || !exceeds(desired, allowed) ? desired : narrowAccount(desired, allowed);
}
