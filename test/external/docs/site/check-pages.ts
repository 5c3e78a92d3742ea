import { readFileSync } from "node:fs";
import { siteContent } from "#/tools/site/site-content.ts";
import { manualPages } from "#/test/support/docs/manual.ts";
import type { Verdicts } from "#/test/support/harness/verdicts.ts";
import { PHONE, visit, type SiteBrowser } from "./site-browser.ts";

type ShownPage = ReturnType<typeof inspectPage>;

/** Follows every internal link from the first page, at a phone's width, and compares the pages with their Markdown. */
export async function checkPages(browser: SiteBrowser, verdicts: Verdicts): Promise<void> {
  const shown = await crawl(browser);
  const expectNone = (description: string, problems: readonly string[]) =>
    verdicts.check(problems.length === 0, [description, ...problems].join("\n     "));
  const pagesWhere = (hasProblem: (page: ShownPage) => boolean) =>
    [...shown].filter(([, page]) => hasProblem(page)).map(([url]) => url);

  const links = [...shown].flatMap(([from, page]) => page.links.map((link) => ({ from, link })));
  const isBroken = ({ link }) => {
    const [url, anchor] = splitLink(link);
    return !shown.has(url) || (anchor !== "" && !shown.get(url)!.ids.includes(anchor));
  };
  expectNone(
    `${links.length} internal links lead to a page and its anchor`,
    links.filter(isBroken).map(({ from, link }) => `${from}: ${link}`),
  );
  const paths = [...siteContent().pages.keys()];
  expectNone(
    `links lead to all ${paths.length} pages`,
    paths.filter((path) => !shown.has(browser.urlOf(path))),
  );
  expectNone(
    "no page is wider than a phone",
    pagesWhere(({ width }) => width > PHONE.width),
  );
  const fields = shown.get(browser.urlOf("docs/reference/etcdcluster.md"))!.descriptionEdges;
  verdicts.check(
    fields.length > 100 && Math.max(...fields) <= PHONE.width,
    `a phone shows the ${fields.length} descriptions of EtcdCluster without scrolling sideways`,
  );
  expectNone(
    "every picture loads",
    pagesWhere(({ brokenPictures }) => brokenPictures > 0),
  );

  const sources = manualPages().filter(({ path }) => shown.has(browser.urlOf(path)));
  const sourcesWhere = (differs: (source, page: ShownPage) => boolean) =>
    sources.filter((source) => differs(source, shown.get(browser.urlOf(source.path))!)).map(({ path }) => path);
  expectNone(
    `the headings of ${sources.length} pages have GitHub's anchors`,
    sourcesWhere(({ anchors }, { headings }) => anchors.join() !== headings.join()),
  );
  expectNone(
    "every [!CAUTION] block is shown as a callout",
    sourcesWhere(
      ({ path }, { callouts }) => readFileSync(path, "utf8").split("> [!CAUTION]\n").length - 1 !== callouts,
    ),
  );
  expectNone(
    "every Mermaid block is drawn",
    sourcesWhere(
      ({ blocks }, { diagrams }) => blocks.filter(({ language }) => language === "mermaid").length !== diagrams,
    ),
  );
}

async function crawl(browser: SiteBrowser): Promise<ReadonlyMap<string, ShownPage>> {
  const tab = await browser.newTab(PHONE);
  const shown = new Map<string, ShownPage>();
  const urls = new Set([splitLink(browser.siteUrl)[0]]);
  for (const url of urls) {
    if (!(await visit(tab, url))) continue;
    const page: ShownPage = await tab.evaluate(inspectPage);
    shown.set(url, page);
    for (const link of page.links) urls.add(splitLink(link)[0]);
  }
  await tab.close();
  return shown;
}

function splitLink(link: string): readonly [url: string, anchor: string] {
  const [url, anchor = ""] = link.split("#");
  return [url.replace(/\/$/, "/index.html"), decodeURIComponent(anchor)];
}

/** Runs in the browser. */
function inspectPage() {
  return {
    links: [...document.querySelectorAll("a")]
      .filter(({ origin }) => origin === location.origin)
      .map(({ href }) => href),
    ids: Array.from(document.querySelectorAll("[id]"), ({ id }) => id),
    headings: Array.from(document.querySelectorAll(".vp-doc :is(h1, h2, h3, h4, h5, h6)"), ({ id }) => id),
    width: document.documentElement.scrollWidth,
    descriptionEdges: Array.from(
      document.querySelectorAll("td[data-heading=Description]"),
      (cell) => cell.getBoundingClientRect().right,
    ),
    callouts: document.querySelectorAll(".vp-doc .github-alert").length,
    brokenPictures: [...document.images].filter(({ naturalWidth }) => naturalWidth === 0).length,
    diagrams: [...document.querySelectorAll(".diagram > svg")].filter(({ clientHeight }) => clientHeight > 0).length,
  };
}
