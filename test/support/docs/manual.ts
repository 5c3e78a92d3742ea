import { execFileSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import GithubSlugger from "github-slugger";
import { marked } from "marked";
import { repositoryRoot } from "#/tools/repository-root.ts";

/** Returns the repository's files that match the patterns, relative to its root. */
export function repositoryFiles(...patterns) {
  return execFileSync("git", ["ls-files", "-co", "--exclude-standard", ...patterns], {
    cwd: repositoryRoot,
    encoding: "utf8",
  })
    .split("\n")
    .filter((path) => path !== "" && existsSync(join(repositoryRoot, path)));
}

/** Returns every Markdown file with its links, its code, and the anchors that GitHub generates for its headings. */
export function manualPages() {
  return repositoryFiles("*.md").map((path) => {
    const links: string[] = [];
    const anchors: string[] = [];
    const spans: string[] = [];
    const blocks: { language: string | undefined; text: string }[] = [];
    const slugger = new GithubSlugger();
    void marked.walkTokens(marked.lexer(readFileSync(join(repositoryRoot, path), "utf8")), (token) => {
      if (token.type === "link" || token.type === "image") links.push(token.href);
      if (token.type === "heading") anchors.push(slugger.slug(plainText(token)));
      if (token.type === "code") blocks.push({ language: token.lang, text: token.text });
      if (token.type === "codespan") spans.push(token.text);
    });
    return { path, links, anchors, blocks, spans };
  });
}

function plainText(token) {
  return token.tokens ? token.tokens.map(plainText).join("") : token.text;
}
