import type { Revision } from "../base/ids.ts";

/** Sub revisions below this share a number with their main revision, as long as that leaves it safe. */
const SUBS = 1024;
const MAX_MAIN = Number.MAX_SAFE_INTEGER / SUBS - 1;

/**
 * A map by (main, sub). Numbers are found fastest, so nearly every pair becomes one. What a large transaction has beyond
 * that is found by its main revision first.
 */
export class RevisionMap<V> {
  readonly #byNumber = new Map<number, V>();
  readonly #byMain = new Map<Revision, Map<number, V>>();

  get(main: Revision, sub: number): V | undefined {
    return isNumber(main, sub) ? this.#byNumber.get(main * SUBS + sub) : this.#byMain.get(main)?.get(sub);
  }

  set(main: Revision, sub: number, value: V): void {
    if (isNumber(main, sub)) this.#byNumber.set(main * SUBS + sub, value);
    else this.#ofMain(main).set(sub, value);
  }

  #ofMain(main: Revision): Map<number, V> {
    let bySub = this.#byMain.get(main);
    if (!bySub) this.#byMain.set(main, (bySub = new Map()));
    return bySub;
  }
}

function isNumber(main: Revision, sub: number): boolean {
  return sub < SUBS && main < MAX_MAIN;
}
