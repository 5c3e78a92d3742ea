import { existsSync } from "node:fs";
import { delimiter, join } from "node:path";
import { buildFolder } from "#/tools/site/build-folders.ts";
import { importSitePackage } from "#/tools/site/install.ts";
import { sitePath } from "#/tools/site/page-paths.ts";

export const SCREENSHOTS_FOLDER: string = join(buildFolder, "screenshots");
export const PHONE = { width: 360, height: 740 } as const;
export const DESKTOP = { width: 1366, height: 900 } as const;

const PROGRAMS = ["chromium", "google-chrome", "chromium-browser"];

/** A headless Chromium that can reach only the site. It records the errors of all its tabs. */
export class SiteBrowser {
  readonly problems = new Set<string>();
  readonly siteUrl: string;
  readonly #browser;

  private constructor(browser, siteUrl: string) {
    this.#browser = browser;
    this.siteUrl = siteUrl;
  }

  static async launch(siteUrl: string): Promise<SiteBrowser> {
    const folders = (process.env["PATH"] ?? "").split(delimiter);
    const executablePath = PROGRAMS.flatMap((name) => folders.map((folder) => join(folder, name))).find(existsSync);
    if (executablePath === undefined) throw new Error(`install Chromium: the PATH has none of ${PROGRAMS.join(", ")}`);
    const { chromium } = await importSitePackage("playwright-core");
    const args = ["--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1", "--no-proxy-server", "--disable-quic"];
    return new SiteBrowser(await chromium.launch({ executablePath, args }), siteUrl);
  }

  /** Returns the address of a file of the repository. */
  urlOf(path: string): string {
    return this.siteUrl + sitePath(path).replace(/\.md$/, ".html");
  }

  /** Opens a tab with its own storage. */
  async newTab(viewport: typeof PHONE | typeof DESKTOP, colorScheme: "light" | "dark" = "light") {
    const tab = await this.#browser.newPage({ viewport, colorScheme, reducedMotion: "reduce" });
    const record = (problem: string) => this.problems.add(`${tab.url()}: ${problem}`);
    tab.on("pageerror", (error) => record(error.message));
    tab.on("console", (message) => message.type() === "error" && record(message.text()));
    tab.on("request", (request) => request.url().startsWith(this.siteUrl) || record(`requests ${request.url()}`));
    return tab;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#browser.close();
  }
}

/** Loads a page, and waits until its scripts have taken it over. Returns whether the page exists. */
export async function visit(tab, url: string): Promise<boolean> {
  if (!(await tab.goto(url)).ok()) return false;
  await tab.waitForFunction(() => "__vue_app__" in document.querySelector("#app")!);
  return true;
}

/** Saves a picture of a tab or of one element, and returns it as a PNG. */
export function screenshot(subject, name: string): Promise<Buffer> {
  return subject.screenshot({ path: join(SCREENSHOTS_FOLDER, `${name}.png`) });
}
