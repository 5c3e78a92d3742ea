import { Pace } from "../../../lib/base/pace.ts";
import type { Slices } from "../../../lib/base/slices.ts";
import type { Node } from "../../../member/assembly/node.ts";
import type { ActivePolicy } from "../../../state/policy/active-policy.ts";
import { AuditFilter, type KeyAccess } from "../../../state/policy/audit-filter.ts";
import type { AuditOperation } from "../../../state/policy/policy.ts";
import type { AppliedWrite } from "../../../lib/rpc/call-audit.ts";
import { KeyList, type AuditJson, type CallFields } from "./audit-json.ts";

/** A call, or one step of a long call, that may need a line. */
export interface AuditEvent {
  readonly fields: CallFields;
  readonly operation: AuditOperation | undefined;
  /** Set if the call has changed keys. They replace the writes among `requestedKeys`. */
  readonly write: AppliedWrite | undefined;
  readonly requestedKeys: () => Iterable<KeyAccess>;
  /** Whether the call concerns keys that this member cannot name. It then matches every prefix. */
  readonly hasUnknownKeys: boolean;
}

export interface AuditLogOptions {
  readonly node: Node;
  readonly policy: ActivePolicy;
  readonly json: AuditJson;
  /** Queues a line. It must not block. */
  readonly write: (line: string) => void;
}

/** Writes a line for each event that the audit rules of the active policy select. */
export class AuditLog {
  readonly #options: AuditLogOptions;

  constructor(options: AuditLogOptions) {
    this.#options = options;
  }

  get hasRules(): boolean {
    return this.#options.policy.policy.auditRules.length > 0;
  }

  /** Checks whether a user has the root role. Every user has it while auth is disabled. */
  isAdmin(username: string | undefined): boolean {
    return this.#options.node.machine.auth.rights.isAdmin({ username: username ?? "", revision: 0 });
  }

  /** Returns a promise only if the event has so many keys that it is matched in time slices. */
  record(event: AuditEvent): Promise<void> | undefined {
    const { node, policy } = this.#options;
    const { user, certificate, result } = event.fields;
    const filter = new AuditFilter(policy.policy.auditRules, user ?? certificate, result === "Denied");
    if (!filter.selectsSomeKeys(event.operation) && !filter.selectsSomeKeys("Read")) return undefined;
    return node.read(this.#matchAndWrite(event, filter));
  }

  *#matchAndWrite(event: AuditEvent, filter: AuditFilter): Slices<undefined> {
    const { fields, operation, write: applied } = event;
    const keys = new KeyList();
    const pace = new Pace();
    for (const changes of applied?.piecedChanges?.batches() ?? [applied?.changes ?? []]) {
      for (const { name, version } of changes) {
        const access: KeyAccess = { action: version.isTombstone ? "delete" : "put", key: name, rangeEnd: "" };
        if (filter.selects(access)) keys.add(access);
        if (pace.shouldYield(filter.units)) yield;
      }
      if (applied?.piecedChanges) yield;
    }
    if (!applied || filter.selectsSomeKeys("Read")) {
      for (const access of event.requestedKeys()) {
        if ((!applied || access.action === "read") && filter.selects(access)) keys.add(access);
        if (pace.shouldYield(filter.units)) yield;
      }
    }
    const isSelected =
      !keys.isEmpty || (event.hasUnknownKeys ? filter.selectsSomeKeys(operation) : filter.selectsAllKeys(operation));
    const { node, json, write } = this.#options;
    if (isSelected) write(json.callLine(node.clock.unixMs(), fields, keys));
    return undefined;
  }
}
