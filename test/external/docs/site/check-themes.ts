import { posix } from "node:path";
import { FIRST_PAGE } from "#/tools/site/page-paths.ts";
import { manualPages } from "#/test/support/docs/manual.ts";
import type { Verdicts } from "#/test/support/harness/verdicts.ts";
import { DESKTOP, PHONE, screenshot, visit, type SiteBrowser } from "./site-browser.ts";

/** The share of full brightness that divides dark from light. */
const MIDDLE = 0.5;

/** Checks by their pixels that the first page, the charts and the diagrams follow the theme, and saves their screenshots. */
export async function checkThemes(browser: SiteBrowser, verdicts: Verdicts): Promise<void> {
  const illustrated = manualPages().filter(
    ({ links, blocks }) =>
      links.some((link) => /pictures\/.*\.svg$/.test(link)) || blocks.some(({ language }) => language === "mermaid"),
  );
  for (const [theme, viewport, device] of [
    ["light", DESKTOP, "desktop"],
    ["dark", PHONE, "phone"],
  ] as const) {
    const tab = await browser.newTab(viewport, theme);
    const wrong: string[] = [];
    const inspect = async (subject, name: string) => {
      const png = await screenshot(subject, `${name}-${device}-${theme}`);
      if ((await brightness(tab, png)) < MIDDLE !== (theme === "dark")) wrong.push(name);
    };
    await visit(tab, browser.urlOf(FIRST_PAGE));
    await inspect(tab, "first-page");
    let pictures = 0;
    for (const { path } of illustrated) {
      await visit(tab, browser.urlOf(path));
      for (const picture of await tab.locator(".vp-doc :is(img, .diagram):not([alt^='The demo']):visible").all())
        await inspect(picture, `${posix.basename(path, ".md")}-${++pictures}`);
    }
    verdicts.check(
      pictures > 0 && wrong.length === 0,
      [`the first page and ${pictures} pictures follow the system's ${theme} theme`, ...wrong].join("\n     "),
    );
    await tab.close();
  }

  const tab = await browser.newTab(DESKTOP, "light");
  await visit(tab, browser.urlOf("docs/performance/faults.md"));
  await tab.getByRole("switch", { name: "dark theme" }).click();
  const chart = await screenshot(tab.locator(".vp-doc img").first(), "switched-chart");
  await screenshot(tab, "switched-page");
  verdicts.check((await brightness(tab, chart)) < MIDDLE, "the site's own switch makes a chart dark too");
  await tab.close();
}

/** Returns the mean brightness of a picture, from 0 to 1. */
function brightness(tab, png: Buffer): Promise<number> {
  return tab.evaluate(async (base64: string) => {
    const bytes = Uint8Array.from(atob(base64), (character) => character.charCodeAt(0));
    const bitmap = await createImageBitmap(new Blob([bytes]));
    const context = new OffscreenCanvas(bitmap.width, bitmap.height).getContext("2d")!;
    context.drawImage(bitmap, 0, 0);
    const { data } = context.getImageData(0, 0, bitmap.width, bitmap.height);
    const sum = data.reduce((total, value, index) => (index % 4 === 3 ? total : total + value), 0);
    return sum / (3 * 255 * bitmap.width * bitmap.height);
  }, png.toString("base64"));
}
