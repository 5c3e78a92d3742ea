import { must } from "../../lib/base/assert.ts";

/** Picks one of a peer's URLs. It keeps using that URL until it fails, and then moves to the next. */
export class UrlPicker {
  #urls: readonly string[];
  #picked = 0;

  constructor(urls: readonly string[]) {
    this.#urls = urls;
  }

  get urls(): readonly string[] {
    return this.#urls;
  }

  pick(): string {
    return must(this.#urls[this.#picked], "a peer has at least one URL");
  }

  /** Moves to the next URL. Concurrent failures on the same URL advance it only once. */
  markUnreachable(url: string): void {
    if (url === this.#urls[this.#picked]) this.#picked = (this.#picked + 1) % this.#urls.length;
  }

  update(urls: readonly string[]): void {
    if (urls.length === 0) return;
    this.#urls = urls;
    this.#picked = 0;
  }
}
