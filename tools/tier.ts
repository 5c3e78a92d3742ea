import { runSteps } from "./steps.ts";
import { TIERS } from "./tiers.ts";

/**
 * `node tools/tier.ts TIER [STEP…]`: runs a tier, which is a named list of test steps. If steps are named, it runs only
 * those steps and the build.
 */
const [tier = "", ...names] = process.argv.slice(2);
const steps = TIERS[tier];
if (steps === undefined) throw new Error(`name a tier: ${Object.keys(TIERS).join(", ")}`);

const unknown = names.find((name) => !steps.some((step) => step.name === name));
if (unknown === undefined) {
  await runSteps(steps.filter(({ name }) => names.length === 0 || name === "build" || names.includes(name)));
} else {
  const isHelp = unknown === "--help" || unknown === "--list";
  if (!isHelp) console.error(`There is no step "${unknown}". These are the steps:`);
  console.log(steps.map(({ name, command }) => `${name.padEnd(22)}${command.join(" ")}`).join("\n"));
  process.exitCode = isHelp ? 0 : 1;
}
