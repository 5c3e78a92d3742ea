import { create } from "@bufbuild/protobuf";
import type { WriteBuffer } from "../../storage/backend/write-buffer.ts";
import { compareBytes, equalBytes } from "../../lib/base/bytes.ts";
import { DomainError } from "../../lib/base/domain-error.ts";
import {
  Permission_Type as PermissionType,
  PermissionSchema,
  RoleSchema,
  UserAddOptionsSchema,
  UserSchema,
  type Permission,
  type Role,
  type User,
} from "../../lib/proto/gen/auth_pb.js";
import type {
  AuthRoleGrantPermissionRequest,
  AuthRoleRevokePermissionRequest,
  AuthUserAddRequest,
  AuthUserChangePasswordRequest,
} from "../../lib/proto/gen/rpc_pb.js";
import { AccessRights, ROOT } from "./access-rights.ts";
import { AuthRecords, type AuthBucket, type UnreadableNames } from "./auth-records.ts";
import { sortNames, nameBytes } from "./name-order.ts";
import { decodePasswordHash } from "./password-hash.ts";
import { isValidPermission } from "./permission-ranges.ts";

const EMPTY = new Uint8Array();

/**
 * Manages users, roles and permissions (etcd auth/store.go). It is synchronous and deterministic, because the proposing
 * member generates password hashes and tokens. Each change to users or roles increments the auth revision, and so does
 * disabling auth. A rejected request changes nothing.
 */
export class AuthStore {
  readonly #records: AuthRecords;
  readonly rights: AccessRights;
  /** The auth revision at which each user got its password, if that was after the load. No row holds it. */
  readonly #passwordRevisions = new Map<string, number>();
  #loadedRevision = 0;

  constructor(buffer: WriteBuffer) {
    this.#records = new AuthRecords(buffer);
    this.rights = new AccessRights(this.#records);
  }

  /** Loads a row of one of the three auth buckets. */
  load(bucket: AuthBucket, key: Uint8Array, value: Uint8Array): void {
    this.#records.load(bucket, key, value);
  }

  /**
   * Completes the load. Call it after the last row. As in etcd, a store that has never used auth starts at revision 1.
   */
  finishLoading(): void {
    if (this.#records.revision === 0) this.#records.bumpRevision();
    this.#loadedRevision = this.revision;
    this.rights.clearCache();
  }

  get isEnabled(): boolean {
    return this.#records.isEnabled;
  }

  get revision(): number {
    return this.#records.revision;
  }

  /** Changes whenever a permission check may get another result. It is 0 while auth is disabled. */
  get enforcedRevision(): number {
    return this.isEnabled ? this.revision : 0;
  }

  /**
   * Enables auth. Returns false if it was already enabled. Fails with `root-user-not-exist` or `root-role-not-exist`.
   */
  enable(): boolean {
    if (this.isEnabled) return false;
    const root = this.#records.user(ROOT);
    if (!root) throw new DomainError("root-user-not-exist");
    if (!root.roles.includes(ROOT)) throw new DomainError("root-role-not-exist");
    this.#records.setEnabled(true);
    return true;
  }

  /** Disables auth. Returns false if it was already disabled. */
  disable(): boolean {
    if (!this.isEnabled) return false;
    this.#records.setEnabled(false);
    this.#records.bumpRevision();
    return true;
  }

  /**
   * Throws unless the user can log in with a password. The password itself was verified earlier. Fails with
   * `auth-not-enabled` or `auth-failed`.
   */
  checkLogin(name: string): void {
    if (!this.isEnabled) throw new DomainError("auth-not-enabled");
    const user = this.#records.user(name);
    if (!user || hasNoPassword(user)) throw new DomainError("auth-failed");
  }

  /**
   * Returns the hash to verify a user's password against. Fails with `auth-not-enabled`, `auth-failed` or
   * `no-password-user`.
   */
  passwordHashOf(name: string): Uint8Array {
    if (!this.isEnabled) throw new DomainError("auth-not-enabled");
    const user = this.#records.user(name);
    if (!user) throw new DomainError("auth-failed");
    if (hasNoPassword(user)) throw new DomainError("no-password-user");
    return user.password;
  }

  /**
   * Checks whether a user is known to have kept its password since this auth revision. The result depends on when this
   * member loaded its state, so applying an entry must not use it.
   */
  hasKeptPasswordSince(name: string, revision: number): boolean {
    if (revision >= this.revision) return true;
    return (
      this.#records.user(name) !== undefined && revision >= (this.#passwordRevisions.get(name) ?? this.#loadedRevision)
    );
  }

  /** Returns the user with this name. Fails with `user-not-found`. */
  user(name: string): User {
    const user = this.#records.user(name);
    if (!user) throw new DomainError("user-not-found");
    return user;
  }

  findUser(name: string): User | undefined {
    return this.#records.user(name);
  }

  /** The user names, sorted by their bytes. */
  get userNames(): string[] {
    return this.#records.userNames;
  }

  /** The role names, sorted by their bytes. */
  get roleNames(): string[] {
    return this.#records.roleNames;
  }

  get unreadableNames(): UnreadableNames {
    return this.#records.unreadableNames;
  }

  /**
   * Returns a role's permissions. The root role has all permissions, regardless of its stored row. Fails with
   * `role-not-found`.
   */
  permissionsOf(name: string): readonly Permission[] {
    const role = this.#role(name);
    return name === ROOT ? [rootPermission()] : role.keyPermission;
  }

  /** Fails with `user-empty`, `user-already-exist` or `no-password-user`. */
  addUser({ name, options = create(UserAddOptionsSchema), hashedPassword }: AuthUserAddRequest): void {
    if (name === "") throw new DomainError("user-empty");
    if (this.#records.user(name)) throw new DomainError("user-already-exist");
    const password = options.noPassword ? EMPTY : requirePasswordHash(hashedPassword);
    this.#putUser(create(UserSchema, { name: nameBytes(name), password, options }));
    this.#passwordRevisions.set(name, this.revision);
  }

  /** Fails with `invalid-auth-management` or `user-not-found`. */
  deleteUser(name: string): void {
    if (this.isEnabled && name === ROOT) throw new DomainError("invalid-auth-management");
    this.user(name);
    this.#records.deleteUser(name);
    this.#passwordRevisions.delete(name);
    this.#onChanged();
  }

  /** Fails with `user-not-found` or `no-password-user`. */
  changePassword({ name, hashedPassword }: AuthUserChangePasswordRequest): void {
    const user = this.user(name);
    this.#putUser({ ...user, password: hasNoPassword(user) ? EMPTY : requirePasswordHash(hashedPassword) });
    this.#passwordRevisions.set(name, this.revision);
  }

  /**
   * Grants a role to a user. Does nothing if the user already has it. Fails with `user-not-found` or `role-not-found`.
   */
  grantRole(username: string, role: string): void {
    const user = this.user(username);
    // The root role can be granted even if it does not exist.
    if (role !== ROOT) this.#role(role);
    if (user.roles.includes(role)) return;
    this.#putUser({ ...user, roles: sortNames([...user.roles, role]) });
  }

  /** Fails with `invalid-auth-management`, `user-not-found` or `role-not-granted`. */
  revokeRole(username: string, role: string): void {
    if (this.isEnabled && username === ROOT && role === ROOT) throw new DomainError("invalid-auth-management");
    const user = this.user(username);
    if (!user.roles.includes(role)) throw new DomainError("role-not-granted");
    this.#putUser(withoutRole(user, role));
  }

  /** Fails with `role-empty` or `role-already-exist`. */
  addRole(name: string): void {
    if (name === "") throw new DomainError("role-empty");
    if (this.#records.role(name)) throw new DomainError("role-already-exist");
    this.#putRole(create(RoleSchema, { name: nameBytes(name) }));
  }

  /** Deletes a role and revokes it from all its users. Fails with `invalid-auth-management` or `role-not-found`. */
  deleteRole(name: string): void {
    if (this.isEnabled && name === ROOT) throw new DomainError("invalid-auth-management");
    this.#role(name);
    this.#records.deleteRole(name);
    const usersWithRole = [...this.#records.users].filter(({ roles }) => roles.includes(name));
    for (const user of usersWithRole) this.#records.putUser(withoutRole(user, name));
    this.#onChanged();
  }

  /** Fails with `permission-not-given`, `invalid-auth-management` or `role-not-found`. */
  grantPermission({ name, perm }: AuthRoleGrantPermissionRequest): void {
    if (!perm) throw new DomainError("permission-not-given");
    if (!isValidPermission(perm)) throw new DomainError("invalid-auth-management");
    const role = this.#role(name);
    const { permType, key, rangeEnd } = perm;
    const granted = create(PermissionSchema, { permType, key: key.slice(), rangeEnd: rangeEnd.slice() });
    this.#putRole({ ...role, keyPermission: withPermission(role.keyPermission, granted) });
  }

  /** Fails with `role-not-found` or `permission-not-granted`. */
  revokePermission({ role: name, key, rangeEnd }: AuthRoleRevokePermissionRequest): void {
    const role = this.#role(name);
    const remaining = role.keyPermission.filter((permission) => !hasSameKeyRange(permission, { key, rangeEnd }));
    if (remaining.length === role.keyPermission.length) throw new DomainError("permission-not-granted");
    this.#putRole({ ...role, keyPermission: remaining });
  }

  #role(name: string): Role {
    const role = this.#records.role(name);
    if (!role) throw new DomainError("role-not-found");
    return role;
  }

  #putUser(user: User): void {
    this.#records.putUser(user);
    this.#onChanged();
  }

  #putRole(role: Role): void {
    this.#records.putRole(role);
    this.#onChanged();
  }

  #onChanged(): void {
    this.#records.bumpRevision();
    this.rights.clearCache();
  }
}

/**
 * Returns the permissions with `granted` added, sorted by key. An existing permission for the same range gets the new
 * type instead.
 */
function withPermission(permissions: readonly Permission[], granted: Permission): Permission[] {
  // etcd checks only the first permission that starts at the key. Later permissions for the same range are kept as
  // duplicates.
  const index = permissions.findIndex(({ key }) => compareBytes(key, granted.key) >= 0);
  const found = permissions[index];
  if (found && hasSameKeyRange(found, granted)) return permissions.with(index, granted);
  return [...permissions, granted].toSorted((a, b) => compareBytes(a.key, b.key));
}

function hasSameKeyRange(permission: Permission, { key, rangeEnd }: Pick<Permission, "key" | "rangeEnd">): boolean {
  return equalBytes(permission.key, key) && equalBytes(permission.rangeEnd, rangeEnd);
}

function withoutRole(user: User, role: string): User {
  return { ...user, roles: user.roles.filter((name) => name !== role) };
}

/**
 * Checks whether a user was created without a password. A user from before etcd 3.4 has no options, and always has a
 * password.
 */
function hasNoPassword({ options }: User): boolean {
  return options?.noPassword ?? false;
}

/**
 * Decodes a request's password hash, or throws if it is malformed. A missing hash decodes to an empty one, which no
 * password matches.
 */
function requirePasswordHash(text: string): Uint8Array {
  const hash = decodePasswordHash(text);
  if (!hash) throw new DomainError("no-password-user");
  return hash;
}

function rootPermission(): Permission {
  return create(PermissionSchema, { permType: PermissionType.READWRITE, key: EMPTY, rangeEnd: Uint8Array.of(0) });
}
