import { globSync, readdirSync, readFileSync, statSync } from "node:fs";
import { basename, extname, join } from "node:path";
import { marked, type Tokens } from "marked";
import { repositoryRoot } from "../repository-root.ts";
import { isPicture, linkTarget } from "./page-paths.ts";

/** The pages and the pictures of the site, by their paths in the repository. */
export interface SiteContent {
  /** The Markdown of each page. */
  readonly pages: ReadonlyMap<string, string>;
  readonly pictures: ReadonlySet<string>;
}

/**
 * Returns the manual and everything that its links lead to. A source file or a folder gets a page of its own, so no
 * link depends on where the repository is hosted.
 */
export function siteContent(): SiteContent {
  const pages = new Map<string, string>();
  const pictures = new Set<string>();
  // The loop also visits the paths that it adds.
  const paths = new Set(globSync("docs/**/*.md", { cwd: repositoryRoot }).toSorted());
  for (const path of paths) {
    if (isPicture(path)) {
      pictures.add(path);
      continue;
    }
    const markdown = pageMarkdown(path);
    pages.set(path, markdown);
    void marked.walkTokens(marked.lexer(markdown), (token) => {
      if (token.type !== "link" && token.type !== "image") return;
      const target = linkTarget(path, (token as Tokens.Link).href);
      if (target !== undefined) paths.add(target.path);
    });
  }
  return { pages, pictures };
}

function pageMarkdown(path: string): string {
  const file = join(repositoryRoot, path);
  if (statSync(file).isDirectory()) {
    const items = readdirSync(file).map((name) => `- [\`${name}\`](${basename(path)}/${name})\n`);
    return `# \`${path}\`\n\n${items.join("")}`;
  }
  const text = readFileSync(file, "utf8");
  if (path.endsWith(".md")) return text;
  const language = extname(path).slice(1).replace("mjs", "js") || "text";
  const fence = "~".repeat(8);
  return `# \`${path}\`\n\n${fence}${language}\n${text.trimEnd()}\n${fence}\n`;
}
