/** A possible state of an object. The content is unique to one write. The version is set if it is known. */
export interface ObjectState {
  readonly content: string;
  readonly resourceVersion?: string;
}
/** An object's state, or "absent" if the object does not exist. */
export type StateOrAbsent = ObjectState | "absent";

/**
 * Tracks the possible states of a writer's objects, based on the responses that it received. After a response, an
 * object has one possible state. After a write without a response it has two, until a later response or a read decides
 * between them. Every write carries the version that it changes, so a write whose response was lost cannot take effect
 * after the next acknowledged write. A creation carries none: see `mayDelete`.
 */
export class ObjectModel {
  readonly #possible = new Map<string, readonly StateOrAbsent[]>();
  readonly #keysWithUnansweredCreation = new Set<string>();

  /** The keys of all objects that were ever written. */
  get keys(): readonly string[] {
    return [...this.#possible.keys()];
  }

  /** Returns the object's possible states, oldest first. */
  possibleStates(key: string): readonly StateOrAbsent[] {
    return this.#possible.get(key) ?? ["absent"];
  }

  isCertain(key: string): boolean {
    return this.possibleStates(key).length === 1;
  }

  /** Checks whether the object would stay deleted. An unanswered creation can take effect after any later deletion. */
  mayDelete(key: string): boolean {
    return !this.#keysWithUnansweredCreation.has(key);
  }

  /** Records an acknowledged write. Its state becomes the only possible one. */
  recordAcknowledged(key: string, state: StateOrAbsent): void {
    this.#possible.set(key, [state]);
  }

  /** Records a write that got no response. Its state becomes possible in addition to the others. */
  recordUnanswered(key: string, state: StateOrAbsent): void {
    if (this.possibleStates(key)[0] === "absent") this.#keysWithUnansweredCreation.add(key);
    this.#possible.set(key, [...this.possibleStates(key), state]);
  }

  /**
   * Records the result of a read and discards the older possible states. Returns a description of the problem if the
   * result matches no possible state.
   */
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
