import type { MarkdownRenderer } from "vitepress";

/**
 * Marks each table whose last column is a description, and gives its cells their column's heading. On a phone, the style
 * sheet then shows a row as a block, because the description would be off the screen.
 */
export function fieldTables(markdown: MarkdownRenderer): void {
  markdown.core.ruler.push("field-tables", ({ tokens }) => {
    let headings: string[] = [];
    let column = 0;
    for (const [index, token] of tokens.entries()) {
      if (token.type === "table_open") headings = [];
      if (token.type === "th_open") headings.push(tokens[index + 1]?.content ?? "");
      if (token.type === "tr_open") column = 0;
      if (token.type === "td_open" && headings.at(-1) === "Description")
        token.attrSet("data-heading", headings[column++] ?? "");
    }
  });
}
