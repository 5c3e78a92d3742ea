import type { Caller } from "../auth/caller.ts";
import type { Guard } from "./applier.ts";
import type { AuthCommand } from "./auth-command.ts";
import {
  checkDeletePermitted,
  checkLeaseWritable,
  checkPutPermitted,
  checkTxnPermitted,
  type PermissionSources,
} from "./key-permissions.ts";
import type { Operation } from "./operation.ts";

/**
 * Checks each entry against the permissions at the time it is applied. The entry's header gives the user and the auth
 * revision at which that user was authenticated, so the check takes later changes to users and roles into account (etcd
 * apply/apply_auth.go).
 */
export function authGuard(sources: PermissionSources): Guard {
  return (next) => (operation, context) => {
    if (sources.auth.isEnabled) {
      check(sources, operation, { username: context.username, revision: Number(context.authRevision) });
    }
    return next(operation, context);
  };
}

function check(sources: PermissionSources, operation: Operation, caller: Caller): void {
  const { rights } = sources.auth;
  switch (operation.kind) {
    case "put":
      return checkPutPermitted(sources, caller, operation.request);
    case "range":
      return rights.checkRead(caller, operation.request);
    case "delete-range":
      return checkDeletePermitted(sources, caller, operation.request);
    case "txn":
      return checkTxnPermitted(sources, caller, operation.request);
    case "lease-revoke":
      return checkLeaseWritable(sources, caller, operation.request.ID);
    case "auth":
      return checkCommand(sources, operation.command, caller);
    // These operations are not checked here. The services check clients before proposing them, and members also propose
    // them internally, without a user.
    case "compaction":
    case "lease-grant":
    case "lease-checkpoint":
    case "alarm":
    case "cluster-version":
    case "member-attributes":
    case "downgrade-info":
    case "none":
      return;
  }
}

/**
 * Checks an auth request. Root may make any request. Other users may log in, and read their own user and their own
 * roles.
 */
function checkCommand({ auth: { rights } }: PermissionSources, { name, request }: AuthCommand, caller: Caller): void {
  const isAllowedWithoutRoot =
    name === "authenticate" ||
    (name === "authUserGet" && request.name === caller.username) ||
    (name === "authRoleGet" && rights.hasRole(caller.username, request.role));
  if (!isAllowedWithoutRoot) rights.checkAdmin(caller);
}
