import { expect, test } from "vitest";
import { navigation } from "#/tools/site/navigation.ts";
import { sitePath } from "#/tools/site/page-paths.ts";
import { siteContent } from "#/tools/site/site-content.ts";

const { pages } = siteContent();

test("the site's navigation has every page of the manual, in the order of a user's tasks", () => {
  const groups = navigation(pages).map(({ text }) => text);
  expect(groups).toEqual(["Try", "Move in", "Run", "Recover", "Look up", "Development"]);
});

test("a page that no index lists is an error", () => {
  expect(() => navigation(new Map([...pages, ["docs/runbooks/new.md", "# New"]]))).toThrow("docs/runbooks/new.md");
});

test("no two files become the same page of the site", () => {
  const byPage = Map.groupBy(pages.keys(), sitePath);
  expect([...byPage.values()].filter((files) => files.length > 1)).toEqual([]);
});
