const LOG_LEVELS = ["debug", "info", "warn", "error", "fatal", "none"];

/**
 * Collects the output of a directive, which is one command of a Raft test script. The log level "none" suppresses all
 * output that is written here. The script runner then returns errors directly.
 */
export class InteractionOutput {
  #text = "";
  #isQuiet = false;

  get isQuiet(): boolean {
    return this.#isQuiet;
  }

  get text(): string {
    return this.#text;
  }

  reset(): void {
    this.#text = "";
  }

  setLevel(name: string): void {
    if (!LOG_LEVELS.includes(name.toLowerCase())) throw new Error(`unknown log level ${name}`);
    this.#isQuiet = name.toLowerCase() === "none";
  }

  /** Runs `action` at the given log level, and then restores the previous level. */
  atLevel(name: string | undefined, action: () => void): void {
    const wasQuiet = this.#isQuiet;
    if (name !== undefined) this.setLevel(name);
    action();
    this.#isQuiet = wasQuiet;
  }

  write(text: string): void {
    if (!this.#isQuiet) this.#text += text;
  }

  line(text: string): void {
    this.write(`${text}\n`);
  }

  /** Runs `action` and indents its output by two spaces. */
  indented(action: () => void): void {
    const previousText = this.#text;
    this.#text = "";
    action();
    const lines = this.#text.replace(/\n$/, "").split("\n");
    this.#text = previousText + (this.#text === "" ? "" : lines.map((line) => `  ${line}\n`).join(""));
  }
}
