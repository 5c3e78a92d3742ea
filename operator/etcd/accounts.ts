import type { Client } from "../../server/client/client.ts";
import type { AccountChange, KeyPermission, UserAccount } from "../types/user/user-account.ts";
import { AUTH_TIMEOUT_MS, PASSWORD_TIMEOUT_MS } from "./authentication.ts";
import { toEtcdResult, succeeded, type EtcdFailureKind, type EtcdResult } from "./etcd-failure.ts";
import { newPassword } from "./password.ts";

/** The names of a user and of its dedicated role. */
export interface AccountNames {
  readonly user: string;
  readonly role: string;
  /** Whether the user is created with password authentication. */
  readonly hasPassword?: boolean;
  /** The password of a new user. The default is a random one, which the one in the Secret replaces later. */
  readonly password?: string | undefined;
}

/** The access types, in the order of etcd's Permission.Type. */
const ACCESS = ["Read", "Write", "ReadWrite"] as const;

const OPTIONS = { timeoutMs: AUTH_TIMEOUT_MS } as const;

/** Lists the names of all users. */
export async function listUsers({ auth }: Client): Promise<EtcdResult<readonly string[]>> {
  const result = await toEtcdResult("listing the users", auth.userList({}, OPTIONS));
  return result.ok ? succeeded(result.value.users) : result;
}

/** Reads a user's roles. They are undefined if the user does not exist. */
export async function readRoles({ auth }: Client, user: string): Promise<EtcdResult<UserAccount["roles"]>> {
  const result = await toEtcdResult(`reading user ${user}`, auth.userGet({ name: user }, OPTIONS));
  if (result.ok) return succeeded(result.value.roles);
  return result.failure.kind === "NotFound" ? succeeded(undefined) : result;
}

/** Reads a user and its role through a quorum. */
export async function readAccount(client: Client, { user, role }: AccountNames): Promise<EtcdResult<UserAccount>> {
  const roleResult = await toEtcdResult(`reading role ${role}`, client.auth.roleGet({ role }, OPTIONS));
  if (!roleResult.ok && roleResult.failure.kind !== "NotFound") return roleResult;
  const roles = await readRoles(client, user);
  if (!roles.ok) return roles;
  return succeeded({
    permissions: roleResult.ok
      ? roleResult.value.perm.map(({ permType, key, rangeEnd }) => ({
          access: ACCESS[permType],
          key: Buffer.from(key).toString("hex"),
          rangeEnd: Buffer.from(rangeEnd).toString("hex"),
        }))
      : undefined,
    roles: roles.value,
  });
}

/**
 * Applies the changes in order, and stops at the first failure. A change that was already applied counts as a success.
 */
export async function changeAccount(
  client: Client,
  names: AccountNames,
  changes: readonly AccountChange[],
): Promise<EtcdResult<void>> {
  for (const change of changes) {
    const { description, call, alreadyAppliedKind } = startChange(client, names, change);
    const result = await toEtcdResult(description, call);
    if (!result.ok && result.failure.kind !== alreadyAppliedKind) return result;
  }
  return succeeded(undefined);
}

interface ChangeCall {
  readonly description: string;
  readonly call: Promise<unknown>;
  /** The failure that etcd returns if the change was already applied. */
  readonly alreadyAppliedKind?: EtcdFailureKind;
}

function startChange(
  { auth }: Client,
  { user, role, hasPassword = false, password }: AccountNames,
  change: AccountChange,
): ChangeCall {
  switch (change.kind) {
    case "AddRole":
      return {
        description: `creating role ${role}`,
        call: auth.roleAdd({ name: role }, OPTIONS),
        alreadyAppliedKind: "Conflict",
      };
    case "Grant": {
      const perm = toWirePermission(change.permission);
      return { description: `updating role ${role}`, call: auth.roleGrantPermission({ name: role, perm }, OPTIONS) };
    }
    case "Revoke": {
      const { key, rangeEnd } = toWirePermission(change.permission);
      const call = auth.roleRevokePermission({ role, key, rangeEnd }, OPTIONS);
      return { description: `updating role ${role}`, call, alreadyAppliedKind: "NotFound" };
    }
    case "AddUser": {
      const credentials = hasPassword ? { password: password ?? newPassword() } : { options: { noPassword: true } };
      const call = auth.userAdd(
        { name: user, ...credentials },
        hasPassword ? { timeoutMs: PASSWORD_TIMEOUT_MS } : OPTIONS,
      );
      return { description: `creating user ${user}`, call, alreadyAppliedKind: "Conflict" };
    }
    case "GrantRole":
      return {
        description: `granting user ${user} the role ${change.role}`,
        call: auth.userGrantRole({ user, role: change.role }, OPTIONS),
      };
    case "RevokeRole": {
      const call = auth.userRevokeRole({ name: user, role: change.role }, OPTIONS);
      return {
        description: `revoking the role ${change.role} from user ${user}`,
        call,
        alreadyAppliedKind: "NotFound",
      };
    }
    case "DeleteUser":
      return {
        description: `deleting user ${user}`,
        call: auth.userDelete({ name: user }, OPTIONS),
        alreadyAppliedKind: "NotFound",
      };
    case "DeleteRole":
      return {
        description: `deleting role ${role}`,
        call: auth.roleDelete({ role }, OPTIONS),
        alreadyAppliedKind: "NotFound",
      };
  }
}

function toWirePermission({ access, key, rangeEnd }: KeyPermission) {
  return { permType: ACCESS.indexOf(access), key: Buffer.from(key, "hex"), rangeEnd: Buffer.from(rangeEnd, "hex") };
}
