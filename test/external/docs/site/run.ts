import { spawnSync } from "node:child_process";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { Command } from "commander";
import { repositoryRoot } from "#/tools/repository-root.ts";
import { buildSite } from "#/tools/site/build-site.ts";
import { siteFolder } from "#/tools/site/install.ts";
import { serveSite } from "#/tools/site/serve-site.ts";
import { Verdicts } from "#/test/support/harness/verdicts.ts";
import { checkNavigation } from "./check-navigation.ts";
import { checkPages } from "./check-pages.ts";
import { checkSearch } from "./check-search.ts";
import { checkThemes } from "./check-themes.ts";
import { SCREENSHOTS_FOLDER, SiteBrowser } from "./site-browser.ts";

const { base, build } = new Command("npm run verify -- site")
  .description(
    `Builds the manual's site, tests it in headless Chromium, and saves screenshots in ${SCREENSHOTS_FOLDER}.`,
  )
  .option("--base <path>", "the path at which the site is published", "/kvorum/")
  .option("--no-build", "test the last build, which must have the same base")
  .parse()
  .opts();

const verdicts = new Verdicts();
await verdicts.conclude(async () => {
  if (build) {
    buildSite(base);
    // `npm run check` cannot cover these files, because it does not install the generator.
    const types = spawnSync(join(repositoryRoot, "node_modules/.bin/tsc"), ["-p", siteFolder], { stdio: "inherit" });
    verdicts.check(types.status === 0, "the generator's configuration has no type errors");
  }
  rmSync(SCREENSHOTS_FOLDER, { recursive: true, force: true });
  await using browser = await SiteBrowser.launch(await serveSite(base));
  for (const check of [checkNavigation, checkSearch, checkThemes, checkPages]) await check(browser, verdicts);
  verdicts.check(
    browser.problems.size === 0,
    ["no script or request fails, and no request leaves the site", ...browser.problems].join("\n     "),
  );
  verdicts.report(`the screenshots are in ${SCREENSHOTS_FOLDER}`);
});
