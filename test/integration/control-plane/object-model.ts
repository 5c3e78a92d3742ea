/** What an object may be: its content, which no other write ever had, and its version where it is known. */
export interface ObjectState {
  readonly content: string;
  readonly resourceVersion?: string;
}
/** An object's state, or that there is none. */
export type StateOrAbsent = ObjectState | "absent";

/**
 * What one writer knows of its objects from the answers that it got. After an answer there is one state; after a write
 * without one there are two, until a later answer or a read decides. Every write carries the version that it
 * changes, so a write whose answer was lost cannot take effect after the next acknowledged one.
 */
export class ObjectModel {
  readonly #possible = new Map<string, readonly StateOrAbsent[]>();

  /** Every object that was ever written. */
  get keys(): readonly string[] {
    return [...this.#possible.keys()];
  }

  /** What it may be; the newest last. */
  possibleStates(key: string): readonly StateOrAbsent[] {
    return this.#possible.get(key) ?? ["absent"];
  }

  isCertain(key: string): boolean {
    return this.possibleStates(key).length === 1;
  }

  /** A write was acknowledged: this is what is there. */
  recordAcknowledged(key: string, state: StateOrAbsent): void {
    this.#possible.set(key, [state]);
  }

  /** A write had no answer: this may be there as well. */
  recordUnanswered(key: string, state: StateOrAbsent): void {
    this.#possible.set(key, [...this.possibleStates(key), state]);
  }

  /** A read found this. Gives what is wrong with it; what was possible before it is not any more. */
  recordRead(key: string, state: StateOrAbsent): string | undefined {
    const possible = this.possibleStates(key);
    const index = possible.findIndex((candidate) => isSame(candidate, state));
    if (index < 0)
      return `${key}: found ${describeState(state)}, possible ${possible.length === 1 ? "was" : "were"} ${possible.map(describeState).join(" or ")}`;
    this.#possible.set(key, [state, ...possible.slice(index + 1)]);
    return undefined;
  }
}

function isSame(expected: StateOrAbsent, actual: StateOrAbsent): boolean {
  if (expected === "absent" || actual === "absent") return expected === actual;
  const { content, resourceVersion } = expected;
  return content === actual.content && (resourceVersion === undefined || resourceVersion === actual.resourceVersion);
}

function describeState(state: StateOrAbsent): string {
  if (state === "absent") return "nothing";
  const content = state.content.length > 40 ? `${state.content.slice(0, 40)}…` : state.content;
  return `"${content}" at ${state.resourceVersion ?? "an unknown version"}`;
}
