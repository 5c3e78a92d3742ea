import type { Index } from "#/server/lib/base/ids.ts";
import type { ApplyBatch } from "#/server/lib/ports/log.ts";
import { EntryType } from "#/server/lib/proto/raft-message.ts";
import { Violation } from "./history.ts";
import type { SimulatedMember } from "./simulated-member.ts";

/** Checks that a member which has gone back to etcd applies no joint change, and never learns of a standby from the log. */
export class EtcdChecker {
  /** The last entry of each such member when it was converted. The conversion has applied the entries up to it. */
  readonly #convertedAt = new Map<SimulatedMember, Index>();
  #violation: Violation | undefined;

  onConverted(member: SimulatedMember, lastIndex: Index): void {
    this.#convertedAt.set(member, lastIndex);
  }

  readonly onCommitted = (member: SimulatedMember, { entries }: ApplyBatch): void => {
    for (const { type, index, data } of entries) {
      if (index <= (this.#convertedAt.get(member) ?? Infinity) || type === EntryType.Normal) continue;
      if (type === EntryType.ConfChangeV2 || Buffer.from(data ?? []).includes("isStandby"))
        this.#violation ??= new Violation(`${member.name} runs etcd, and cannot apply entry ${String(index)}`);
    }
  };

  check(): void {
    if (this.#violation) throw this.#violation;
  }
}
