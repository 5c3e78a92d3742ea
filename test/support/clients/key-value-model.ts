/** One change in the model's history. */
interface Change {
  readonly revision: number;
  readonly key: string;
  /** Undefined for a deletion. */
  readonly value: string | undefined;
}

/** A key as the model returns it from a read. */
export interface ModelKey {
  readonly key: string;
  readonly value: string;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
}

/** A store that keeps its whole history in a list and replays it for each read. It is slow, but obviously correct. */
export class KeyValueModel {
  readonly #history: Change[] = [];
  revision = 1;
  compactRevision = -1;

  /** Records all changes of one transaction. */
  write(changes: readonly { readonly key: string; readonly value: string | undefined }[]): void {
    if (changes.length === 0) return;
    this.revision++;
    for (const change of changes) this.#history.push({ revision: this.revision, ...change });
  }

  /** Returns the keys that exist at a revision, sorted by key. */
  at(revision: number): readonly ModelKey[] {
    const alive = new Map<string, ModelKey>();
    for (const change of this.#history) {
      if (change.revision > revision) break;
      const { key, value } = change;
      if (value === undefined) {
        alive.delete(key);
        continue;
      }
      const previous = alive.get(key);
      alive.set(key, {
        key,
        value,
        createRevision: previous?.createRevision ?? change.revision,
        modRevision: change.revision,
        version: (previous?.version ?? 0) + 1,
      });
    }
    return [...alive.values()].toSorted((a, b) => (a.key < b.key ? -1 : 1));
  }

  /** Returns the events that a watcher of all keys sees, one string per event. */
  events(fromRevision: number): readonly string[] {
    return this.#history
      .filter(({ revision }) => revision >= fromRevision)
      .map(({ revision, key, value }) => `${revision} ${value === undefined ? "DELETE" : "PUT"} ${key}`);
  }
}
