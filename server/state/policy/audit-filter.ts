import type { ByteString } from "../../lib/base/byte-string.ts";
import type { KeyAction } from "./audit-line.ts";
import type { AuditOperation, AuditRule } from "./policy.ts";

/** One use of a key or a range. As in etcd's requests, `rangeEnd` is empty for one key, and a zero byte for no end. */
export interface KeyAccess {
  readonly action: KeyAction;
  readonly key: ByteString;
  readonly rangeEnd: ByteString;
}

const OPERATION_OF_ACTION: Readonly<Record<KeyAction, AuditOperation>> = {
  put: "Write",
  delete: "Write",
  read: "Read",
  grant: "Admin",
  revoke: "Admin",
};

/**
 * Applies the audit rules to one call. An operation of undefined stands for a call that only `Denied` selects, such as
 * Status.
 */
export class AuditFilter {
  readonly #rules: readonly AuditRule[];
  readonly #user: string | undefined;
  readonly #isDenied: boolean;

  constructor(rules: readonly AuditRule[], user: string | undefined, isDenied: boolean) {
    this.#rules = rules;
    this.#user = user;
    this.#isDenied = isDenied;
  }

  /** The units of work that one check takes, for a `Pace`. */
  get units(): number {
    return 1 + (this.#rules.length >> 5);
  }

  /** Checks whether a rule selects the operation, at least for some keys. */
  selectsSomeKeys(operation: AuditOperation | undefined): boolean {
    return this.#rules.some((rule) => this.#applies(rule, operation));
  }

  /** Checks whether a rule selects the operation whatever its keys are, even if it has none. */
  selectsAllKeys(operation: AuditOperation | undefined): boolean {
    return this.#rules.some((rule) => !rule.prefix && this.#applies(rule, operation));
  }

  selects(access: KeyAccess): boolean {
    const operation = OPERATION_OF_ACTION[access.action];
    for (const rule of this.#rules)
      if (this.#applies(rule, operation) && overlapsPrefix(access, rule.prefix ?? "")) return true;
    return false;
  }

  #applies({ user, operations }: AuditRule, operation: AuditOperation | undefined): boolean {
    if (user !== undefined && user !== this.#user) return false;
    return (
      (operation !== undefined && operations.includes(operation)) || (this.#isDenied && operations.includes("Denied"))
    );
  }
}

/** Checks whether a key has the prefix, or whether a range can contain a key with the prefix. */
export function overlapsPrefix({ key, rangeEnd }: Pick<KeyAccess, "key" | "rangeEnd">, prefix: ByteString): boolean {
  return key.startsWith(prefix) || (rangeEnd !== "" && key < prefix && (rangeEnd === "\0" || rangeEnd > prefix));
}
