import { compatibilityNamed, type Compatibility } from "../base/compatibility.ts";
import { minorText } from "../base/minor-version.ts";
import type { WithEnvironment } from "./environment.ts";
import type { FeatureGates } from "./feature-gates.ts";
import type { Given } from "./given.ts";
import { usageError, warning } from "./refusal.ts";

/**
 * The settings that the chosen release of etcd knows. As there, a flag that it has removed is refused on the command line, and ignored
 * in the environment and in a file.
 */
export function flagsOfRelease(given: Given, commandLine: Given): WithEnvironment {
  const { release, removedFlags, unknownGates } = compatibilityNamed(given.get("compatibility"));
  const where = `--compatibility=${minorText(release)}`;
  const gate = unknownGates.find((name) => given.get("feature-gates")?.includes(name));
  if (gate !== undefined) return usageError(`unrecognized feature gate: ${gate} (not available with ${where})`);
  const isRemoved = (name: string): boolean => removedFlags?.test(name) ?? false;
  const advice = `removed with ${where}`;
  const typed = [...commandLine.keys()].find(isRemoved);
  if (typed !== undefined) return usageError(`flag provided but not defined: -${typed} (${advice})`);
  return {
    kind: "given",
    given: new Map([...given].filter(([name]) => !isRemoved(name))),
    warnings: [...given.keys()].filter(isRemoved).map((name) => warning(`${name} is ignored (${advice})`)),
  };
}

/** Gates that the release does not know are closed, whatever their defaults. */
export function gatesOfRelease(gates: FeatureGates, { unknownGates }: Compatibility): FeatureGates {
  return Object.freeze({ ...gates, ...Object.fromEntries(unknownGates.map((name) => [name, false])) });
}
