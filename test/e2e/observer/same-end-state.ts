/** The state in which an operation must end, whether or not the operator was killed during it. */
export interface EndState {
  readonly clusterId: string;
  /** The names of the voters' pods. */
  readonly voters: readonly string[];
  readonly learners: readonly string[];
  readonly pods: readonly string[];
  readonly claims: readonly string[];
  /**
   * The number of distinct member IDs that were ever observed. If the operator wrongly adds a member twice, this number
   * is too high.
   */
  readonly everMembers: number;
  readonly isAvailable: boolean;
  /** Whether all operations have finished. */
  readonly isSettled: boolean;
}

/**
 * Checks invariant I8: an operator that is killed and restarted reaches the same end state. Returns the differences.
 */
export function sameEndState(expected: EndState, actual: EndState): readonly string[] {
  return (Object.keys(expected) as (keyof EndState)[]).flatMap((field) => {
    const [expectedText, actualText] = [formatValue(expected[field]), formatValue(actual[field])];
    return expectedText === actualText ? [] : [`${field} is ${actualText} instead of ${expectedText}`];
  });
}

function formatValue(value: EndState[keyof EndState]): string {
  if (typeof value !== "object") return String(value);
  return `[${value.toSorted((a, b) => a.localeCompare(b)).join(" ")}]`;
}
