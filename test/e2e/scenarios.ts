import { readdirSync } from "node:fs";
import { basename, join } from "node:path";
import type { Scenario } from "./harness/scenario.ts";

/** The IDs of the scenarios that `npm run verify -- e2e` runs by default. They cover the operator's core functions. */
export const MAIN_IDS: readonly string[] = ["create", "scale", "delete-pod", "lose-disk", "backup"];

/** Loads all scenarios, by ID. Each file in scenarios/ exports one as `scenario`, and the file's name is its ID. */
export async function loadScenarios(): Promise<ReadonlyMap<string, Scenario>> {
  const scenarios = new Map<string, Scenario>();
  const files = readdirSync(join(import.meta.dirname, "scenarios")).filter((file) => file.endsWith(".ts"));
  for (const id of files.map((file) => basename(file, ".ts")).toSorted()) {
    const { scenario } = (await import(`./scenarios/${id}.ts`)) as { readonly scenario?: Scenario };
    if (!scenario) throw new Error(`scenarios/${id}.ts does not export \`scenario\`: move shared code to harness/`);
    scenarios.set(id, scenario);
  }
  return scenarios;
}
