/** The context that `JSON.parse` passes to a reviver. For a primitive, it holds the source text. */
interface ReviverContext {
  readonly source?: string;
}

/** Parses JSON whose integers are 64-bit IDs. Every integer becomes a bigint, because a number would lose digits. */
export function parseIdJson(text: string): unknown {
  return JSON.parse(text, reviveId);
}

function reviveId(_key: string, value: unknown, context?: ReviverContext): unknown {
  const source = context?.source;
  const isInteger = typeof value === "number" && source !== undefined && /^-?\d+$/.test(source);
  return isInteger ? BigInt(source) : value;
}

/**
 * Encodes a string as Go's encoding/json does, which also escapes `<`, `>`, `&` and the two Unicode line separators.
 */
export function goJsonString(text: string): string {
  return JSON.stringify(text).replaceAll(
    /[<>&\u2028\u2029]/g,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
}
