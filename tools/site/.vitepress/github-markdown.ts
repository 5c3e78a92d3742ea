import { posix } from "node:path";
import type { MarkdownEnv, MarkdownRenderer } from "vitepress";
import { linkTarget, sitePath } from "../page-paths.ts";

/** Makes VitePress render Markdown that was written for GitHub: its relative links and its inline code. */
export function githubMarkdown(markdown: MarkdownRenderer): void {
  markdown.core.ruler.push("repository-links", ({ tokens, env }) => {
    const page = (env as MarkdownEnv).frontmatter?.["source"];
    if (typeof page !== "string") return;
    for (const token of tokens.flatMap(({ children }) => children ?? [])) {
      const attribute = token.type === "image" ? "src" : "href";
      const href = token.attrGet(attribute);
      if (href !== null) token.attrSet(attribute, siteLink(page, href));
    }
  });

  const { rules } = markdown.renderer;
  const { escapeHtml } = markdown.utils;
  // Without v-pre, Vue would evaluate the {{ }} of a Helm template.
  rules["code_inline"] = (tokens, index) => `<code v-pre>${escapeHtml(tokens[index]?.content ?? "")}</code>`;
}

function siteLink(page: string, href: string): string {
  const target = linkTarget(page, href);
  if (target === undefined || href.startsWith("#")) return href;
  return `./${posix.relative(posix.dirname(sitePath(page)), sitePath(target.path))}${target.hash}`;
}
