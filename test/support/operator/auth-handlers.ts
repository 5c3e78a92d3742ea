import type { AuthStore } from "#/server/state/auth/auth-store.ts";
import { DomainError } from "#/server/lib/base/domain-error.ts";
import type { Client } from "#/server/client/client.ts";
import { faultStatus } from "#/server/lib/rpc/fault-status.ts";
import { RpcError } from "#/server/lib/rpc/status.ts";

type Calls = Client["auth"];
type AuthHandlers = { readonly [Name in keyof Calls]?: (request: never) => unknown };

/**
 * Returns a fake member's handlers for the user and role RPCs. They use the same `AuthStore` class as a real member.
 * A password stands in for its own hash.
 */
export function authHandlers(store: AuthStore): AuthHandlers {
  const handlers: AuthHandlers = {
    authStatus: () => ({ enabled: store.isEnabled }),
    authEnable: () => store.enable(),
    authDisable: () => store.disable(),
    authenticate: ({ name, password }) => {
      if (Buffer.from(store.passwordHashOf(name)).toString() !== password) throw new DomainError("auth-failed");
    },
    userAdd: ({ name, options, password = "" }) => store.addUser({ name, options, hashedPassword: btoa(password) }),
    userChangePassword: ({ name, password }) => store.changePassword({ name, hashedPassword: btoa(password) }),
    userList: () => ({ users: store.userNames }),
    userGet: ({ name }: { name: string }) => ({ roles: [...store.user(name).roles] }),
    userDelete: ({ name }: { name: string }) => store.deleteUser(name),
    userGrantRole: ({ user, role }: { user: string; role: string }) => store.grantRole(user, role),
    userRevokeRole: ({ name, role }: { name: string; role: string }) => store.revokeRole(name, role),
    roleAdd: ({ name }: { name: string }) => store.addRole(name),
    roleGet: ({ role }: { role: string }) => ({ perm: [...store.permissionsOf(role)] }),
    roleDelete: ({ role }: { role: string }) => store.deleteRole(role),
    roleGrantPermission: (request) => store.grantPermission(request),
    roleRevokePermission: (request) => store.revokePermission(request),
  };
  return Object.fromEntries(
    Object.entries(handlers).map(([name, handler]) => [
      name,
      (request: never) => withRpcErrors(() => handler(request)),
    ]),
  );
}

function withRpcErrors(handler: () => unknown): unknown {
  try {
    return handler() ?? {};
  } catch (error) {
    if (!(error instanceof DomainError)) throw error;
    const [code, message] = faultStatus[error.fault];
    throw new RpcError(code, message);
  }
}
