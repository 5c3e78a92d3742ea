import type { Client } from "../../server/client/client.ts";
import type { AccountChange, KeyPermission, UserAccount } from "../types/user-account.ts";
import { AUTH_TIMEOUT_MS } from "./authentication.ts";
import { resultOf, succeeded, type EtcdFailureKind, type EtcdResult } from "./etcd-failure.ts";
import { newPassword } from "./password.ts";

/** Names of a user and of the role of its own. */
export interface AccountNames {
  readonly user: string;
  readonly role: string;
  /** Whether the user is made as one that can have a password. */
  readonly hasPassword?: boolean;
}

/** In the order of etcd's Permission.Type. */
const ACCESS = ["Read", "Write", "ReadWrite"] as const;

const OPTIONS = { timeoutMs: AUTH_TIMEOUT_MS } as const;

/** Looks at a user and its role, as a quorum has them. */
export async function readAccount({ auth }: Client, { user, role }: AccountNames): Promise<EtcdResult<UserAccount>> {
  const foundRole = await resultOf(`reading role ${role}`, auth.roleGet({ role }, OPTIONS));
  if (!foundRole.ok && foundRole.failure.kind !== "NotFound") return foundRole;
  const foundUser = await resultOf(`reading user ${user}`, auth.userGet({ name: user }, OPTIONS));
  if (!foundUser.ok && foundUser.failure.kind !== "NotFound") return foundUser;
  return succeeded({
    permissions: foundRole.ok
      ? foundRole.value.perm.map(({ permType, key, rangeEnd }) => ({
          access: ACCESS[permType],
          key: Buffer.from(key).toString("hex"),
          rangeEnd: Buffer.from(rangeEnd).toString("hex"),
        }))
      : undefined,
    roles: foundUser.ok ? foundUser.value.roles : undefined,
  });
}

/** Makes changes, one after the other, up to the first that fails. What was done before is no failure. */
export async function changeAccount(
  client: Client,
  names: AccountNames,
  changes: readonly AccountChange[],
): Promise<EtcdResult<void>> {
  for (const change of changes) {
    const { doing, call, doneBefore } = callFor(client, names, change);
    const result = await resultOf(doing, call);
    if (!result.ok && result.failure.kind !== doneBefore) return result;
  }
  return succeeded(undefined);
}

interface ChangeCall {
  readonly doing: string;
  readonly call: Promise<unknown>;
  /** What etcd answers if that was done already. */
  readonly doneBefore?: EtcdFailureKind;
}

function callFor(
  { auth }: Client,
  { user, role, hasPassword = false }: AccountNames,
  change: AccountChange,
): ChangeCall {
  switch (change.kind) {
    case "AddRole":
      return { doing: `creating role ${role}`, call: auth.roleAdd({ name: role }, OPTIONS), doneBefore: "Conflict" };
    case "Grant": {
      const perm = wirePermission(change.permission);
      return { doing: `updating role ${role}`, call: auth.roleGrantPermission({ name: role, perm }, OPTIONS) };
    }
    case "Revoke": {
      const { key, rangeEnd } = wirePermission(change.permission);
      const call = auth.roleRevokePermission({ role, key, rangeEnd }, OPTIONS);
      return { doing: `updating role ${role}`, call, doneBefore: "NotFound" };
    }
    case "AddUser": {
      // Nobody knows this one; the Secret's takes its place.
      const login = hasPassword ? { password: newPassword() } : { options: { noPassword: true } };
      const call = auth.userAdd({ name: user, ...login }, OPTIONS);
      return { doing: `creating user ${user}`, call, doneBefore: "Conflict" };
    }
    case "GiveRole":
      return {
        doing: `granting user ${user} the role ${change.role}`,
        call: auth.userGrantRole({ user, role: change.role }, OPTIONS),
      };
    case "TakeRole": {
      const call = auth.userRevokeRole({ name: user, role: change.role }, OPTIONS);
      return { doing: `revoking the role ${change.role} from user ${user}`, call, doneBefore: "NotFound" };
    }
    case "DeleteUser":
      return { doing: `deleting user ${user}`, call: auth.userDelete({ name: user }, OPTIONS), doneBefore: "NotFound" };
    case "DeleteRole":
      return { doing: `deleting role ${role}`, call: auth.roleDelete({ role }, OPTIONS), doneBefore: "NotFound" };
  }
}

function wirePermission({ access, key, rangeEnd }: KeyPermission) {
  return { permType: ACCESS.indexOf(access), key: Buffer.from(key, "hex"), rangeEnd: Buffer.from(rangeEnd, "hex") };
}
