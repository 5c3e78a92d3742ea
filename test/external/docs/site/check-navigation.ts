import type { Verdicts } from "#/test/support/harness/verdicts.ts";
import { PHONE, screenshot, visit, type SiteBrowser } from "./site-browser.ts";

const WAYS_IN = ["docs/quickstart.md", "docs/server/replace-etcd.md", "docs/package.md"];

/** Checks the first page, and goes from it to a runbook through a phone's menu. */
export async function checkNavigation(browser: SiteBrowser, verdicts: Verdicts): Promise<void> {
  const tab = await browser.newTab(PHONE);
  await visit(tab, browser.siteUrl);
  const cards = await tab
    .locator(".ways-in .vp-doc ul:not(h2 ~ ul) strong a")
    .evaluateAll((links) => links.map(({ href }) => href.split("#")[0]));
  verdicts.check(
    cards.join() === WAYS_IN.map((path) => browser.urlOf(path)).join(),
    "the first page shows the three ways in",
  );
  const parts = [".vp-doc img[alt^='The demo']", ".vp-doc img[alt^='Failed calls']", "#why-choose-it", "#limits"];
  const counts = await Promise.all(parts.map((selector) => tab.locator(selector).count()));
  verdicts.check(
    counts.every((count) => count === 1),
    "the first page has the recording, a chart, the reasons and the limits",
  );

  await tab.getByRole("button", { name: "Menu" }).click();
  const menu = tab.locator(".VPSidebar");
  await menu.getByRole("heading", { name: "Recover", exact: true }).click();
  await screenshot(tab, "menu-phone");
  await menu.getByRole("link", { name: "Runbooks" }).click();
  await tab.locator(".vp-doc").getByRole("link", { name: "QuorumLost" }).click();
  await tab.getByRole("heading", { level: 2, name: "QuorumLost" }).waitFor();
  const current = await menu.locator(".is-active").allTextContents();
  verdicts.check(current.join() === "Lost quorum", "a phone's menu leads to a runbook, and then marks it");
  await tab.close();
}
