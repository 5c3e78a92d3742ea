import { readFileSync } from "node:fs";
import { join } from "node:path";
import { slug } from "github-slugger";
import { defineConfig, type DefaultTheme } from "vitepress";
import { builtSiteFolder, stagedPagesFolder } from "../build-folders.ts";
import type { NavigationItem } from "../navigation.ts";
import { sitePath } from "../page-paths.ts";
import { fieldTables } from "./field-tables.ts";
import { githubMarkdown } from "./github-markdown.ts";
import { mermaidDiagrams } from "./mermaid-diagrams.ts";
import { SEARCH_OPTIONS } from "./search-options.ts";

const groups = JSON.parse(readFileSync(join(stagedPagesFolder, "navigation.json"), "utf8")) as NavigationItem[];

/** The configuration that VitePress reads when `buildSite` starts it. */
export default defineConfig({
  title: "Kvorum",
  description: "An etcd-compatible key-value cluster, and the Kubernetes operator that runs it",
  srcDir: stagedPagesFolder,
  outDir: builtSiteFolder,
  cacheDir: "dist/cache",
  // Without an icon, a browser asks the host's root for one.
  head: [["link", { rel: "icon", href: "data:," }]],
  metaChunk: true,
  router: { prefetchLinks: false },
  markdown: {
    anchor: { slugify: (heading) => slug(heading) },
    attrs: { disable: true },
    // The highlighter has no grammar for PromQL.
    languageAlias: { promql: "ini" },
    config: (markdown) => void markdown.use(githubMarkdown).use(fieldTables).use(mermaidDiagrams),
  },
  // The search index is large, but only a search loads it.
  vite: { build: { chunkSizeWarningLimit: 4000 } },
  themeConfig: {
    nav: [
      { text: "Contents", link: "/contents" },
      { text: "Troubleshooting", link: "/troubleshooting" },
    ],
    sidebar: groups.map((group, index) => ({ ...sidebarItem(group), collapsed: index > 0 })),
    outline: [2, 3],
    search: { provider: "local", options: SEARCH_OPTIONS },
  },
});

function sidebarItem({ text, page, items }: NavigationItem): DefaultTheme.SidebarItem {
  return {
    text,
    ...(page !== undefined && { link: `/${sitePath(page).replace(/(?:index)?\.md$/, "")}` }),
    ...(items.length > 0 && { collapsed: true, items: items.map(sidebarItem) }),
  };
}
