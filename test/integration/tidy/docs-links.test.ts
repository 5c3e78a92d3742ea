import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect, test } from "vitest";
import { manualPages, repositoryFiles } from "#/test/support/docs/manual.ts";

const pages = manualPages();
const anchors = new Map(pages.map((page) => [page.path, page.anchors]));
const links = pages.flatMap((page) =>
  page.links
    .filter((link) => !/^[a-z]+:/.test(link))
    .map((link) => {
      const [path, anchor] = link.split("#");
      return { from: page.path, link, path: path === "" ? page.path : join(dirname(page.path), path), anchor };
    }),
);

const indexPageFor = (path) => {
  if (path === "docs/README.md") return "README.md";
  if (path === "docs/contents.md") return "docs/README.md";
  if (path.startsWith("docs/performance/")) return "docs/performance.md";
  const folder = /^docs\/(runbooks|reference)\/(?!README)/.exec(path)?.[1];
  return folder === undefined ? "docs/contents.md" : `docs/${folder}/README.md`;
};
const isBroken = ({ path, anchor }) =>
  !existsSync(path) || (anchor !== undefined && anchors.get(path)?.includes(anchor) !== true);

test("every link in the docs leads to an existing file and heading", () => {
  expect(links.length).toBeGreaterThan(200);
  expect(links.filter(isBroken).map(({ from, link }) => `${from}: ${link}`)).toEqual([]);
});

test("docs/contents.md links to every page, or to the index of its folder", () => {
  const unlisted = pages
    .map((page) => page.path)
    .filter((path) => path.startsWith("docs/"))
    .filter((path) => !links.some((link) => link.from === indexPageFor(path) && link.path === path));
  expect(unlisted).toEqual([]);
});

const FIRST_PAGES = [
  "quickstart",
  "demo",
  "package",
  "production",
  "operator/install",
  "operator/clusters",
  "operator/connect-applications",
  "operator/move-in",
  "operator/backup",
  "operator/restore",
  "operator/standby",
  "operator/upgrades",
  "server/replace-etcd",
  "server/running",
];
const countWords = (text) => text.match(/\S+/g).length;

test.each(FIRST_PAGES)("docs/%s.md opens with its commands, and takes at most five minutes to read", (name) => {
  // A reader whose etcd has no TLS stops before that section.
  const [text] = readFileSync(`docs/${name}.md`, "utf8").split("\n## Take over an etcd with TLS\n");
  expect(countWords(text.split("```")[0]), "words before the first code block").toBeLessThanOrEqual(100);
  expect(countWords(text), "move rare cases to a page for looking up").toBeLessThanOrEqual(1000);
});

test("every source path that the docs name exists", () => {
  const missing = pages.flatMap((page) =>
    page.spans
      .filter((span) => /^(?:server|operator|tools|test|charts|crds)\/[a-z0-9._/-]+$/.test(span))
      .filter((span) => ["", ".ts", ".test.ts"].every((extension) => !existsSync(span + extension)))
      .map((span) => `${page.path}: ${span}`),
  );
  expect(missing).toEqual([]);
});

test("every docs page that a message, a comment or the chart refers to exists", () => {
  const references = repositoryFiles("server", "operator", "charts", "crds", "tools", ".github").flatMap((from) =>
    [...readFileSync(from, "utf8").matchAll(/\b(docs\/[a-z0-9/-]+\.md)(?:#([\w-]+))?/g)].map(([, path, anchor]) => ({
      from,
      path,
      anchor,
    })),
  );
  expect(references.length).toBeGreaterThan(5);
  expect(references.filter(isBroken)).toEqual([]);
});
