import type { Index } from "#/server/lib/base/ids.ts";
import type { LogFields } from "#/server/lib/ports/logger.ts";
import { Violation } from "./history.ts";

interface AppliedConfiguration {
  readonly voters: string;
  readonly outgoing: string;
  readonly isRefused: boolean;
  readonly memberName: string;
}

/**
 * Checks that all members apply the same configurations, and that a joint configuration never directly follows a
 * different joint configuration.
 */
export class ConfigurationChecker {
  readonly #applied = new Map<Index, AppliedConfiguration>();

  get count(): number {
    return this.#applied.size;
  }

  get jointCount(): number {
    return [...this.#applied.values()].filter(({ outgoing }) => outgoing !== "").length;
  }

  /** Records a configuration change from the fields that a member logs when it applies the change. */
  observe(memberName: string, fields: LogFields): void {
    const index = fields["index"] as Index;
    const applied: AppliedConfiguration = {
      memberName,
      voters: (fields["voters"] as readonly string[]).toSorted().join(","),
      outgoing: (fields["voters-outgoing"] as readonly string[]).toSorted().join(","),
      isRefused: fields["refused"] !== undefined,
    };
    const known = this.#applied.get(index);
    if (!known) {
      this.#applied.set(index, applied);
    } else if (known.voters !== applied.voters || known.outgoing !== applied.outgoing) {
      throw new Violation(`index ${String(index)}: ${formatConfiguration(applied)}, but ${formatConfiguration(known)}`);
    }
  }

  check(): void {
    const inOrder = [...this.#applied].toSorted(([a], [b]) => a - b).filter(([, { isRefused }]) => !isRefused);
    inOrder.forEach(([index, applied], position) => {
      const previous = inOrder[position - 1]?.[1];
      if (!previous || previous.outgoing === "" || applied.outgoing === "") return;
      if (previous.voters === applied.voters && previous.outgoing === applied.outgoing) return;
      throw new Violation(
        `index ${String(index)}: ${formatConfiguration(applied)} entered while ${formatConfiguration(previous)} was not left`,
      );
    });
  }
}

function formatConfiguration({ memberName, voters, outgoing }: AppliedConfiguration): string {
  return `${memberName} has voters ${voters}${outgoing === "" ? "" : ` and outgoing ${outgoing}`}`;
}
