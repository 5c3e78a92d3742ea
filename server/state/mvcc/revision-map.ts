import type { ChurnMap } from "../../lib/base/churn-map.ts";
import type { Revision } from "../../lib/base/ids.ts";

/** Sub revisions below this are combined with their main revision into one number, if the result is a safe integer. */
const SUBS_PER_MAIN = 1024;
const MAX_MAIN = Number.MAX_SAFE_INTEGER / SUBS_PER_MAIN - 1;

/**
 * A map keyed by (main, sub). Numeric keys are the fastest, so nearly every pair is combined into one number. The
 * remaining pairs, such as those of large transactions, use nested maps keyed by the main revision first.
 */
export class RevisionMap<V> {
  readonly #byNumber: Map<number, V> | ChurnMap<number, V>;
  readonly #byMain = new Map<Revision, Map<number, V>>();

  /** Pass a `ChurnMap` if the entries are short-lived. */
  constructor(byNumber: Map<number, V> | ChurnMap<number, V> = new Map<number, V>()) {
    this.#byNumber = byNumber;
  }

  get(main: Revision, sub: number): V | undefined {
    return fitsInNumber(main, sub) ? this.#byNumber.get(main * SUBS_PER_MAIN + sub) : this.#byMain.get(main)?.get(sub);
  }

  set(main: Revision, sub: number, value: V): void {
    if (fitsInNumber(main, sub)) this.#byNumber.set(main * SUBS_PER_MAIN + sub, value);
    else this.#getOrCreateSubMap(main).set(sub, value);
  }

  delete(main: Revision, sub: number): void {
    if (fitsInNumber(main, sub)) return void this.#byNumber.delete(main * SUBS_PER_MAIN + sub);
    const bySub = this.#byMain.get(main);
    if (bySub?.delete(sub) === true && bySub.size === 0) this.#byMain.delete(main);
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
