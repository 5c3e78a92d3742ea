import { unreachable } from "../../lib/base/assert.ts";
import type { Index, Revision } from "../../lib/base/ids.ts";
import type { AuthStore } from "../auth/auth-store.ts";
import { simpleToken } from "../auth/simple-tokens.ts";
import { resolvedDeferred } from "../mvcc/deferred.ts";
import { revisionHeader } from "../mvcc/response-header.ts";
import type { AuthStatusResponse, AuthenticateResponse } from "../../lib/proto/gen/rpc_pb.js";
import type { InternalAuthenticateRequest } from "../../lib/proto/gen/raft_internal_pb.js";
import type { ApplyResult } from "./applier.ts";
import type { AuthCommand } from "./auth-command.ts";
import type { ApplyEvent, ResponseMessage } from "./outcome.ts";

/** The current revision of the key-value store, and the index of the log entry that is being applied. */
export interface AuthPosition {
  readonly revision: Revision;
  readonly index: Index;
}

/** Executes a request to the auth store. The caller's permission has already been checked. */
export function applyAuth(auth: AuthStore, command: AuthCommand, position: AuthPosition): ApplyResult {
  const header = revisionHeader(position.revision);
  switch (command.name) {
    case "authenticate": {
      const { response, applyEvents } = authenticate(auth, command.request, position);
      return resultWithResponse({ ...response, header }, applyEvents);
    }
    case "authEnable": {
      const applyEvents: readonly ApplyEvent[] = auth.enable() ? [{ kind: "auth-enabled" }] : [];
      return resultWithResponse({ $typeName: "etcdserverpb.AuthEnableResponse", header }, applyEvents);
    }
    case "authDisable": {
      const applyEvents: readonly ApplyEvent[] = auth.disable() ? [{ kind: "auth-disabled" }] : [];
      return resultWithResponse({ $typeName: "etcdserverpb.AuthDisableResponse", header }, applyEvents);
    }
    case "authStatus":
      return resultWithResponse({ ...status(auth), header });
    case "authUserAdd":
    case "authUserDelete":
    case "authUserChangePassword":
    case "authUserGrantRole":
    case "authUserRevokeRole":
    case "authUserGet":
    case "authUserList":
      return applyToUser(auth, command, header);
    case "authRoleAdd":
    case "authRoleDelete":
    case "authRoleGrantPermission":
    case "authRoleRevokePermission":
    case "authRoleGet":
    case "authRoleList":
      return applyToRole(auth, command, header);
  }
}

function resultWithResponse(response: ResponseMessage, applyEvents: readonly ApplyEvent[] = []): ApplyResult {
  return { response: resolvedDeferred(response), changes: [], applyEvents, fault: undefined };
}

type Header = ReturnType<typeof revisionHeader>;
type UserCommand = Extract<AuthCommand, { readonly name: `authUser${string}` }>;
type RoleCommand = Extract<AuthCommand, { readonly name: `authRole${string}` }>;

function applyToUser(auth: AuthStore, command: UserCommand, header: Header): ApplyResult {
  switch (command.name) {
    case "authUserAdd":
      auth.addUser(command.request);
      return resultWithResponse({ $typeName: "etcdserverpb.AuthUserAddResponse", header });
    case "authUserDelete": {
      const { name: username } = command.request;
      auth.deleteUser(username);
      return resultWithResponse({ $typeName: "etcdserverpb.AuthUserDeleteResponse", header }, [
        { kind: "tokens-invalidated", username },
      ]);
    }
    case "authUserChangePassword": {
      auth.changePassword(command.request);
      const invalidation = { kind: "tokens-invalidated", username: command.request.name } as const;
      return resultWithResponse({ $typeName: "etcdserverpb.AuthUserChangePasswordResponse", header }, [invalidation]);
    }
    case "authUserGrantRole":
      auth.grantRole(command.request.user, command.request.role);
      return resultWithResponse({ $typeName: "etcdserverpb.AuthUserGrantRoleResponse", header });
    case "authUserRevokeRole":
      auth.revokeRole(command.request.name, command.request.role);
      return resultWithResponse({ $typeName: "etcdserverpb.AuthUserRevokeRoleResponse", header });
    case "authUserGet": {
      const roles = [...auth.user(command.request.name).roles];
      return resultWithResponse({ $typeName: "etcdserverpb.AuthUserGetResponse", header, roles });
    }
    case "authUserList":
      return resultWithResponse({ $typeName: "etcdserverpb.AuthUserListResponse", header, users: auth.userNames });
    default:
      return unreachable(command);
  }
}

function applyToRole(auth: AuthStore, command: RoleCommand, header: Header): ApplyResult {
  switch (command.name) {
    case "authRoleAdd":
      auth.addRole(command.request.name);
      return resultWithResponse({ $typeName: "etcdserverpb.AuthRoleAddResponse", header });
    case "authRoleDelete":
      auth.deleteRole(command.request.role);
      return resultWithResponse({ $typeName: "etcdserverpb.AuthRoleDeleteResponse", header });
    case "authRoleGrantPermission":
      auth.grantPermission(command.request);
      return resultWithResponse({ $typeName: "etcdserverpb.AuthRoleGrantPermissionResponse", header });
    case "authRoleRevokePermission":
      auth.revokePermission(command.request);
      return resultWithResponse({ $typeName: "etcdserverpb.AuthRoleRevokePermissionResponse", header });
    case "authRoleGet": {
      const perm = [...auth.permissionsOf(command.request.role)];
      return resultWithResponse({ $typeName: "etcdserverpb.AuthRoleGetResponse", header, perm });
    }
    case "authRoleList":
      return resultWithResponse({ $typeName: "etcdserverpb.AuthRoleListResponse", header, roles: auth.roleNames });
    default:
      return unreachable(command);
  }
}

function status(auth: AuthStore): AuthStatusResponse {
  const authRevision = BigInt(auth.revision);
  return { $typeName: "etcdserverpb.AuthStatusResponse", enabled: auth.isEnabled, authRevision };
}

/**
 * Applies a login. With simple tokens, every member builds the token from the proposed random prefix and records it.
 * With signed tokens, the prefix is empty, and the member that received the request issues the token.
 */
function authenticate(
  auth: AuthStore,
  { name: username, simpleToken: prefix }: InternalAuthenticateRequest,
  { index }: AuthPosition,
): { readonly response: AuthenticateResponse; readonly applyEvents: readonly ApplyEvent[] } {
  auth.checkLogin(username);
  const token = prefix === "" ? "" : simpleToken(prefix, index);
  const applyEvents: readonly ApplyEvent[] = prefix === "" ? [] : [{ kind: "logged-in", username, token }];
  return { response: { $typeName: "etcdserverpb.AuthenticateResponse", token }, applyEvents };
}
