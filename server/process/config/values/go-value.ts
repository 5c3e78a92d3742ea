import { accepted, rejected } from "../parsed.ts";
import type { Parsed } from "../parsed.ts";

const TRUE_WORDS = new Set(["1", "t", "T", "TRUE", "true", "True"]);
const FALSE_WORDS = new Set(["0", "f", "F", "FALSE", "false", "False"]);

const PARSE_ERROR = rejected("parse error");
const OUT_OF_RANGE = rejected("value out of range");

/** The ranges of Go's integer types. */
export const INTEGER_RANGES = {
  int: [-(2n ** 63n), 2n ** 63n - 1n],
  uint: [0n, 2n ** 64n - 1n],
  uint32: [0n, 2n ** 32n - 1n],
} as const;

/** Parses one of the twelve spellings that Go accepts for a boolean. */
export function parseBool(text: string): Parsed<boolean> {
  if (TRUE_WORDS.has(text)) return accepted(true);
  if (FALSE_WORDS.has(text)) return accepted(false);
  return PARSE_ERROR;
}

const INTEGER =
  /^([+-]?)(?:0[xX]_?([0-9a-fA-F]+(?:_[0-9a-fA-F]+)*)|0[bB]_?([01]+(?:_[01]+)*)|0[oO]?_?([0-7]+(?:_[0-7]+)*)|(0|[1-9]\d*(?:_\d+)*))$/;

/**
 * Parses an integer as Go does with base 0: decimal, 0x, 0o, 0b, a leading 0 for octal, and underscores between digits.
 * A value above 2^53 is rounded to the nearest `number`. That is harmless, because such a value is a limit that is
 * never reached.
 */
export function parseInteger(text: string, type: keyof typeof INTEGER_RANGES): Parsed<number> {
  const match = INTEGER.exec(text);
  if (match === null) return PARSE_ERROR;
  const [, sign, hex, binary, octal, decimal] = match;
  if (sign !== "" && type !== "int") return PARSE_ERROR;
  const magnitude = parseMagnitude([
    ["0x", hex],
    ["0b", binary],
    ["0o", octal],
    ["", decimal],
  ]);
  const value = sign === "-" ? -magnitude : magnitude;
  const [min, max] = INTEGER_RANGES[type];
  return value < min || value > max ? OUT_OF_RANGE : accepted(Number(value));
}

function parseMagnitude(notations: readonly (readonly [prefix: string, digits: string | undefined])[]): bigint {
  for (const [prefix, digits] of notations)
    if (digits !== undefined) return BigInt(prefix + digits.replaceAll("_", ""));
  return 0n;
}
