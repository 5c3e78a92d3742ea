import { posix } from "node:path";

/** The site's first page. */
export const FIRST_PAGE = "docs/README.md";
/** The page that lists the manual. It is the source of the site's navigation. */
export const INDEX_PAGE = "docs/contents.md";

/** The file and the anchor that a link leads to. */
export interface LinkTarget {
  /** Relative to the repository's root. */
  readonly path: string;
  /** Includes the `#`, or is empty. */
  readonly hash: string;
}

/** Resolves a link in a page of the repository as GitHub does. Returns undefined for a link to another site. */
export function linkTarget(page: string, href: string): LinkTarget | undefined {
  if (URL.canParse(href)) return undefined;
  const [path = "", anchor] = href.split("#");
  return {
    path: path === "" ? page : posix.join(posix.dirname(page), path).replace(/\/$/, ""),
    hash: anchor === undefined ? "" : `#${anchor}`,
  };
}

/** Returns whether the site shows a file as it is, and not as a page. */
export function isPicture(path: string): boolean {
  return /\.(?:svg|png)$/.test(path);
}

/**
 * Returns where the site has a file or a folder of the repository. `docs` is the site's root, and everything else is
 * under `repository`. A source file or a folder becomes a page. Its path loses its dots, because the generator and
 * GitHub Pages skip hidden folders.
 */
export function sitePath(path: string): string {
  const moved = path.startsWith("docs/") ? path.slice("docs/".length) : `repository/${path}`;
  if (isPicture(path)) return moved;
  if (path.endsWith(".md")) return moved.replace(/(^|\/)README\.md$/, "$1index.md");
  return `${moved.replaceAll("/.", "/").replaceAll(".", "-")}.md`;
}
