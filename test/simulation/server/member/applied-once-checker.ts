import { Violation, type History } from "./history.ts";

/**
 * Checks that no write was applied twice. Every call writes a unique value, so a value must not appear at two
 * revisions.
 */
export function checkAppliedOnce(history: History): void {
  const revisionByValue = new Map<string, number>();
  for (let revision = 1; revision <= history.lastRevision; revision++) {
    for (const { key, value } of history.changes(revision) ?? []) {
      if (value === undefined) continue;
      const earlier = revisionByValue.get(value);
      if (earlier !== undefined) {
        throw new Violation(
          `${key}=${value.slice(0, 12)} was applied at ${String(earlier)} and again at ${String(revision)}`,
        );
      }
      revisionByValue.set(value, revision);
    }
  }
}
