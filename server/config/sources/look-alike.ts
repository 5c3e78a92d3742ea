/** The characters that word processors and web pages put in place of plain ones, each with its name and the remedy. */
const LOOK_ALIKES: readonly (readonly [RegExp, string])[] = [
  [/[\u2018-\u201F«»‹›]/, `a typographic quote: replace it with " or '`],
  [/[\u2010-\u2015\u2212]/, "a typographic dash: replace it with -"],
  [/(?! )\p{Z}/u, "a special space: replace it with a plain one"],
  [/\p{Cf}/u, "an invisible character: remove it"],
  [/(?<=[A-Za-z])[\u0300-\u036F]/, "a separate accent: use the accented letter"],
];

/**
 * Finds a character in YAML's source text that its author probably did not mean. A key or a user name with such a
 * character would silently match nothing.
 */
export function findLookAlike(source: string): { readonly offset: number; readonly problem: string } | undefined {
  for (const [pattern, description] of LOOK_ALIKES) {
    const match = pattern.exec(source);
    if (!match) continue;
    const hex = (match[0].codePointAt(0) ?? 0).toString(16).padStart(4, "0");
    const escape = hex.length > 4 ? `\\U${hex.padStart(8, "0")}` : `\\u${hex}`;
    const problem = `U+${hex.toUpperCase()} is ${description}, or write ${escape} in double quotes if you mean it`;
    return { offset: match.index, problem };
  }
  return undefined;
}
