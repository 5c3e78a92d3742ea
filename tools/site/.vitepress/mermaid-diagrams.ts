import mermaid from "mermaid";
import type { MarkdownRenderer } from "vitepress";

/** Mermaid's theme for each of the site's. The style sheet shows one of the two drawings. */
const THEMES = { light: "default", dark: "dark" } as const;

/** Mermaid's default would wrap a label of three words. */
const LABEL_WIDTH_PX = 200;

// Markdown is rendered synchronously, so Mermaid must have loaded its parts before.
await mermaid.preload({
  types: ["flowchart", "sequence"],
  themes: Object.values(THEMES),
});

/** Draws Mermaid blocks during the build, so a browser needs no script for them, and a wrong one fails the build. */
export function mermaidDiagrams(markdown: MarkdownRenderer): void {
  const { rules } = markdown.renderer;
  const fence = rules.fence;
  rules.fence = (tokens, index, ...rest) => {
    const token = tokens[index];
    if (token?.info !== "mermaid") return fence?.(tokens, index, ...rest) ?? "";
    const drawings = Object.entries(THEMES).map(([name, theme]) => {
      const { svg } = mermaid.renderSync(token.content, {
        id: `diagram-${String(index)}-${name}`,
        config: { theme, flowchart: { wrappingWidth: LABEL_WIDTH_PX } },
      });
      // Vue's templates allow no <style>, so the drawing is passed as a string.
      return `<div class="diagram in-${name}" v-html="${markdown.utils.escapeHtml(JSON.stringify(svg))}"></div>`;
    });
    return drawings.join("");
  };
}
