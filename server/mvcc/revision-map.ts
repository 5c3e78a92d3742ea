import type { Revision } from "../base/ids.ts";

/** Sub revisions below this share a number with their main revision, as long as that leaves it safe. */
const SUBS_PER_MAIN = 1024;
const MAX_MAIN = Number.MAX_SAFE_INTEGER / SUBS_PER_MAIN - 1;

/**
 * A map by (main, sub). Numbers are found fastest, so nearly every pair becomes one. What a large transaction has beyond
 * that is found by its main revision first.
 */
export class RevisionMap<V> {
  readonly #byNumber = new Map<number, V>();
  readonly #byMain = new Map<Revision, Map<number, V>>();

  get(main: Revision, sub: number): V | undefined {
    return fitsInNumber(main, sub) ? this.#byNumber.get(main * SUBS_PER_MAIN + sub) : this.#byMain.get(main)?.get(sub);
  }

  set(main: Revision, sub: number, value: V): void {
    if (fitsInNumber(main, sub)) this.#byNumber.set(main * SUBS_PER_MAIN + sub, value);
    else this.#getOrCreateSubMap(main).set(sub, value);
  }

  #getOrCreateSubMap(main: Revision): Map<number, V> {
    let bySub = this.#byMain.get(main);
    if (!bySub) this.#byMain.set(main, (bySub = new Map()));
    return bySub;
  }
}

function fitsInNumber(main: Revision, sub: number): boolean {
  return sub < SUBS_PER_MAIN && main < MAX_MAIN;
}
