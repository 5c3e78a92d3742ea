import { execFileSync } from "node:child_process";
import { cpSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { repositoryRoot } from "../repository-root.ts";
import { buildFolder, stagedPagesFolder } from "./build-folders.ts";
import { siteFolder, siteProgram } from "./install.ts";
import { navigation } from "./navigation.ts";
import { FIRST_PAGE, sitePath } from "./page-paths.ts";
import { siteContent } from "./site-content.ts";

/** Builds the site with VitePress, for the URL path `base`. */
export function buildSite(base: string): void {
  rmSync(buildFolder, { recursive: true, force: true });
  const { pages, pictures } = siteContent();
  for (const [path, markdown] of pages) {
    const file = join(stagedPagesFolder, sitePath(path));
    mkdirSync(dirname(file), { recursive: true });
    const frontMatter = {
      source: path,
      search: isSearched(path),
      ...(path === FIRST_PAGE && { pageClass: "ways-in" }),
    };
    writeFileSync(file, `---\n${JSON.stringify(frontMatter)}\n---\n${markdown}`);
  }
  for (const path of pictures) cpSync(join(repositoryRoot, path), join(stagedPagesFolder, sitePath(path)));
  writeFileSync(join(stagedPagesFolder, "navigation.json"), JSON.stringify(navigation(pages)));
  execFileSync(siteProgram("vitepress"), ["build", `--base=${base}`], { cwd: siteFolder, stdio: "inherit" });
}

/** Source files and the benchmarks' reports repeat the manual's words many times, and would displace its pages. */
function isSearched(path: string): boolean {
  return path.endsWith(".md") && !path.startsWith("test/");
}
