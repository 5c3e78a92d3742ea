import { execFileSync } from "node:child_process";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { dashboardJson } from "./dashboard/dashboard-json.ts";
import { generateCrds } from "./generate/generate-crds.ts";
import { drawCharts } from "./pictures/draw-charts.ts";
import { generateReference } from "./reference/generate-reference.ts";
import { repositoryRoot } from "./repository-root.ts";
import { writeSections } from "./sections/write-sections.ts";
import { terminalPicture } from "./generate/terminal-picture.ts";

/** `npm run generate`: writes all generated files of this repository. A test fails if one is out of date. */
const target = process.argv[2] ?? repositoryRoot;

execFileSync(join(repositoryRoot, "node_modules/.bin/buf"), ["generate", "--output", target], {
  cwd: repositoryRoot,
  stdio: "inherit",
});
const transcript = readFileSync(join(repositoryRoot, "docs/demo.txt"), "utf8");
writeFileSync(join(target, "docs/demo.svg"), terminalPicture(transcript, "What npm run demo shows"));
mkdirSync(join(target, "charts/kvorum/files"), { recursive: true });
writeFileSync(join(target, "charts/kvorum/files/dashboard.json"), dashboardJson());
await generateCrds(target);
await generateReference(target);
await writeSections(target);
// `npm test` generates into another folder, and must not install the library that draws. `npm run check` covers the charts.
if (target === repositoryRoot) await drawCharts();
