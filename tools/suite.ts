import { join } from "node:path";
import { runDirectly } from "./verify/run-directly.ts";
import { findStep } from "./verify/tiers.ts";

/**
 * `npm run suite -- NAME [ARGS]`: runs a step's program with exactly these arguments, and without a build. The name
 * `files` stands for `npm test`.
 */
const [name = "", ...args] = process.argv.slice(2);
// The step `chart` runs the suite of that name once for each of two releases of Kubernetes.
const step = findStep(name === "chart" ? "chart-alone" : name);
if (name === "files") runDirectly(["node", join(import.meta.dirname, "test.ts"), ...args], []);
else if (step) runDirectly([...step.program, ...args], [step], { builds: false });
else {
  console.error('Usage: npm run suite -- NAME [ARGS]\n\n"npm run verify -- --list" lists the names.');
  process.exitCode = name === "" || name === "--help" ? 0 : 1;
}
