import { compatibilityNamed } from "../../lib/base/compatibility.ts";
import { messageOf } from "../../lib/base/message-of.ts";
import { buildConfig } from "./build-config.ts";
import { readConfigFile } from "./sources/config-file.ts";
import type { Config } from "./config.ts";
import { addEnvironment, flagVariableName, refuseLookAlikeVariable } from "./sources/environment.ts";
import type { Environment } from "./sources/environment.ts";
import type { RawSettings } from "./sources/raw-settings.ts";
import { ignoredSettingWarnings } from "./validation/ignored-setting-warnings.ts";
import { parseArguments } from "./sources/parse-arguments.ts";
import { refusal } from "./refusal.ts";
import type { ConfigWarning, ConfigRefusal } from "./refusal.ts";
import { filterFlagsForRelease } from "./flags/release-flags.ts";
import { resolveSettings } from "./settings.ts";
import { settingWarnings } from "./validation/setting-warnings.ts";
import { validateSettings } from "./validation/validate-settings.ts";

/**
 * A configuration file overrides all flags except these. --compatibility is the equivalent of choosing an etcd binary, so
 * ignoring it could upgrade the data to a newer release. Ignoring one of the others could convert etcd's data.
 */
const FLAGS_BESIDE_FILE = ["compatibility", "convert-etcd-data", "check-data-dir"] as const;

/** The external inputs from which the configuration is loaded. */
export interface ConfigSources {
  /** The command-line arguments, without the program name. */
  readonly args: readonly string[];
  readonly env: Environment;
  /** Returns the text of a file. Throws if the file cannot be read. */
  readonly readFile: (path: string) => string;
  /** The address of the machine's default route, if it has one. */
  readonly defaultHost?: string;
  /** The value of --compatibility if no source sets it. */
  readonly defaultCompatibility?: string;
}

/** The result of loading: run with a configuration, print the help or the version, or exit with an error. */
export type LoadedConfig =
  | { readonly kind: "run"; readonly config: Config; readonly warnings: readonly ConfigWarning[] }
  | { readonly kind: "help" }
  | { readonly kind: "version"; readonly version: string }
  | ConfigRefusal;

/**
 * Reads the command line, then either the configuration file or the environment, and validates the result. It does not
 * check whether the member can bootstrap or join the configured cluster. `verifyBootstrap` checks that, and only if the
 * data directory is empty.
 */
export function loadConfig(sources: ConfigSources): LoadedConfig {
  const parsed = parseArguments(sources.args);
  if (parsed.kind !== "parsed") return parsed;
  const release = parsed.rawSettings.get("compatibility") ?? sources.env[flagVariableName("compatibility")];
  if (isTrue(parsed.rawSettings.get("version")))
    return { kind: "version", version: compatibilityNamed(release).version };
  const lookAlike = refuseLookAlikeVariable(sources.env);
  if (lookAlike) return lookAlike;
  const path = parsed.rawSettings.get("config-file") || sources.env[flagVariableName("config-file")];
  const file = path ? tryReadFile(path, sources) : undefined;
  if (file?.kind === "refused") return file;
  const source = file ? readConfigFile(file.path, file.text) : addEnvironment(parsed.rawSettings, sources.env);
  if (source.kind !== "parsed") return source;
  const rawSettings = new Map(source.rawSettings);
  if (sources.defaultCompatibility !== undefined && !rawSettings.has("compatibility"))
    rawSettings.set("compatibility", sources.defaultCompatibility);
  for (const name of FLAGS_BESIDE_FILE) {
    const text = parsed.rawSettings.get(name) ?? sources.env[flagVariableName(name)];
    if (text) rawSettings.set(name, text);
  }
  const supported = filterFlagsForRelease(rawSettings, parsed.rawSettings);
  if (supported.kind !== "parsed") return supported;
  return validateAndBuild(
    supported.rawSettings,
    [...source.warnings, ...supported.warnings],
    sources.defaultHost,
    !path,
  );
}

function validateAndBuild(
  rawSettings: RawSettings,
  sourceWarnings: readonly ConfigWarning[],
  defaultHost: string | undefined,
  isFromFlags: boolean,
): LoadedConfig {
  const resolved = resolveSettings(rawSettings);
  if (resolved.kind === "refused") return resolved;
  const { settings } = resolved;
  const problem = validateSettings(settings, { isFromFlags });
  if (problem !== undefined) return refusal(problem);
  const config = buildConfig(settings, defaultHost);
  if (!config.ok) return refusal(config.reason);
  const warnings = [
    ...sourceWarnings,
    ...resolved.warnings,
    ...ignoredSettingWarnings(settings),
    ...settingWarnings(settings, config.value),
  ];
  return { kind: "run", config: config.value, warnings };
}

function tryReadFile(
  path: string,
  { readFile }: ConfigSources,
): { kind: "file"; path: string; text: string } | ConfigRefusal {
  try {
    return { kind: "file", path, text: readFile(path) };
  } catch (error) {
    return refusal(`cannot read the configuration file ${path}: ${messageOf(error)}`);
  }
}

function isTrue(text: string | undefined): boolean {
  return text !== undefined && /^(1|t|true)$/i.test(text);
}
