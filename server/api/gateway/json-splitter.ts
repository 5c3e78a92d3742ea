import { DomainError } from "../../lib/base/domain-error.ts";
import { Code, RpcError } from "../../lib/rpc/status.ts";

const WHITESPACE: ReadonlySet<string> = new Set(" \t\r\n");
const QUOTE_OR_ESCAPE = /["\\]/g;
/**
 * The maximum number of opening brackets and commas in one value. The JSON parser creates an object for each of them
 * before the protobuf object limit (`proto/message-scan`) can be checked, and three million objects use 600 MiB. A
 * transaction with 50,000 operations needs half of this limit.
 */
const MAX_DELIMITERS = 500_000;

/**
 * Splits a text that arrives in pieces into consecutive JSON values, with or without separators between them.
 * Validating each value is left to the parser. Each character is scanned once, however small the pieces are.
 */
export class JsonSplitter {
  readonly #maxLength: number;
  /** The pieces of the current, incomplete value. */
  #parts: string[] = [];
  #length = 0;
  #depth = 0;
  #delimiterCount = 0;
  #isInString = false;
  #isEscaped = false;

  /** Values longer than `maxLength` are rejected, so that a client cannot exhaust the memory. */
  constructor(maxLength: number) {
    this.#maxLength = maxLength;
  }

  /** The length of the current value so far. */
  get length(): number {
    return this.#length;
  }

  /** The number of strings that hold the current value. */
  get partCount(): number {
    return this.#parts.length;
  }

  /**
   * Adds a piece of text and yields the values that it completes. Throws if a value is too long, or has too many
   * elements.
   */
  *push(piece: string): Generator<string> {
    let start = 0;
    for (let position = 0; position < piece.length; position++) {
      if (this.#isInString && !this.#isEscaped) position = findQuoteOrEscape(piece, position);
      const character = piece.charAt(position);
      if (this.#length === 0 && start === position && WHITESPACE.has(character)) {
        start++;
        continue;
      }
      const end = this.#consumeCharacter(character, position);
      if (end === undefined) continue;
      this.#append(piece.slice(start, end));
      yield this.bufferedText();
      this.#parts = [];
      this.#length = 0;
      this.#depth = 0;
      this.#delimiterCount = 0;
      start = end;
      position = end - 1;
    }
    this.#append(piece.slice(start));
    if (this.#length > this.#maxLength) {
      const message = `grpc: received message larger than max (${String(this.#length)} vs. ${String(this.#maxLength)})`;
      throw new RpcError(Code.RESOURCE_EXHAUSTED, message);
    }
  }

  /**
   * Returns the buffered text. At the end of the input, this is either a value that has no closing delimiter, such as a
   * number, or a truncated value.
   */
  bufferedText(): string {
    return this.#parts.join("").trim();
  }

  /**
   * Consumes a character, and returns the end position if it completes a value. Objects and arrays end at their closing
   * bracket, strings at their closing quote, and other values before whitespace.
   */
  #consumeCharacter(character: string, position: number): number | undefined {
    if (this.#isInString) {
      if (this.#isEscaped) this.#isEscaped = false;
      else if (character === "\\") this.#isEscaped = true;
      else if (character === '"') {
        this.#isInString = false;
        if (this.#depth === 0) return position + 1;
      }
    } else if (character === '"') this.#isInString = true;
    else if (character === "{" || character === "[" || character === ",") this.#countDelimiter(character);
    else if (character === "}" || character === "]") {
      if (--this.#depth <= 0) return position + 1;
    } else if (this.#depth === 0 && WHITESPACE.has(character)) return position;
    return undefined;
  }

  #countDelimiter(character: string): void {
    if (character !== ",") this.#depth++;
    if (++this.#delimiterCount > MAX_DELIMITERS) throw new DomainError("request-too-large");
  }

  #append(text: string): void {
    if (text === "") return;
    this.#parts.push(text);
    this.#length += text.length;
  }
}

/**
 * Returns the position of the next quote or backslash, or of the last character if there is none. This is a fast path
 * for values with megabytes of base64.
 */
function findQuoteOrEscape(piece: string, from: number): number {
  QUOTE_OR_ESCAPE.lastIndex = from;
  return (QUOTE_OR_ESCAPE.test(piece) ? QUOTE_OR_ESCAPE.lastIndex : piece.length) - 1;
}
