import { compatibilityNamed, type Compatibility } from "../../../lib/base/compatibility.ts";
import { formatMinorVersion } from "../../../lib/base/minor-version.ts";
import type { RawSettingsResult } from "../sources/environment.ts";
import type { FeatureGates } from "./feature-gates.ts";
import type { RawSettings } from "../sources/raw-settings.ts";
import { usageError, warning } from "../refusal.ts";

/**
 * Returns the settings that are supported by the etcd release that --compatibility selects. As in etcd, a flag that the
 * release has removed is rejected on the command line. In the environment or a configuration file, such a flag is
 * ignored with a warning. A feature gate that the release does not have is always rejected.
 */
export function filterFlagsForRelease(rawSettings: RawSettings, commandLine: RawSettings): RawSettingsResult {
  const { release, removedFlags, unsupportedFeatureGates } = compatibilityNamed(rawSettings.get("compatibility"));
  const compatibilityFlag = `--compatibility=${formatMinorVersion(release)}`;
  const gate = unsupportedFeatureGates.find((name) => rawSettings.get("feature-gates")?.includes(name));
  if (gate !== undefined)
    return usageError(`unrecognized feature gate: ${gate} (not available with ${compatibilityFlag})`);
  const isRemoved = (name: string): boolean => removedFlags?.test(name) ?? false;
  const reason = `removed with ${compatibilityFlag}`;
  const removedFlag = [...commandLine.keys()].find(isRemoved);
  if (removedFlag !== undefined) return usageError(`flag provided but not defined: -${removedFlag} (${reason})`);
  return {
    kind: "parsed",
    rawSettings: new Map([...rawSettings].filter(([name]) => !isRemoved(name))),
    warnings: [...rawSettings.keys()].filter(isRemoved).map((name) => warning(`${name} is ignored (${reason})`)),
  };
}

/** Disables the gates that the selected release does not have, regardless of their defaults. */
export function filterGatesForRelease(gates: FeatureGates, { unsupportedFeatureGates }: Compatibility): FeatureGates {
  return Object.freeze({ ...gates, ...Object.fromEntries(unsupportedFeatureGates.map((name) => [name, false])) });
}
