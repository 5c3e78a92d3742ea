import { fromBinary, toBinary } from "@bufbuild/protobuf";
import { AUTH } from "../../storage/backend/buckets.ts";
import { readUint64, uint64Bytes } from "../../storage/backend/uint64.ts";
import type { WriteBuffer } from "../../storage/backend/write-buffer.ts";
import { equalBytes } from "../../lib/base/bytes.ts";
import { LargeMap } from "../../lib/base/large-map.ts";
import { utf8Text } from "../../lib/base/utf8-text.ts";
import { RoleSchema, UserSchema, type Role, type User } from "../../lib/proto/gen/auth_pb.js";
import { escapeInvalidStrings } from "../../lib/proto/escape-invalid-strings.ts";
import { sortNames, nameBytes, decodeName } from "./name-order.ts";

/** The buckets that hold auth data. */
export type AuthBucket = "auth" | "authRoles" | "authUsers";

/**
 * The users and roles whose stored names are not valid UTF-8, listed by their decoded names. Only etcd 3.6 and earlier
 * write such rows.
 */
export interface UnreadableNames {
  readonly users: readonly string[];
  readonly roles: readonly string[];
}

const ON = Uint8Array.of(1);
const OFF = Uint8Array.of(0);

/**
 * Holds the users, the roles, the enabled flag and the auth revision. All are kept in memory and stored in etcd's row
 * format. Records are replaced, never modified in place.
 */
export class AuthRecords {
  readonly #buffer: WriteBuffer;
  readonly #users = new LargeMap<User>();
  readonly #roles = new LargeMap<Role>();
  /** The original row keys of names that are not valid UTF-8, keyed by decoded name. */
  readonly #unreadable = { authUsers: new LargeMap<Uint8Array>(), authRoles: new LargeMap<Uint8Array>() };
  #isEnabled = false;
  #revision = 0;

  constructor(buffer: WriteBuffer) {
    this.#buffer = buffer;
  }

  get isEnabled(): boolean {
    return this.#isEnabled;
  }

  get revision(): number {
    return this.#revision;
  }

  /** Loads a row of one of the three auth buckets. */
  load(bucket: AuthBucket, key: Uint8Array, value: Uint8Array): void {
    if (bucket === "auth") {
      if (equalBytes(key, AUTH.enabled)) this.#isEnabled = equalBytes(value, ON);
      else if (equalBytes(key, AUTH.revision)) this.#revision = readUint64(value);
      return;
    }
    const text = utf8Text(key);
    const name = text ?? decodeName(key);
    if (text === undefined) this.#unreadable[bucket].set(name, Uint8Array.from(key));
    if (bucket === "authUsers") this.#users.set(name, decodeUser(value));
    else this.#roles.set(name, fromBinary(RoleSchema, value));
  }

  setEnabled(isEnabled: boolean): void {
    this.#isEnabled = isEnabled;
    this.#buffer.put("auth", AUTH.enabled, isEnabled ? ON : OFF);
  }

  bumpRevision(): void {
    this.#revision++;
    this.#buffer.put("auth", AUTH.revision, uint64Bytes(this.#revision));
  }

  user(name: string): User | undefined {
    return this.#users.get(name);
  }

  role(name: string): Role | undefined {
    return this.#roles.get(name);
  }

  get users(): Iterable<User> {
    return this.#users.values();
  }

  /** The user names, sorted by their bytes like their rows. */
  get userNames(): string[] {
    return sortNames(this.#users.keys());
  }

  /** The role names, sorted by their bytes like their rows. */
  get roleNames(): string[] {
    return sortNames(this.#roles.keys());
  }

  get unreadableNames(): UnreadableNames {
    const { authUsers, authRoles } = this.#unreadable;
    return { users: sortNames(authUsers.keys()), roles: sortNames(authRoles.keys()) };
  }

  putUser(user: User): void {
    this.#buffer.put("authUsers", user.name, toBinary(UserSchema, user));
    this.#users.set(decodeName(user.name), user);
  }

  deleteUser(name: string): void {
    this.#users.delete(name);
    this.#deleteRow("authUsers", name);
  }

  putRole(role: Role): void {
    this.#buffer.put("authRoles", role.name, toBinary(RoleSchema, role));
    this.#roles.set(decodeName(role.name), role);
  }

  deleteRole(name: string): void {
    this.#roles.delete(name);
    this.#deleteRow("authRoles", name);
  }

  /**
   * Deletes the row of a user or role. A name can have two row keys: its UTF-8 encoding, and the original invalid bytes
   * that decode to it. Both rows are deleted, because a remaining row would restore the user or role at the next start.
   */
  #deleteRow(bucket: "authRoles" | "authUsers", name: string): void {
    this.#buffer.delete(bucket, nameBytes(name));
    const key = this.#unreadable[bucket].get(name);
    if (key === undefined) return;
    this.#buffer.delete(bucket, key);
    this.#unreadable[bucket].delete(name);
  }
}

/**
 * Decodes a user's row. Role names that are not valid UTF-8 are escaped and sorted again, so that the result is the
 * same as on a member that applied the grants from the log.
 */
function decodeUser(row: Uint8Array): User {
  try {
    return fromBinary(UserSchema, row);
  } catch {
    const user = fromBinary(UserSchema, escapeInvalidStrings(UserSchema, row));
    return { ...user, roles: sortNames(user.roles) };
  }
}
