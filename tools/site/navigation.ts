import { marked, type Token, type Tokens } from "marked";
import { FIRST_PAGE, INDEX_PAGE, linkTarget } from "./page-paths.ts";

/** A group of the navigation, or a page. */
export interface NavigationItem {
  readonly text: string;
  /** The page's path in the repository. A group has none. */
  readonly page?: string;
  readonly items: NavigationItem[];
}

type PageItem = Required<NavigationItem>;

/**
 * Derives the navigation from docs/contents.md. A `##` heading is a group and a `###` heading a part of it. The first link
 * of each table row is one of its pages. Throws if a page of the manual would be missing.
 */
export function navigation(pages: ReadonlyMap<string, string>): readonly NavigationItem[] {
  const groups: NavigationItem[] = [];
  const listed = new Map<string, PageItem>();
  const addOnce = (parent: NavigationItem, item: PageItem): void => {
    if (listed.has(item.page)) return;
    listed.set(item.page, item);
    parent.items.push(item);
  };
  let group: NavigationItem | undefined;
  for (const token of marked.lexer(pages.get(INDEX_PAGE) ?? "")) {
    if (token.type === "heading" && token.depth > 1) {
      group = { text: String(token.text), items: [] };
      (token.depth === 2 ? groups : groups.at(-1)?.items)?.push(group);
    }
    if (group) for (const item of tablePages(INDEX_PAGE, token)) addOnce(group, item);
  }
  for (const [page, index] of listed) for (const item of folderPages(page, pages.get(page) ?? "")) addOnce(index, item);

  const missing = [...pages.keys()].filter(
    (page) => page.startsWith("docs/") && page !== FIRST_PAGE && page !== INDEX_PAGE && !listed.has(page),
  );
  if (missing.length > 0)
    throw new Error(`the navigation lacks ${missing.join(", ")}: start a table row of an index with a link to it`);
  return groups;
}

/**
 * Returns the pages of NAME/ that NAME.md or NAME/README.md lists. If several tables name a page, the last one counts,
 * because the full list follows the summaries.
 */
function folderPages(index: string, markdown: string): readonly PageItem[] {
  const folder = index.replace(/(?:\/README)?\.md$/, "/");
  const items = marked.lexer(markdown).flatMap((token) => tablePages(index, token));
  return items.filter(
    (item) => item.page.startsWith(folder) && item === items.findLast(({ page }) => page === item.page),
  );
}

function tablePages(page: string, block: Token): readonly PageItem[] {
  if (block.type !== "table") return [];
  return (block as Tokens.Table).rows.flatMap((cells) => {
    const link = cells.flatMap(({ tokens }) => tokens).find((token): token is Tokens.Link => token.type === "link");
    const target = link && linkTarget(page, link.href);
    return target ? [{ text: link.text.replaceAll("`", ""), page: target.path, items: [] }] : [];
  });
}
