import { execFileSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import GithubSlugger from "github-slugger";
import { marked } from "marked";
import { repositoryRoot } from "../../tools/repository-root.ts";

/** The repository's files that match the patterns, relative to its root. */
export function repositoryFiles(...patterns) {
  return execFileSync("git", ["ls-files", "-co", "--exclude-standard", ...patterns], {
    cwd: repositoryRoot,
    encoding: "utf8",
  })
    .split("\n")
    .filter((path) => path !== "" && existsSync(join(repositoryRoot, path)));
}

/** Every Markdown file, with its links, the anchors that GitHub gives its headings, and its code. */
export function manualPages() {
  return repositoryFiles("*.md").map((path) => {
    const page = { path, links: [], anchors: [], blocks: [], spans: [] };
    const slugger = new GithubSlugger();
    void marked.walkTokens(marked.lexer(readFileSync(join(repositoryRoot, path), "utf8")), (token) => {
      if (token.type === "link" || token.type === "image") page.links.push(token.href);
      if (token.type === "heading") page.anchors.push(slugger.slug(plainText(token)));
      if (token.type === "code") page.blocks.push({ language: token.lang, text: token.text });
      if (token.type === "codespan") page.spans.push(token.text);
    });
    return page;
  });
}

function plainText(token) {
  return token.tokens ? token.tokens.map(plainText).join("") : token.text;
}
