/** The comment that marks a page of the reference as generated. */
export const GENERATED_NOTE = "<!-- Generated from operator/types by `npm run generate`. -->";

/** Matches a command in backticks, a URL or the path of a manual page, without the punctuation that follows it. */
const LITERAL = /(`[^`]+`|\b[a-z][a-z0-9]*:\/\/\S*[^\s.,;:)]|\bdocs\/[a-z0-9/-]+\.md(?:#[\w-]+)?)/;

/** Converts plain text to Markdown. An example URL becomes code, and the path of a manual page becomes a link. */
export function prose(text: string): string {
  return text
    .split(LITERAL)
    .map((part, index) => {
      if (index % 2 === 0) return part.replaceAll(/[\\`*_[\]<>|~$&]/g, "\\$&");
      return part.startsWith("docs/") ? `[${part}](../${part.slice("docs/".length)})` : code(part.replaceAll("`", ""));
    })
    .join("");
}

/** Formats text as code that is safe inside a table. */
export function code(text: string): string {
  return `\`${text.replaceAll("|", "\\|")}\``;
}

/** Builds a table. The formatter aligns its columns afterwards. With `hasFigures`, all but the first align right. */
export function table(
  headings: readonly string[],
  rows: readonly (readonly string[])[],
  { hasFigures = false }: { readonly hasFigures?: boolean } = {},
): string {
  const rules = headings.map((_, column) => (hasFigures && column > 0 ? "--:" : "---"));
  return [headings, rules, ...rows].map((cells) => `| ${cells.join(" | ")} |`).join("\n");
}
