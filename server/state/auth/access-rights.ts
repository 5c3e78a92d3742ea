import { DomainError } from "../../lib/base/domain-error.ts";
import { LargeMap } from "../../lib/base/large-map.ts";
import { Permission_Type as PermissionType, type Permission } from "../../lib/proto/gen/auth_pb.js";
import type { AuthRecords } from "./auth-records.ts";
import type { Caller } from "./caller.ts";
import { PermissionRanges, type RequestKeyRange } from "./permission-ranges.ts";

/** The name of the user and of the role that have all permissions. */
export const ROOT = "root";

interface UserRanges {
  readonly read: PermissionRanges;
  readonly write: PermissionRanges;
}

/**
 * Checks users' permissions. While auth is disabled, every check passes. While it is enabled, a failed check throws the
 * same error that etcd returns.
 */
export class AccessRights {
  readonly #records: AuthRecords;
  /** The cached permission ranges of the users that were checked since users or roles last changed. */
  #ranges = new LargeMap<UserRanges>();

  constructor(records: AuthRecords) {
    this.#records = records;
  }

  /** Clears the cached permission ranges. Call it whenever users or roles change. */
  clearCache(): void {
    this.#ranges = new LargeMap();
  }

  /**
   * Throws unless the caller may read the keys. Fails with `user-empty`, `auth-old-revision` or `permission-denied`.
   */
  checkRead(caller: Caller, keys: RequestKeyRange): void {
    this.#check(caller, keys, "read");
  }

  /**
   * Throws unless the caller may write the keys. Fails with `user-empty`, `auth-old-revision` or `permission-denied`.
   */
  checkWrite(caller: Caller, keys: RequestKeyRange): void {
    this.#check(caller, keys, "write");
  }

  /** Throws unless the caller has the root role. Fails with `user-empty`, `user-not-found` or `permission-denied`. */
  checkAdmin(caller: Caller): void {
    if (!this.#records.isEnabled) return;
    if (caller.username === "") throw new DomainError("user-empty");
    const user = this.#records.user(caller.username);
    if (!user) throw new DomainError("user-not-found");
    if (!user.roles.includes(ROOT)) throw new DomainError("permission-denied");
  }

  /** Returns whether `checkAdmin` would pass. */
  isAdmin({ username }: Caller): boolean {
    return !this.#records.isEnabled || (username !== "" && this.hasRole(username, ROOT));
  }

  hasRole(username: string, role: string): boolean {
    return this.#records.user(username)?.roles.includes(role) ?? false;
  }

  #check({ username, revision }: Caller, keys: RequestKeyRange, accessType: keyof UserRanges): void {
    if (!this.#records.isEnabled) return;
    if (revision === 0) throw new DomainError("user-empty");
    if (revision < this.#records.revision) throw new DomainError("auth-old-revision");
    const user = this.#records.user(username);
    if (!user) throw new DomainError("permission-denied");
    if (user.roles.includes(ROOT)) return;
    if (!this.#rangesOf(username, user.roles)[accessType].covers(keys)) throw new DomainError("permission-denied");
  }

  #rangesOf(username: string, roles: readonly string[]): UserRanges {
    const cached = this.#ranges.get(username);
    if (cached) return cached;
    const granted = roles.flatMap((role) => this.#records.role(role)?.keyPermission ?? []);
    const ranges = {
      read: new PermissionRanges(granted.filter(grantsAccess(PermissionType.READ))),
      write: new PermissionRanges(granted.filter(grantsAccess(PermissionType.WRITE))),
    };
    this.#ranges.set(username, ranges);
    return ranges;
  }
}

function grantsAccess(accessType: PermissionType): (permission: Permission) => boolean {
  return ({ permType }) => permType === accessType || permType === PermissionType.READWRITE;
}
